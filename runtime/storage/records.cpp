#include "runtime/storage/records.hpp"

#include "runtime/base/hash.hpp"

#include <algorithm>
#include <charconv>
#include <cstddef>
#include <system_error>
#include <utility>

namespace quorate::storage {

namespace {

constexpr std::size_t checksum_bytes = 8;
constexpr char entry_key_prefix = 'e';
constexpr std::string_view snapshot_file_prefix = "image-";

std::uint64_t record_checksum(std::string_view key, std::string_view content) {
  base::hasher sum;
  sum.add(key);
  sum.add(content);
  return sum.value();
}

} // namespace

// -- keys -----------------------------------------------------------------------------------------

std::string entry_key(log_index index) {
  std::string out(1, entry_key_prefix);
  for (int shift = 56; shift >= 0; shift -= 8) // Big-endian, so that keys sort in log order.
    out.push_back(static_cast<char>(index.value >> shift));
  return out;
}

std::optional<log_index> parse_entry_key(std::string_view key) {
  if (key.size() != 9 || key.front() != entry_key_prefix)
    return std::nullopt;
  std::uint64_t out = 0;
  for (auto c : key.substr(1))
    out = out << 8 | static_cast<unsigned char>(c);
  return log_index{out};
}

std::string snapshot_file_name(std::uint64_t number) {
  return std::string{snapshot_file_prefix} + std::to_string(number);
}

std::optional<std::uint64_t> snapshot_file_number(std::string_view file) {
  if (file.substr(0, snapshot_file_prefix.size()) != snapshot_file_prefix)
    return std::nullopt;
  const auto digits = file.substr(snapshot_file_prefix.size());
  std::uint64_t out = 0;
  const auto [end, problem] = std::from_chars(digits.data(), digits.data() + digits.size(), out);
  if (problem != std::errc{} || end != digits.data() + digits.size())
    return std::nullopt;
  return out;
}

std::uint64_t checksum_of(std::string_view bytes) {
  base::hasher sum;
  sum.add(bytes);
  return sum.value();
}

void append_fixed64(std::string& to, std::uint64_t x) {
  for (int shift = 0; shift < 64; shift += 8)
    to.push_back(static_cast<char>(x >> shift));
}

std::uint64_t read_fixed64(std::string_view from, std::size_t at) {
  std::uint64_t out = 0;
  for (std::size_t i = 0; i < 8; ++i)
    out |= static_cast<std::uint64_t>(static_cast<unsigned char>(from[at + i])) << (8 * i);
  return out;
}

std::uint64_t combine_metadata_checksums(const metadata_checksums& x) {
  base::hasher sum;
  for (const auto each : {x.identity, x.raft_hard_state, x.log_floor, x.log_start, x.snapshot})
    sum.add(each);
  return sum.value();
}

// -- records --------------------------------------------------------------------------------------

std::string with_checksum(std::string_view key, std::string content) {
  append_fixed64(content, record_checksum(key, content));
  return content;
}

result<std::string_view> verified_content(std::string_view key, std::string_view record) {
  if (record.size() < 1 + checksum_bytes)
    return make_error(errc::storage_corrupt, "a record is truncated.");
  const auto content = record.substr(0, record.size() - checksum_bytes);
  if (read_fixed64(record, content.size()) != record_checksum(key, content))
    return make_error(errc::storage_corrupt, "a record fails its checksum.");
  const auto format = static_cast<std::uint8_t>(content.front());
  if (format > record_format)
    return make_error(errc::storage_format_newer,
                      "a record has format " + std::to_string(format)
                        + ", and this build knows those up to " + std::to_string(record_format)
                        + ": start a build at least as new as the build that wrote it.");
  if (format == 0)
    return make_error(errc::storage_corrupt, "a record has no format.");
  return content.substr(1);
}

encoded_entry_run encode_entry_run(const std::vector<raft::entry>& from, std::size_t first) {
  encoded_entry_run out;
  out.record.push_back(static_cast<char>(record_format));
  base::encoder f{out.record};
  do {
    f.value(from[first + out.entry_count]);
    ++out.entry_count;
  } while (first + out.entry_count < from.size() && out.entry_count < entries_per_record_max
           && out.record.size() < entry_record_bytes_max);
  out.record = with_checksum(entry_key(from[first].index), std::move(out.record));
  return out;
}

result<std::vector<raft::entry>> decode_entry_run(std::string_view key, std::string_view record) {
  const auto content = verified_content(key, record);
  if (!content)
    return content.error();
  std::vector<raft::entry> out;
  base::decoder f{*content};
  while (f.bytes_left() > 0 && f.value(out.emplace_back())) {
    // nop
  }
  if (auto whole = f.finish(); !whole)
    return make_error(errc::storage_corrupt,
                      "entries are sealed and can't be read: " + whole.error().message);
  auto expected = parse_entry_key(key);
  const bool consecutive = expected && !out.empty()
                           && std::all_of(out.begin(), out.end(), [&](const raft::entry& x) {
                                return x.index.value == expected->value++;
                              });
  if (!consecutive)
    return make_error(errc::storage_corrupt, "entries are stored under the wrong key.");
  return out;
}

} // namespace quorate::storage
