// Runs an operator's edits of a set of durable entities against the store.
#pragma once

#include "quorate/client.hpp"
#include "runtime/client/blocking_range.hpp"
#include "runtime/durable/edits.hpp"

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

namespace quorate::api {

/// Reads and writes one set on behalf of an operator.
class set_operation {
public:
  /// Builds an edit. It is called again after each conflict.
  using planner = std::function<result<durable::edit>(const durable::set_editor&,
                                                      const std::vector<kv::record>& found)>;

  set_operation(const client& store, const std::string& set) : store_(store), set_(set) {
    // nop
  }

  /// Writes the edit that `plan` builds from the records that `queries` find. Returns the number of
  /// deleted keys, or nothing if there was nothing to change.
  result<std::optional<std::uint64_t>> apply(const std::vector<kv::range_query>& queries,
                                             const planner& plan);

  /// Like `apply`, for the record at `key`. Returns false, and changes nothing, if the key is
  /// absent, or doesn't have the `stamp`.
  result<bool> apply_to_listed(const std::string& key, std::uint64_t stamp,
                               const std::function<result<durable::edit>(const durable::set_editor&,
                                                                         const kv::record&)>& plan);

  /// Like `apply`, for an entity's reminders, which are first brought into the store if they may be
  /// evicted. Returns false if there was nothing to change.
  result<bool> apply_to_reminders(
    const std::string& key,
    const std::function<result<durable::edit>(const durable::set_editor&,
                                              const durable::stored_reminders&)>& plan);

  /// Reads one response, which the store limits to about 1 MiB.
  result<kv::range_result> read(kv::range_query query, std::uint64_t limit) const;

  /// Settles the questions and replies in a range of messages or dead letters. Returns their
  /// number.
  result<std::uint64_t> settle(durable::folder kind, kv::key_range keys);

  /// Like `apply`, for an edit that deletes a range of `messages`, which is settled first. If
  /// messages keep arriving, the edit returns the latest arrivals, and they are settled afterwards.
  result<std::optional<std::uint64_t>> erase_messages(const kv::key_range& messages,
                                                      const std::vector<kv::range_query>& queries,
                                                      const planner& plan);

  result<void> for_each(kv::key_range keys,
                        const std::function<void(const kv::record&)>& visit) const;

private:
  result<void> for_each_page(kv::key_range keys, const client_side::page_visitor& visit) const;

  /// Returns the number of deleted keys. A nested block settles one key.
  std::uint64_t take_results(const kv::txn_result& written);

  result<std::uint64_t> settle_records(durable::folder kind, const std::vector<kv::record>& records,
                                       bool are_deleted);

  /// Reads in the transaction of the announcement, if there is one, to be ahead of the hosts.
  result<kv::txn_result> run_reads(kv::txn_block announcement,
                                   const std::vector<kv::txn_step>& reads) const;

  result<durable::set_editor> read_editor(kv::txn_block announcement,
                                          const std::vector<kv::range_query>& queries,
                                          std::vector<kv::record>& found) const;

  const client& store_;
  const std::string& set_;
  std::vector<kv::record> read_by_edit_; ///< The records that the last edit has read.
  revision scanned_{}; ///< The last `settle` has seen all keys up to this revision.
};

} // namespace quorate::api
