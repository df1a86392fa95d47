// Reads entities, stored replies and inboxes from the store into their activations. A reply is
// ignored if its activation has ended, or has started another such read.
//
// Thread safety: not thread-safe. Complexity: O(log reads) per read.
#pragma once

#include "runtime/durable/activation.hpp"
#include "runtime/durable/sql/item_reader.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::durable {

class entity_reader {
public:
  struct callbacks {
    std::function<void(activation&, const result<void>&)> on_loaded;
    std::function<void(activation&, const result<kv::range_reply>&)> on_inbox;
    /// Follows each reply that concerns the entity, and may destroy the activation.
    std::function<void(activation&)> on_progress;
    /// Returns the revision from which on any replica may serve the inbox, or nothing if the read
    /// must be linearizable.
    std::function<std::optional<revision>(const activation&)> inbox_revision_min;
  };

  /// All references must outlive the reader.
  entity_reader(const set_keys& keys, activation_map& activations, effects& output,
                std::uint64_t& last_request, sql::item_reader* items, callbacks host)
    : keys_(keys),
      activations_(activations),
      effects_(output),
      last_request_(last_request),
      items_(items),
      host_(std::move(host)) {
    // nop
  }

  void load(activation& entity);
  void read_inbox(activation& entity) {
    entity.wakeup->inbox_read = read(
      {entity.id, folder::inbox, {}, host_.inbox_revision_min(entity).value_or(revision{})});
  }
  request_id read_reply(const activation& entity, std::string idempotency_key) {
    return read({entity.id, folder::reply, std::move(idempotency_key)});
  }
  /// Like `read_reply`, but cheaper if the key is unused, as most keys are.
  request_id probe(const activation& entity, std::string idempotency_key);
  /// Reports, at most once a minute, a set that receives messages although it doesn't exist.
  void check_receiver(const std::string& set, std::uint64_t now_ms);

  /// Adds the queued reads to the effects. The arguments limit the states, and the pages of rows,
  /// in flight.
  void send(std::size_t states_max, std::size_t row_pages_max) {
    send_reads(states_max);
    send_row_pages(row_pages_max);
    send_probes();
  }
  void on_reply(request_id id, store_response reply);
  std::uint64_t rows_loaded_total() const noexcept {
    return rows_loaded_total_;
  }

private:
  struct pending_read {
    activation_id activation{};
    folder kind{};
    /// An idempotency key, the first key of a page, or the name of another set.
    std::string argument{};
    revision revision_min{}; ///< If set, a replica with this revision may serve the read.
  };

  request_id read(pending_read query);
  kv::store_request to_request(const pending_read& query, const std::string& key) const;
  kv::key_range range_to_load(folder kind, const std::string& key) const;
  void send_read(request_id id, pending_read query);
  void send_reads(std::size_t states_max);
  void send_row_pages(std::size_t in_flight_max);
  void send_probes();
  void on_probes(const store_response& reply);
  void on_inbox(activation& entity, revision revision_min, const result<kv::range_reply>& page);
  void on_entity(activation& entity, const store_response& reply);
  void load_rest(activation& entity);
  result<void> load_page(activation& entity, folder kind, const std::vector<kv::record>& records);
  void on_page(activation& entity, folder kind, const result<kv::range_reply>& page);

  const set_keys& keys_;
  activation_map& activations_;
  effects& effects_;
  std::uint64_t& last_request_;
  sql::item_reader* const items_; ///< Null unless the set is in SQL.
  const callbacks host_;
  std::map<request_id, pending_read> queued_reads_;
  std::map<request_id, pending_read> sent_reads_;
  std::map<request_id, pending_read> deferred_states_; ///< Older than all of `queued_reads_`.
  std::size_t sent_state_count_ = 0;
  /// The further pages of entities with many rows. Few such entities load at a time, the oldest
  /// first.
  std::map<activation_id, std::pair<request_id, pending_read>> queued_row_pages_;
  std::set<request_id> sent_row_pages_;
  std::map<request_id, pending_read> queued_first_row_pages_;
  std::set<request_id> sent_first_row_pages_;
  std::uint64_t rows_loaded_total_ = 0;
  request_id probe_request_{};
  std::deque<std::pair<request_id, pending_read>> queued_probes_;
  std::vector<std::pair<request_id, pending_read>> sent_probes_;
  std::set<std::string> checked_receivers_;
  std::uint64_t receivers_expire_ms_ = 0;
};

} // namespace quorate::durable
