// Transactions: several writes and reads that take effect as a whole, or not at all.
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
#include <variant>
#include <vector>

namespace quorate {

// -- what it does ---------------------------------------------------------------------------------

struct put_request {
  std::string key{};
  std::string value{};
  lease_id lease{};        ///< The key goes when that ends. Zero: it hangs on none from now on.
  bool keep_value = false; ///< `value` is empty, and the key keeps what it has. It has to be there.
  bool keep_lease = false; ///< Likewise.
  bool previous = false;   ///< What the key had before is wanted.
};

struct erase_request {
  key_range keys{};
  bool previous = false; ///< What was erased is wanted.
};

struct range_request {
  key_range keys{};
  range_options how{};
};

struct txn;
/// A transaction within one has comparisons of its own, which are looked at before any step, too.
using txn_step = std::variant<put_request, erase_request, range_request,
                              std::shared_ptr<const txn>>;

// -- on which condition ---------------------------------------------------------------------------

enum class compared_field : std::uint8_t { value, version, created, modified, lease };
enum class relation : std::uint8_t { equal, unequal, less, greater };

/// Holds if it does so for every key of the range. Of a key that isn't there, numbers are zero, and
/// nothing is true of the value.
struct comparison {
  key_range keys{};
  compared_field field = compared_field::version;
  relation how = relation::equal;
  std::uint64_t number = 0;
  std::string value{}; ///< For the field `value`.
};

QUORATE_EXPORT comparison is_absent(std::string key);
QUORATE_EXPORT comparison is_present(std::string key);
QUORATE_EXPORT comparison has_value(std::string key, std::string value);
/// The key was last written at this revision.
QUORATE_EXPORT comparison is_unchanged(std::string key, revision since);
/// The key is there since this revision, whatever was written to it: so it is still the same one.
QUORATE_EXPORT comparison is_there_since(std::string key, revision created);

/// Takes one of two branches. Its steps see what those before them did; a key is changed once at
/// most; each list has up to 128 elements.
struct txn {
  std::vector<comparison> when{}; ///< All have to hold.
  std::vector<txn_step> then{};
  std::vector<txn_step> otherwise{};
  /// Of the outermost one, if no step writes.
  read_level level = read_level::linearizable;
};

// -- what came of it ------------------------------------------------------------------------------

struct put_result {
  revision at{}; ///< Of the store after it.
  std::optional<key_value> previous{};
};

struct erase_result {
  revision at{}; ///< Likewise. Erasing what isn't there changes nothing.
  std::uint64_t count = 0;
  std::vector<key_value> previous{};
};

struct txn_result;
using txn_step_result = std::variant<put_result, erase_result, range_result,
                                     std::shared_ptr<const txn_result>>;

struct txn_result {
  bool succeeded = false; ///< The comparisons held, and `then` was taken.
  revision at{};          ///< Of the store after it.
  std::vector<txn_step_result> steps{};
};

/// How the store of a node stands.
struct store_status {
  revision current{};
  revision readable{}; ///< The first revision that can be read: what was before is compacted.
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0; ///< Of keys and values.
  std::uint64_t history_events = 0;
  std::uint64_t history_bytes = 0;
  std::uint64_t history_limit = 0; ///< What is beyond it is compacted.
  std::uint64_t leases = 0;
  std::uint64_t watches = 0; ///< At the asked node.
};

} // namespace quorate
