#include "platform/rocksdb/formats.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <string>
#include <string_view>

namespace quorate::storage {

namespace {

/// No checksum covers the format version in an SST file's footer, so a version above this is
/// treated as corruption.
constexpr std::uint32_t plausible_format_version_max = 31;

/// Error messages that indicate a newer format rather than corruption: RocksDB reports them only
/// for records with a valid checksum.
constexpr std::array<std::string_view, 4> unknown_record_messages{
  "unknown tag", "custom field not supported", "unknown WriteBatch tag", "unknown record type"};

} // namespace

bool is_newer_format(std::string_view message) {
  if (message.rfind("Corruption:", 0) != 0 && message.rfind("Not implemented:", 0) != 0)
    return false;
  constexpr std::string_view version_label = "unsupported format_version";
  if (const auto label = message.find(version_label); label != std::string::npos) {
    const auto digits = std::min(message.find_first_of("0123456789", label), message.size());
    std::uint32_t version = 0;
    std::from_chars(message.data() + digits, message.data() + message.size(), version);
    return version > table_format_version && version <= plausible_format_version_max;
  }
  return std::any_of(
    unknown_record_messages.begin(), unknown_record_messages.end(),
    [&](std::string_view text) { return message.find(text) != std::string::npos; });
}

} // namespace quorate::storage
