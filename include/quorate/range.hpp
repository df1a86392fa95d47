// Range reads: key ranges, sort orders, and reads at past revisions.
#pragma once

#include <quorate/export.hpp>
#include <quorate/types.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace quorate {

/// The consistency of a read.
enum class read_level : std::uint8_t {
  linearizable, ///< Sees every write that was acknowledged before the read began.
  local,        ///< Reads the contacted node's state, which may be stale.
};

/// The half-open range [`from`, `to`), compared as unsigned bytes. An empty `to` means no upper
/// bound.
struct key_range {
  std::string from{};
  std::string to{};
};

/// Returns the range of all keys that start with `text`; for an empty text, all keys.
QUORATE_EXPORT key_range prefix(std::string text);
/// Returns the range that contains only `key`.
QUORATE_EXPORT key_range only(std::string key);

/// A key with its value and metadata.
struct key_value {
  std::string key{};
  std::string value{};
  revision created{};        ///< The revision that created the key, after its last deletion.
  revision modified{};       ///< The revision of its last write.
  std::uint64_t version = 0; ///< The number of writes since it was created.
  lease_id lease{};          ///< The lease it is attached to; zero: none.
};

/// The sort order of a range.
enum class sort_by : std::uint8_t { key, version, created, modified, value };

/// Options of `client::range`.
struct range_options {
  revision at{};           ///< The revision to read at; zero: the current revision.
  std::uint64_t limit = 0; ///< The maximum number of entries; zero: no limit.
  sort_by order = sort_by::key;
  bool descending = false;
  bool keys_only = false;  ///< Omit the values.
  bool count_only = false; ///< Omit the entries, and return only the count.
  bool counted = false;    ///< Count all keys regardless of the limit, in O(keys).
  read_level level = read_level::linearizable;
  revision created_min{}; ///< Filters on the revisions of creation and last write:
  revision created_max{}; ///< inclusive bounds; zero: no bound.
  revision modified_min{};
  revision modified_max{};
  /// `client::range` fails with `response_too_large` instead of reading another page once the
  /// entries use more memory than this; zero: no limit.
  std::uint64_t memory_bytes_max = 0;
};

/// A consistent snapshot of a range, even if it took several responses to transfer.
struct range_result {
  std::vector<key_value> entries{};
  /// True if the limit cut off entries. To get them, read again after the last key, at revision
  /// `at`.
  bool more = false;
  /// The number of keys in the range, if it was requested or no entry was omitted.
  std::uint64_t count = 0;
  revision at{};     ///< The revision that was read.
  revision newest{}; ///< The store's revision at the time of the request.
};

} // namespace quorate
