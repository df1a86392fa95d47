// What clients of a store with history were answered: transactions, ranges and watches beside
// operations of one key. Keys and values are text here: such histories are shorter.
#pragma once

#include "tests/history/history.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

namespace quorate::history {

/// The keys from `from` on and below `to`; without that, there is no end.
struct interval {
  std::string from;
  std::optional<std::string> to;

  bool contains(const std::string& key) const {
    return key >= from && (!to || key < *to);
  }
};

struct entry {
  std::string key;
  std::string value; ///< Empty: it wasn't asked for. No client puts an empty one.
  std::uint64_t created = 0;
  std::uint64_t modified = 0;
  std::uint64_t version = 0;
};

inline bool operator==(const entry& a, const entry& b) {
  return a.key == b.key && a.value == b.value && a.created == b.created && a.modified == b.modified
         && a.version == b.version;
}

/// No key hangs on a lease here.
enum class compared : std::uint8_t { value, version, created, modified, lease };
enum class relation : std::uint8_t { equal, unequal, less, greater };

struct comparison {
  interval keys;
  compared field = compared::version;
  relation op = relation::equal;
  std::uint64_t number = 0;
  std::string value;
};

enum class step_kind : std::uint8_t { put, erase, range };

struct step {
  step_kind kind = step_kind::range;
  interval keys; ///< Of a put: `from` is its key.
  std::string value;
  bool previous = false;
  bool descending = false;
  bool keys_only = false;
  std::uint64_t limit = 0;
};

struct step_result {
  std::vector<entry> entries; ///< Found, or there before.
  std::uint64_t count = 0;    ///< Of keys erased or found.
  bool more = false;          ///< The limit has left some out, and `count` means nothing.
};

enum class request_kind : std::uint8_t { get, put, erase, txn };

/// A range is a transaction of one step. A put or erase of one key has its condition as a
/// comparison, too.
struct request {
  std::int64_t call = 0;
  std::int64_t ret = never;
  std::uint64_t revision = 0; ///< As in `operation`; of a transaction: of the store after it.
  std::uint32_t client = 0;
  std::uint32_t line = 0;
  request_kind kind = request_kind::txn;
  outcome result = outcome::ok;
  bool succeeded = true;

  std::vector<comparison> conditions;
  std::vector<step> then;
  std::vector<step> otherwise;
  std::vector<step_result> results;

  std::string key;   ///< If it is of one key.
  std::string value; ///< Read by a get; empty: none.

  const std::vector<step>& executed_steps() const {
    return succeeded ? then : otherwise;
  }
};

struct observed_event {
  bool erased = false;
  entry now; ///< Of an erasure: the key alone.
};

inline bool operator==(const observed_event& a, const observed_event& b) {
  return a.erased == b.erased && (a.erased ? a.now.key == b.now.key : a.now == b.now);
}

/// What a watch heard of one revision; without events: all up to that one is compacted.
struct notification {
  std::uint64_t revision = 0;
  std::int64_t received_at = 0;
  std::uint32_t line = 0;
  std::vector<observed_event> events;
};

struct watch {
  interval keys;
  std::int64_t call = 0;
  std::int64_t ret = 0;
  std::uint64_t first = 0; ///< The first revision that it looks at.
  std::uint64_t until = 0; ///< It was asked to hear everything up to this one.
  std::uint32_t line = 0;
  std::vector<notification> notifications;
};

struct txn_history {
  std::vector<request> requests;
  std::vector<watch> watches;
};

} // namespace quorate::history
