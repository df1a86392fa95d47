// An operator's procedures for a set with a database. Each procedure is idempotent, and may run
// while hosts run. After an error, the operator repeats it.
//
// Thread safety: not thread-safe. The procedures do their I/O through the blocking functions of
// `endpoints`.
#pragma once

#include "quorate/durable/database.hpp"
#include "runtime/client/blocking_range.hpp"
#include "runtime/client/blocking_retry.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/durable/database/adoption.hpp"
#include "runtime/durable/database/database_fit.hpp"
#include "runtime/durable/edits.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace quorate::durable {

class database_administrator {
public:
  struct endpoints {
    std::function<sharding::store_response(const sharding::request&)> store;
    std::function<result<database_reply>(const database_request&)> database;
    fingerprint cluster{}; ///< The store's cluster.
    client_side::blocking_clock clock;
  };

  /// A running host uses the database every five seconds.
  static constexpr std::uint64_t quiet_ms = 12'000;

  database_administrator(const std::string& set, endpoints io)
    : set_(set),
      keys_(set),
      io_(std::move(io)) {
    // nop
  }

  /// Returns an entity's state and record, from the store or the database.
  result<row_value> read_entity(const std::string& key) const;
  /// Returns a page of all rows, including tombstones. The first page has an empty cursor.
  result<database_reply> read_page(const std::string& cursor) const;
  /// See `reconcile_durable_set`, `adopt_durable_set` and `detach_durable_set`.
  result<reconcile_outcome> reconcile(const reconcile_options& allowed) const;
  result<adoption_report> adopt(bool accepts_loss) const;
  result<void> detach() const;
  /// Lets the hosts evict the reminders of the states that they write from now on.
  result<void> evict_reminders() const;

private:
  static constexpr std::size_t write_bytes_target = std::size_t{1} << 20;

  struct snapshot {
    set_editor editor;
    export_marks marks;
    std::vector<kv::record> records;
    revision at{};
  };
  /// The database's binding, and the store afterwards.
  struct comparison {
    database_reply found;
    snapshot store;
    database_fit fit{};
  };
  struct audit_result {
    reconcile_outcome outcome;
    export_marks missing;
    std::map<std::uint32_t, row_digest> baselines; ///< These make the rows pass the next audit.
    std::string loss;                              ///< Describes the loss, if there is any.
    /// The entities whose rows are newer than their states, and so come from another history.
    std::vector<std::string> newer_rows;
    std::uint64_t foreign_witnesses = 0;
  };
  struct adoption_run {
    snapshot current;
    revision common{}; ///< Only a newer row changes an entity.
    bool writes = false;
    adoption_report counts{};
    kv::txn_block batch{}; ///< The steps that haven't been written.
    std::size_t batch_bytes = 0;
  };
  /// Changes an attachment, and returns the further steps of that transaction.
  using transition = std::function<result<kv::txn_block>(attachment&, const snapshot&)>;

  // -- administration.cpp
  static error not_attached_error();
  static error database_changed_error();
  static result<void> check_idle(const set_binding& binding);
  result<void> check_own_database(const database_reply& found) const;
  result<std::vector<kv::record>> read_records(const std::vector<kv::txn_step>& queries) const;
  result<kv::range_reply> read_range(kv::range_query query) const;
  result<snapshot> read() const;
  result<comparison> compare() const;
  result<snapshot> read_if_matching() const;
  result<snapshot> change(const attachment& expected, const transition& apply) const;
  result<void> write_in_epoch(std::uint64_t epoch,
                              const std::function<result<kv::txn>(const snapshot&)>& plan) const;
  result<void> write_while_unchanged(const snapshot& current,
                                     const std::vector<kv::txn_block>& blocks) const;
  result<void> visit_states(kv::range_query page, const client_side::page_visitor& visit) const;
  result<void> bind(const bind_request& request) const;
  result<void> create_reminder_index() const;
  revision common_revision(const snapshot& current) const;

  // -- administration_reconcile.cpp
  result<audit_result> audit(const snapshot& current, const bind_request& planned) const;
  result<bind_request> plan_binding(const comparison& compared,
                                    const reconcile_options& allowed) const;
  result<void> outdate_rows(const snapshot& current,
                            const std::vector<std::string>& entities) const;
  result<void> bind_restored(const snapshot& current, const bind_request& request) const;

  // -- administration_adopt.cpp
  result<stored_entity> read_stored_entity(const std::string& key) const;
  result<void> adopt_folder(folder kind, adoption_run& run) const;
  result<void> adopt_entity(folder kind, const state_row& row, adoption_run& run) const;
  result<void> write_adopted(adoption_run& run) const;
  result<void> for_each_batch(kv::key_range keys,
                              const std::function<result<void>(const kv::key_range&)>& visit) const;
  result<std::vector<std::string>> recorded_tables() const;
  result<void> take_over(const snapshot& current, const set_binding& former,
                         bool has_reminders) const;
  result<kv::txn_block> restrict_for_adoption(const snapshot& current, bool has_reminders) const;

  // -- administration_detach.cpp
  result<void> copy_into_store(const snapshot& current) const;
  result<kv::txn> plan_copy(const snapshot& current,
                            const std::vector<const state_row*>& rows) const;
  result<void> check_free_memory() const;
  result<void> delete_tombstones(const snapshot& current) const;

  const std::string set_;
  const set_keys keys_;
  const endpoints io_;
};

} // namespace quorate::durable
