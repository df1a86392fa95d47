#include "runtime/backup/file_format.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate::backup {

namespace {

/// Text, so that people and `file` see what it is, with a line end that doesn't survive a transfer
/// as text.
constexpr std::string_view first_words = "quorate backup ";
constexpr std::string_view first_line = "quorate backup 1\n";
constexpr std::size_t number_bytes_max = 5; ///< The digits of a later format's number, with the
                                            ///< line's end.

constexpr std::size_t length_bytes = 4;
constexpr std::size_t sum_bytes = 8;

void append_fixed(std::string& to, std::uint64_t x, std::size_t bytes) {
  for (std::size_t i = 0; i < bytes; ++i)
    to += static_cast<char>(x >> (8 * i));
}

std::uint64_t fixed(std::string_view from) {
  std::uint64_t out = 0;
  for (std::size_t i = from.size(); i > 0; --i)
    out = out << 8 | static_cast<unsigned char>(from[i - 1]);
  return out;
}

std::uint64_t sum_of(std::string_view content, std::uint64_t before) {
  base::hasher sum;
  sum.add(before);
  sum.add(content);
  return sum.value();
}

std::uint64_t sum_of_line() {
  return sum_of(first_line, 0);
}

struct packed {
  std::string_view begins;
  std::string_view unpack;
};
constexpr std::array<packed, 4> packers{{{"\x1F\x8B", "gunzip"},
                                         {"\x28\xB5\x2F\xFD", "unzstd"},
                                         {"\xFD"
                                          "7zXZ",
                                          "unxz"},
                                         {"BZh", "bunzip2"}}};

/// Names another kind of file, if its first bytes tell.
error not_a_backup(std::string_view begins) {
  for (const auto& each : packers)
    if (begins.substr(0, each.begins.size()) == each.begins)
      return make_error(errc::malformed, "The file is compressed: " + std::string{each.unpack}
                                           + " decompresses it.");
  const auto digits = std::min(begins.size(), first_line.size() - 1);
  if (digits == first_line.size() - 1 && begins.substr(0, digits) == first_line.substr(0, digits)
      && begins.substr(digits, 1) == "\r")
    return make_error(
      errc::malformed,
      "The file was transferred in text mode, which changed its bytes: copy it again in "
      "binary mode.");
  return make_error(errc::malformed, "The file isn't a quorate backup.");
}

} // namespace

// -- writing --------------------------------------------------------------------------------------

std::string part_writer::begin(const head& x) {
  sum_ = sum_of_line();
  return std::string{first_line} + sealed(base::encode(x));
}

std::string part_writer::part(std::string_view image) {
  QUORATE_CHECK(!image.empty() && image.size() <= part_bytes_max, "bytes", image.size());
  return sealed(image);
}

std::string part_writer::end() {
  return sealed({});
}

std::string part_writer::sealed(std::string_view content) {
  sum_ = sum_of(content, sum_);
  std::string out;
  out.reserve(length_bytes + content.size() + sum_bytes);
  append_fixed(out, content.size(), length_bytes);
  out += content;
  append_fixed(out, sum_, sum_bytes);
  return out;
}

// -- reading --------------------------------------------------------------------------------------

part_reader::part_reader(std::function<void(std::string_view)> image)
  : image_(std::move(image)),
    sum_(sum_of_line()) {
  // nop
}

error part_reader::damaged(const std::string& what) const {
  return make_error(errc::malformed, "Byte " + std::to_string(offset_) + ": " + what);
}

result<void> part_reader::add(std::string_view bytes) {
  waiting_.erase(0, std::exchange(taken_, 0));
  waiting_ += bytes;
  if (at_ == place::line)
    if (auto line = take_line(); !line)
      return line;
  while (at_ == place::parts) {
    const auto taken = take_part();
    if (!taken)
      return taken.error();
    if (!*taken)
      return {};
  }
  if (at_ == place::behind && taken_ < waiting_.size())
    return damaged("the backup ends here, but the file has trailing bytes.");
  return {};
}

result<void> part_reader::take_line() {
  const auto known = std::min(waiting_.size(), first_line.size());
  if (std::string_view{waiting_}.substr(0, known) == first_line.substr(0, known)) {
    if (known < first_line.size())
      return {};
    at_ = place::parts;
    taken_ = known;
    offset_ = known;
    return {};
  }
  const auto end = waiting_.find('\n');
  const auto number = std::string_view{waiting_}.substr(
    std::min(waiting_.size(), first_words.size()),
    end == std::string::npos ? end : end - std::min(end, first_words.size()));
  if (waiting_.compare(0, first_words.size(), first_words) == 0 && !number.empty()
      && number.size() < number_bytes_max
      && number.find_first_not_of("0123456789") == std::string_view::npos)
    return make_error(errc::storage_format_newer, "The backup has format " + std::string{number}
                                                    + ", and this build knows format 1.");
  return not_a_backup(waiting_);
}

/// Returns false if more bytes have to come first.
result<bool> part_reader::take_part() {
  const auto left = std::string_view{waiting_}.substr(taken_);
  if (left.size() < length_bytes)
    return false;
  const auto size = static_cast<std::size_t>(fixed(left.substr(0, length_bytes)));
  if (size > part_bytes_max)
    return damaged("the file was modified: no part is " + std::to_string(size) + " bytes long.");
  const auto whole = length_bytes + size + sum_bytes;
  if (left.size() < whole)
    return false;
  const auto content = left.substr(length_bytes, size);
  const auto sum = sum_of(content, sum_);
  if (sum != fixed(left.substr(length_bytes + size, sum_bytes)))
    return damaged("the " + std::to_string(whole) + " bytes from this offset fail their checksum.");
  sum_ = sum;
  if (auto taken = take_content(content); !taken)
    return taken.error();
  taken_ += whole;
  offset_ += whole;
  return true;
}

result<void> part_reader::take_content(std::string_view content) {
  if (!head_) {
    auto found = base::decode<head>(content);
    if (!found)
      return damaged("the header can't be read: " + found.error().message);
    if (found->format != 1)
      return make_error(errc::storage_format_newer, "The backup's header has format "
                                                      + std::to_string(found->format)
                                                      + ", and this build knows format 1.");
    head_ = std::move(*found);
    return {};
  }
  if (content.empty()) {
    at_ = place::behind;
    return image_bytes_ == head_->image_bytes
             ? result<void>{}
             : damaged("it ends after " + std::to_string(image_bytes_) + " of "
                       + std::to_string(head_->image_bytes) + " bytes of data.");
  }
  image_bytes_ += content.size();
  if (image_)
    image_(content);
  return {};
}

result<void> part_reader::finish() const {
  if (at_ == place::behind)
    return {};
  const auto size = offset_ + waiting_.size() - taken_;
  if (size == 0)
    return make_error(errc::malformed, "The file is empty.");
  return make_error(errc::malformed,
                    "The file ends at byte " + std::to_string(size) + ", and the rest is missing"
                      + (head_ ? ": it has " + std::to_string(image_bytes_) + " of "
                                   + std::to_string(head_->image_bytes) + " bytes of data."
                               : "."));
}

} // namespace quorate::backup
