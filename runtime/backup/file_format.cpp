#include "runtime/backup/file_format.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate::backup {

namespace {

/// The file's signature line is text, so that users and the `file` command can identify a backup. A
/// text-mode transfer changes the line's newline, and is thus detected.
constexpr std::string_view signature_prefix = "quorate backup ";
constexpr std::string_view signature_line = "quorate backup 1\n";
/// Maximum length of the format version in the signature line, including the newline.
constexpr std::size_t version_text_bytes_max = 5;

constexpr std::size_t length_field_bytes = 4;
constexpr std::size_t checksum_bytes = 8;

void append_little_endian(std::string& to, std::uint64_t x, std::size_t bytes) {
  for (std::size_t i = 0; i < bytes; ++i)
    to += static_cast<char>(x >> (8 * i));
}

std::uint64_t decode_little_endian(std::string_view from) {
  std::uint64_t out = 0;
  for (std::size_t i = from.size(); i > 0; --i)
    out = out << 8 | static_cast<unsigned char>(from[i - 1]);
  return out;
}

std::uint64_t chained_checksum(std::string_view content, std::uint64_t before) {
  base::hasher sum;
  sum.add(before);
  sum.add(content);
  return sum.value();
}

std::uint64_t signature_checksum() {
  return chained_checksum(signature_line, 0);
}

struct compression_format {
  std::string_view magic;
  std::string_view decompress_command;
};
constexpr std::array<compression_format, 4> compression_formats{{{"\x1F\x8B", "gunzip"},
                                                                 {"\x28\xB5\x2F\xFD", "unzstd"},
                                                                 {"\xFD"
                                                                  "7zXZ",
                                                                  "unxz"},
                                                                 {"BZh", "bunzip2"}}};

/// Returns an error that names the file's actual type, if its first bytes identify it.
error not_a_backup_error(std::string_view prefix) {
  for (const auto& each : compression_formats)
    if (prefix.substr(0, each.magic.size()) == each.magic)
      return make_error(errc::malformed,
                        "The file is compressed: " + std::string{each.decompress_command}
                          + " decompresses it.");
  const auto digits = std::min(prefix.size(), signature_line.size() - 1);
  if (digits == signature_line.size() - 1
      && prefix.substr(0, digits) == signature_line.substr(0, digits)
      && prefix.substr(digits, 1) == "\r")
    return make_error(
      errc::malformed,
      "The file was transferred in text mode, which changed its bytes: copy it again in "
      "binary mode.");
  return make_error(errc::malformed, "The file isn't a quorate backup.");
}

} // namespace

// -- writing --------------------------------------------------------------------------------------

std::string part_writer::encode_header(const file_header& x) {
  checksum_ = signature_checksum();
  return std::string{signature_line} + frame_with_checksum(base::encode(x));
}

std::string part_writer::encode_part(std::string_view image) {
  QUORATE_CHECK(!image.empty() && image.size() <= file_part_bytes_max, "bytes", image.size());
  return frame_with_checksum(image);
}

std::string part_writer::encode_end_marker() {
  return frame_with_checksum({});
}

std::string part_writer::frame_with_checksum(std::string_view content) {
  checksum_ = chained_checksum(content, checksum_);
  std::string out;
  out.reserve(length_field_bytes + content.size() + checksum_bytes);
  append_little_endian(out, content.size(), length_field_bytes);
  out += content;
  append_little_endian(out, checksum_, checksum_bytes);
  return out;
}

// -- reading --------------------------------------------------------------------------------------

part_reader::part_reader(std::function<void(std::string_view)> image)
  : on_image_bytes_(std::move(image)),
    checksum_(signature_checksum()) {
  // nop
}

error part_reader::corruption_error(const std::string& problem) const {
  return make_error(errc::malformed, "Byte " + std::to_string(offset_) + ": " + problem);
}

result<void> part_reader::parse_bytes(std::string_view bytes) {
  buffer_.erase(0, std::exchange(consumed_bytes_, 0));
  buffer_ += bytes;
  if (state_ == parse_state::expect_signature)
    if (auto line = parse_signature(); !line)
      return line;
  while (state_ == parse_state::expect_parts) {
    const auto parsed = parse_part();
    if (!parsed)
      return parsed.error();
    if (!*parsed)
      return {};
  }
  if (state_ == parse_state::done && consumed_bytes_ < buffer_.size())
    return corruption_error("the backup ends here, but the file has trailing bytes.");
  return {};
}

result<void> part_reader::parse_signature() {
  const auto known = std::min(buffer_.size(), signature_line.size());
  if (std::string_view{buffer_}.substr(0, known) == signature_line.substr(0, known)) {
    if (known < signature_line.size())
      return {};
    state_ = parse_state::expect_parts;
    consumed_bytes_ = known;
    offset_ = known;
    return {};
  }
  const auto end = buffer_.find('\n');
  const auto number = std::string_view{buffer_}.substr(
    std::min(buffer_.size(), signature_prefix.size()),
    end == std::string::npos ? end : end - std::min(end, signature_prefix.size()));
  if (buffer_.compare(0, signature_prefix.size(), signature_prefix) == 0 && !number.empty()
      && number.size() < version_text_bytes_max
      && number.find_first_not_of("0123456789") == std::string_view::npos)
    return make_error(errc::storage_format_newer, "The backup has format " + std::string{number}
                                                    + ", and this build knows format 1.");
  return not_a_backup_error(buffer_);
}

/// Parses one part. Returns false if more input is needed.
result<bool> part_reader::parse_part() {
  const auto left = std::string_view{buffer_}.substr(consumed_bytes_);
  if (left.size() < length_field_bytes)
    return false;
  const auto size = static_cast<std::size_t>(
    decode_little_endian(left.substr(0, length_field_bytes)));
  if (size > file_part_bytes_max)
    return corruption_error("the file was modified: no part is " + std::to_string(size)
                            + " bytes long.");
  const auto part_bytes = length_field_bytes + size + checksum_bytes;
  if (left.size() < part_bytes)
    return false;
  const auto content = left.substr(length_field_bytes, size);
  const auto sum = chained_checksum(content, checksum_);
  if (sum != decode_little_endian(left.substr(length_field_bytes + size, checksum_bytes)))
    return corruption_error("the " + std::to_string(part_bytes)
                            + " bytes from this offset fail their checksum.");
  checksum_ = sum;
  if (auto parsed = handle_part_content(content); !parsed)
    return parsed.error();
  consumed_bytes_ += part_bytes;
  offset_ += part_bytes;
  return true;
}

result<void> part_reader::handle_part_content(std::string_view content) {
  if (!header_) {
    auto found = base::decode<file_header>(content);
    if (!found)
      return corruption_error("the header can't be read: " + found.error().message);
    if (found->format != 1)
      return make_error(errc::storage_format_newer, "The backup's header has format "
                                                      + std::to_string(found->format)
                                                      + ", and this build knows format 1.");
    header_ = std::move(*found);
    return {};
  }
  if (content.empty()) {
    state_ = parse_state::done;
    return image_bytes_ == header_->image_bytes
             ? result<void>{}
             : corruption_error("it ends after " + std::to_string(image_bytes_) + " of "
                                + std::to_string(header_->image_bytes) + " bytes of data.");
  }
  image_bytes_ += content.size();
  if (on_image_bytes_)
    on_image_bytes_(content);
  return {};
}

result<void> part_reader::finish() const {
  if (state_ == parse_state::done)
    return {};
  const auto size = offset_ + buffer_.size() - consumed_bytes_;
  if (size == 0)
    return make_error(errc::malformed, "The file is empty.");
  return make_error(errc::malformed,
                    "The file ends at byte " + std::to_string(size) + ", and the rest is missing"
                      + (header_ ? ": it has " + std::to_string(image_bytes_) + " of "
                                     + std::to_string(header_->image_bytes) + " bytes of data."
                                 : "."));
}

} // namespace quorate::backup
