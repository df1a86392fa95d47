// The keys and checksummed records in a node's database (docs/internals/storage_format.md).
//
// A sealed record is a format byte, the encoded content (runtime/base/encoder.hpp), and an 8-byte
// XXH3 of the key and the preceding bytes. Hashing the key detects records that the engine returns
// under the wrong key.
//
// Thread safety: pure functions. Accepts untrusted input. Complexity: linear in the bytes.
#pragma once

#include "quorate/result.hpp"
#include "messages/storage.hpp"
#include "runtime/base/codec.hpp"

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::storage {

/// The format that this build writes. Older formats are read, and newer formats are refused.
inline constexpr std::uint8_t record_format = 2;

// -- keys: one letter; entry keys append the first entry's big-endian index -----------------------

/// The key of the storage's identity (`marker`).
inline constexpr std::string_view identity_key = "i";
inline constexpr std::string_view hard_state_key = "s"; ///< The key of Raft's `hard_state`.
/// The key of the `log_floor` record, written when the node drops its log.
inline constexpr std::string_view log_floor_key = "f";
/// The key of the first log index that isn't compacted.
inline constexpr std::string_view log_start_key = "b";
inline constexpr std::string_view snapshot_key = "m";   ///< The key of the `snapshot_record`.
inline constexpr std::string_view last_write_key = "n"; ///< The key of the `last_write_record`.
inline constexpr std::string_view entry_keys_upper_bound = "f"; ///< Sorts after all entry keys.

std::string entry_key(log_index index);
/// Returns nullopt if `key` isn't an entry key.
std::optional<log_index> parse_entry_key(std::string_view key);

/// The metadata of the newest snapshot, whose data is in a separate file.
struct snapshot_record {
  raft::log_position last_included;
  raft::configuration config;
  std::uint64_t file_number = 0; ///< File number; never reused in this directory.
  std::uint64_t bytes = 0;
  std::uint64_t checksum = 0; ///< XXH3 of the bytes.
};

template <class Inspector>
inspected<Inspector, snapshot_record> inspect(Inspector& f, snapshot_record& x) {
  return f.object(x).fields(f.field("last", x.last_included), f.field("config", x.config),
                            f.field("file", x.file_number), f.field("bytes", x.bytes),
                            f.field("checksum", x.checksum));
}

/// Summarizes the database after its last write, so that loading can detect missing or stale
/// records. The storage engine doesn't itself report that it has lost files.
struct last_write_record {
  /// The sequence number of the write. It starts at 1 and continues across restarts.
  std::uint64_t write_number = 0;
  log_index log_end{};
  std::uint64_t metadata_digest = 0; ///< The combined hash of all `metadata_checksums`.
};

template <class Inspector>
inspected<Inspector, last_write_record> inspect(Inspector& f, last_write_record& x) {
  return f.object(x).fields(f.field("number", x.write_number), f.field("log_end", x.log_end),
                            f.field("small", x.metadata_digest));
}

/// The XXH3 checksum of each metadata record, or 0 if the record is absent.
struct metadata_checksums {
  std::uint64_t identity = 0;
  std::uint64_t raft_hard_state = 0;
  std::uint64_t log_floor = 0;
  std::uint64_t log_start = 0;
  std::uint64_t snapshot = 0;
};

std::uint64_t combine_metadata_checksums(const metadata_checksums& x);

/// Returns the file name `image-<number>`.
std::string snapshot_file_name(std::uint64_t number);
/// Returns nullopt if `file` isn't the name of a snapshot file.
std::optional<std::uint64_t> snapshot_file_number(std::string_view file);

/// XXH3 with 64 bits.
std::uint64_t checksum_of(std::string_view bytes);

/// Write and read a 64-bit little-endian number.
void append_fixed64(std::string& to, std::uint64_t x);
std::uint64_t read_fixed64(std::string_view from, std::size_t at);

// -- records --------------------------------------------------------------------------------------

/// Appends the checksum to `content`, which must start with the format byte.
std::string with_checksum(std::string_view key, std::string content);

/// Verifies a record's checksum and format, and returns its content. Errors:
/// `storage_format_newer`, `storage_corrupt`.
result<std::string_view> verified_content(std::string_view key, std::string_view record);

template <class T>
std::string encode_with_checksum(std::string_view key, const T& x) {
  std::string out(1, static_cast<char>(record_format));
  base::encoder f{out};
  f.value(x);
  return with_checksum(key, std::move(out));
}

template <class T>
result<T> verify_and_decode(std::string_view key, std::string_view record) {
  auto content = verified_content(key, record);
  if (!content)
    return content.error();
  auto out = base::decode<T>(*content);
  if (!out) // The checksum matched, so the writer had a bug.
    return make_error(errc::storage_corrupt,
                      "a record is sealed and can't be read: " + out.error().message);
  return out;
}

// -- runs: entries that are written together share one record -------------------------------------
//
// The storage engine's cost is mostly per record, so consecutive entries are stored together as a
// *run*. When loading, a run's entries are treated as truncated if they overlap the next run, or
// lie beyond the log end recorded by the last write.

/// Maximum number of log entries stored in one record (a run). Also bounds how far back loading
/// must search for the record that contains the log's first entry.
inline constexpr std::size_t entries_per_record_max = 256;
/// A record of log entries is closed at this size, which bounds the memory to build it. A record
/// always has at least one entry.
inline constexpr std::size_t entry_record_bytes_max = std::size_t{256} << 10;

struct encoded_entry_run {
  std::string record;
  std::size_t entry_count = 0;
};

/// Encodes consecutive entries, starting at `from[first]`, as a record for that entry's key.
encoded_entry_run encode_entry_run(const std::vector<raft::entry>& from, std::size_t first);

/// Decodes a record of log entries. Errors: as for `verified_content`; also `storage_corrupt`
/// unless the entries' indexes are consecutive and start at the index in `key`.
result<std::vector<raft::entry>> decode_entry_run(std::string_view key, std::string_view record);

} // namespace quorate::storage
