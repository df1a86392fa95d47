// Transactions: several writes and reads that take effect atomically.
//
//   quorate::txn claim;
//   claim.when = {quorate::is_absent("job/7")};
//   claim.then = {quorate::put_request{"job/7", "n1"}, quorate::put_request{"busy/n1", "7"}};
//   claim.otherwise = {quorate::range_request{quorate::only("job/7")}};
//   auto done = client.run(claim);
//   if (done && done->succeeded) ...
#pragma once

#include <quorate/export.hpp>
#include <quorate/range.hpp>
#include <quorate/types.hpp>

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate {

// -- steps ----------------------------------------------------------------------------------------

/// Writes one key.
struct put_request {
  std::string key{};
  std::string value{};
  lease_id lease{};        ///< The lease to attach the key to; zero: none.
  bool keep_value = false; ///< Keep the existing key's value; `value` must be empty.
  bool keep_lease = false; ///< Keep the existing key's lease; `lease` must be zero.
  bool previous = false;   ///< Return the previous key and value.
};

/// Deletes a range of keys.
struct erase_request {
  key_range keys{};
  bool previous = false; ///< Return the deleted keys and values.
};

/// Reads a range of keys.
struct range_request {
  key_range keys{};
  range_options how{};
};

struct txn;
/// A step of a transaction. The comparisons of a nested transaction are evaluated up front, before
/// any step runs.
using txn_step = std::variant<put_request, erase_request, range_request,
                              std::shared_ptr<const txn>>;

// -- conditions -----------------------------------------------------------------------------------

enum class compared_field : std::uint8_t { value, version, created, modified, lease };
enum class relation : std::uint8_t { equal, unequal, less, greater };

/// A condition that must hold for every key of the range. For a missing key, all numbers are zero,
/// and every comparison of the value fails.
struct comparison {
  key_range keys{};
  compared_field field = compared_field::version;
  relation how = relation::equal;
  std::uint64_t number = 0;
  /// The operand if `field` is `value`; all other fields are compared with `number`.
  std::string value{};
};

/// Returns a condition that is true if the key doesn't exist.
QUORATE_EXPORT comparison is_absent(std::string key);
/// Returns a condition that is true if the key exists.
QUORATE_EXPORT comparison is_present(std::string key);
/// Returns a condition that is true if the key has this value.
QUORATE_EXPORT comparison has_value(std::string key, std::string value);
/// Returns a condition that is true if the key was last written at this revision.
QUORATE_EXPORT comparison is_unchanged(std::string key, revision since);

/// Returns a condition that is true if the key was created at this revision, and hasn't been
/// deleted since.
QUORATE_EXPORT comparison was_created_at(std::string key, revision created);

/// Runs one of two branches atomically. Each step sees the effects of earlier steps. A key may be
/// changed only once, and each list holds up to 128 elements.
struct txn {
  std::vector<comparison> when{}; ///< All comparisons must hold for `then` to run.
  std::vector<txn_step> then{};
  std::vector<txn_step> otherwise{};
  /// The consistency of a read-only transaction; ignored in nested transactions.
  read_level level = read_level::linearizable;
};

// -- results --------------------------------------------------------------------------------------

/// The result of a `put_request`.
struct put_result {
  revision at{}; ///< The store's revision afterwards.
  std::optional<key_value> previous{};
};

/// The result of an `erase_request`.
struct erase_result {
  revision at{}; ///< The store's revision afterwards; unchanged if no key existed.
  std::uint64_t count = 0;
  std::vector<key_value> previous{};
};

struct txn_result;
using txn_step_result = std::variant<put_result, erase_result, range_result,
                                     std::shared_ptr<const txn_result>>;

/// The result of a transaction, with one result per step of the branch that ran.
struct txn_result {
  bool succeeded = false; ///< The comparisons held, and `then` ran.
  revision at{};          ///< The store's revision afterwards.
  std::vector<txn_step_result> steps{};
};

/// The status of a node's store.
struct store_status {
  revision current{};
  revision readable{}; ///< The oldest revision that isn't compacted.
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0; ///< The size of keys and values.
  std::uint64_t history_events = 0;
  std::uint64_t history_bytes = 0;
  std::uint64_t history_limit = 0; ///< History beyond this size is compacted.
  std::uint64_t leases = 0;
  std::uint64_t watches = 0; ///< The watches that the contacted node serves.
};

} // namespace quorate
