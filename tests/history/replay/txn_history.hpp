// A recorded client history of transactions, ranges, watches and single-key operations. These
// histories are short, so keys and values are kept as text.
#pragma once

#include "tests/history/history.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate::history {

/// The key range [from, to); unbounded if `to` is unset.
struct key_interval {
  std::string from;
  std::optional<std::string> to;

  bool contains(const std::string& key) const {
    return key >= from && (!to || key < *to);
  }
};

struct entry {
  std::string key;
  std::string value; ///< Empty if not requested; clients never put empty values.
  std::uint64_t create_revision = 0;
  std::uint64_t mod_revision = 0;
  std::uint64_t version = 0;
};

inline bool operator==(const entry& a, const entry& b) {
  return a.key == b.key && a.value == b.value && a.create_revision == b.create_revision
         && a.mod_revision == b.mod_revision && a.version == b.version;
}

/// The field that a comparison tests. These histories use no leases, so `lease` is always zero.
enum class compare_target : std::uint8_t { value, version, created, modified, lease };
enum class relation : std::uint8_t { equal, unequal, less, greater };

struct comparison {
  key_interval keys;
  compare_target field = compare_target::version;
  relation op = relation::equal;
  std::uint64_t number = 0;
  std::string value;
};

enum class step_kind : std::uint8_t { put, erase, range };

struct step {
  step_kind kind = step_kind::range;
  key_interval keys; ///< For a put, `from` is the key.
  std::string value;
  bool returns_previous = false;
  bool descending = false;
  bool keys_only = false;
  std::uint64_t limit = 0;
};

struct step_result {
  std::vector<entry> entries; ///< The entries read, or the previous entries of a write.
  std::uint64_t count = 0;    ///< Number of keys deleted or found.
  bool has_more = false;      ///< The limit truncated the result, and `count` is meaningless.
};

enum class request_kind : std::uint8_t { get, put, erase, txn };

/// A client request. A range is recorded as a single-step transaction; the precondition of a
/// single-key write is recorded as a comparison.
struct request {
  std::int64_t call_time = 0;
  std::int64_t return_time = never;
  /// See `operation::revision`. For a transaction, the store revision after it.
  std::uint64_t revision = 0;
  std::uint32_t client = 0;
  std::uint32_t line_number = 0;
  request_kind kind = request_kind::txn;
  outcome result = outcome::ok;
  bool succeeded = true;

  std::vector<comparison> conditions;
  std::vector<step> then;
  std::vector<step> otherwise;
  std::vector<step_result> results;

  std::string key;   ///< Set for single-key requests.
  std::string value; ///< The value that a get returned; empty if the key was absent.

  const std::vector<step>& executed_steps() const {
    return succeeded ? then : otherwise;
  }
};

struct observed_event {
  bool erased = false;
  entry new_entry; ///< For a deletion, only the key is set.
};

inline bool operator==(const observed_event& a, const observed_event& b) {
  return a.erased == b.erased
         && (a.erased ? a.new_entry.key == b.new_entry.key : a.new_entry == b.new_entry);
}

/// The events that a watch received for one revision. No events means a compaction up to that
/// revision.
struct watch_notification {
  std::uint64_t revision = 0;
  std::int64_t received_at = 0;
  std::uint32_t line_number = 0;
  std::vector<observed_event> events;
};

struct watch {
  key_interval keys;
  std::int64_t call_time = 0;
  std::int64_t return_time = 0;
  std::uint64_t start_revision = 0;  ///< The watch's start revision.
  std::uint64_t target_revision = 0; ///< The watch must receive all events up to this revision.
  std::uint32_t line_number = 0;
  std::vector<watch_notification> notifications;
};

struct txn_history {
  std::vector<request> requests;
  std::vector<watch> watches;
};

} // namespace quorate::history
