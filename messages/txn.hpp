// Range queries, transactions and their results.
#pragma once

#include "messages/enum_bounds.hpp"
#include "messages/inspect.hpp"
#include "messages/kv.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

namespace quorate::kv {

// -- keys and ranges ------------------------------------------------------------------------------

/// The keys in [`from`, `to`), compared as unsigned bytes. An empty `to` means no upper bound.
struct key_range {
  std::string from;
  std::string to;
};

/// A key's value and metadata at some revision.
struct record {
  std::string key;
  shared_bytes value;
  revision create_revision{}; ///< Revision of the write that created the key after its last
                              ///< deletion.
  revision mod_revision{};    ///< Revision of the last write.
  std::uint64_t version = 0;  ///< Number of writes since the key was created.
  lease_id lease{};           ///< Zero: the key is not attached to a lease.
};

enum class sort_target : std::uint8_t { key = 1, version, created, modified, value };

struct range_query {
  key_range keys;
  revision at_revision{};  ///< Zero: the current revision.
  std::uint64_t limit = 0; ///< Maximum number of records; zero: unlimited.
  sort_target sort_by = sort_target::key;
  bool descending = false;
  bool keys_only = false;
  bool count_only = false;
  bool with_count = false; ///< Also count all keys in the range.
  revision min_create_revision{};
  revision max_create_revision{}; ///< In each of the four revision filters, zero means no bound.
  revision min_mod_revision{};
  revision max_mod_revision{};
};

struct range_result {
  std::vector<record> records;
  bool has_more = false; ///< The range has more keys after the last record.
  /// The number of keys in the range. Set only if the query asked for a count or `records` is
  /// complete.
  std::uint64_t count = 0;
};

// -- transactions ---------------------------------------------------------------------------------

enum class compare_target : std::uint8_t { value = 1, version, created, modified, lease };
enum class relation : std::uint8_t { equal = 1, unequal, less, greater };

/// A condition that must hold for every key in the range. If the range has no keys, numeric fields
/// compare as zero, and value comparisons fail.
struct comparison {
  key_range keys;
  compare_target target = compare_target::version;
  relation op = relation::equal;
  /// The operand for numeric targets. Comparisons of values use `value` instead.
  std::uint64_t numeric_operand = 0;
  shared_bytes value;
};

struct put_step {
  std::string key;
  shared_bytes value;
  lease_id lease{};
  bool keep_value = false;      ///< Keep the current value; the key must exist.
  bool keep_lease = false;      ///< Keep the current lease; the key must exist.
  bool return_previous = false; ///< Return the key's previous record.
};

struct erase_step {
  key_range keys;
  bool return_previous = false;
};

/// A nested transaction, given as the index of a later block in `txn::blocks`. No two steps may
/// refer to the same block.
struct block_step {
  std::uint32_t block_index = 0;
};

using txn_step = std::variant<put_step, erase_step, range_query, block_step>;

/// Executes one of two branches. Each step sees the effects of the earlier steps.
struct txn_block {
  /// The `then` branch runs if all conditions hold. Conditions are evaluated before any step of the
  /// transaction runs.
  std::vector<comparison> conditions;
  std::vector<txn_step> then;
  std::vector<txn_step> otherwise;
};

/// A transaction, which takes effect atomically at a single revision. Execution starts at the first
/// block.
struct txn {
  std::vector<txn_block> blocks;
};

struct put_done {
  std::optional<record> previous;
};

struct erase_done {
  std::uint64_t count = 0;
  std::vector<record> previous;
};

using txn_step_result = std::variant<put_done, erase_done, range_result, block_step>;

struct block_result {
  bool succeeded = false;
  /// The result of each executed step. A nested transaction's result is an index into
  /// `txn_result::blocks`.
  std::vector<txn_step_result> steps;
};

struct txn_result {
  /// The results of the executed blocks, starting with the outermost.
  std::vector<block_result> blocks;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, key_range> inspect(Inspector& f, key_range& x) {
  return f.object(x).fields(f.field("from", x.from), f.field("to", x.to));
}

template <class Inspector>
inspected<Inspector, record> inspect(Inspector& f, record& x) {
  return f.object(x).fields(
    f.field("key", x.key), f.field("value", x.value), f.field("created", x.create_revision),
    f.field("modified", x.mod_revision), f.field("version", x.version), f.field("lease", x.lease));
}

template <class Inspector>
inspected<Inspector, range_query> inspect(Inspector& f, range_query& x) {
  return f.object(x).fields(
    f.field("keys", x.keys), f.field("at", x.at_revision), f.field("limit", x.limit),
    f.field("by", x.sort_by), f.field("descending", x.descending),
    f.field("keys_only", x.keys_only), f.field("count_only", x.count_only),
    f.field("counted", x.with_count), f.field("created_min", x.min_create_revision),
    f.field("created_max", x.max_create_revision), f.field("modified_min", x.min_mod_revision),
    f.field("modified_max", x.max_mod_revision));
}

template <class Inspector>
inspected<Inspector, range_result> inspect(Inspector& f, range_result& x) {
  return f.object(x).fields(f.field("records", x.records), f.field("more", x.has_more),
                            f.field("count", x.count));
}

template <class Inspector>
inspected<Inspector, comparison> inspect(Inspector& f, comparison& x) {
  return f.object(x).fields(f.field("keys", x.keys), f.field("what", x.target),
                            f.field("how", x.op), f.field("number", x.numeric_operand),
                            f.field("value", x.value));
}

template <class Inspector>
inspected<Inspector, put_step> inspect(Inspector& f, put_step& x) {
  return f.object(x).fields(f.field("key", x.key), f.field("value", x.value),
                            f.field("lease", x.lease), f.field("keep_value", x.keep_value),
                            f.field("keep_lease", x.keep_lease),
                            f.field("previous", x.return_previous));
}

template <class Inspector>
inspected<Inspector, erase_step> inspect(Inspector& f, erase_step& x) {
  return f.object(x).fields(f.field("keys", x.keys), f.field("previous", x.return_previous));
}

template <class Inspector>
inspected<Inspector, block_step> inspect(Inspector& f, block_step& x) {
  return f.object(x).fields(f.field("block", x.block_index));
}

template <class Inspector>
inspected<Inspector, txn_block> inspect(Inspector& f, txn_block& x) {
  return f.object(x).fields(f.field("when", x.conditions), f.field("then", x.then),
                            f.field("otherwise", x.otherwise));
}

template <class Inspector>
inspected<Inspector, txn> inspect(Inspector& f, txn& x) {
  return f.object(x).fields(f.field("blocks", x.blocks));
}

template <class Inspector>
inspected<Inspector, put_done> inspect(Inspector& f, put_done& x) {
  return f.object(x).fields(f.field("previous", x.previous));
}

template <class Inspector>
inspected<Inspector, erase_done> inspect(Inspector& f, erase_done& x) {
  return f.object(x).fields(f.field("count", x.count), f.field("previous", x.previous));
}

template <class Inspector>
inspected<Inspector, block_result> inspect(Inspector& f, block_result& x) {
  return f.object(x).fields(f.field("succeeded", x.succeeded), f.field("steps", x.steps));
}

template <class Inspector>
inspected<Inspector, txn_result> inspect(Inspector& f, txn_result& x) {
  return f.object(x).fields(f.field("blocks", x.blocks));
}

} // namespace quorate::kv

namespace quorate::base {

template <>
struct enum_bounds<kv::sort_target>
  : contiguous_enum_range<kv::sort_target, kv::sort_target::key, kv::sort_target::value> {};

template <>
struct enum_bounds<kv::compare_target>
  : contiguous_enum_range<kv::compare_target, kv::compare_target::value,
                          kv::compare_target::lease> {};

template <>
struct enum_bounds<kv::relation>
  : contiguous_enum_range<kv::relation, kv::relation::equal, kv::relation::greater> {};

} // namespace quorate::base
