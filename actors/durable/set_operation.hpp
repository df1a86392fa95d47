// Runs an operator's edits of a set of durable entities against the store. In a set in SQL, it
// reads the items through a host, and an edit appends their changes to the journal.
#pragma once

#include "quorate/client.hpp"
#include "runtime/client/blocking_range.hpp"
#include "runtime/durable/database/folder_page.hpp"
#include "runtime/durable/edits.hpp"

#include <cstdint>
#include <functional>
#include <map>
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

  /// Like `apply`, for an entity's reminders. Returns false if there was nothing to change.
  result<bool> apply_to_reminders(
    const std::string& key,
    const std::function<result<durable::edit>(const durable::set_editor&, const kv::record&)>&
      plan);

  /// Reads one response, which the store limits to about 1 MiB. A range of items must be from
  /// `durable::range_of`.
  result<kv::range_result> read(kv::range_query query, std::uint64_t limit);
  /// Reads a page of the items of a set in SQL. An edit may change only items that its plan has
  /// read.
  result<durable::folder_page> list_items(const durable::folder_query& query);

  /// Settles the questions and replies in a range of messages or dead letters. Returns their
  /// number.
  result<std::uint64_t> settle(durable::folder kind, kv::key_range keys);

  /// Like `apply`, for an edit that deletes a range of `messages`, which is settled first. If
  /// messages keep arriving, the edit returns the latest arrivals, and they are settled afterwards.
  result<std::optional<std::uint64_t>> erase_messages(const kv::key_range& messages,
                                                      const std::vector<kv::range_query>& queries,
                                                      const planner& plan);

  result<void> for_each(kv::key_range keys, const std::function<void(const kv::record&)>& visit);

private:
  /// Returns nothing unless the range has items, and those are in SQL.
  result<std::optional<durable::folder_query>> to_item_query(const kv::key_range& keys) const;
  result<void> await_database();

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
                                          std::vector<kv::record>& found);

  const client& store_;
  const std::string& set_;
  const durable::set_keys keys_{set_};
  durable::folder_lister items_; ///< Set on first use.
  /// The positions at which the current attempt has first read each shard.
  std::map<std::uint32_t, durable::sql::position> ends_;
  std::string last_entity_;              ///< That of the last listing.
  std::vector<kv::record> read_by_edit_; ///< The records that the last edit has read.
  revision scanned_{}; ///< The last `settle` has seen all keys up to this revision.
};

} // namespace quorate::api
