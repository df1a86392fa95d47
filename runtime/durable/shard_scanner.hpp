// Fills the agenda from the store. After a shard is acquired, reads its `owner_record`, and scans
// its inboxes and its reminders once. Only the owner writes reminders, so only the inboxes are
// watched afterwards. Also reads and watches the set's `control_record`.
//
// Thread safety: not thread-safe. One page is read at a time.
#pragma once

#include "runtime/client/watch_client.hpp"
#include "runtime/durable/agenda.hpp"
#include "runtime/durable/delivery_clock.hpp"
#include "runtime/durable/effects.hpp"
#include "runtime/durable/keys.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <set>
#include <utility>
#include <vector>

namespace quorate::durable {

class shard_scanner {
public:
  /// The records that a reply or a notification contains. An absent record has version zero, and
  /// the revision at which it was absent.
  struct found_records {
    std::vector<kv::record> control{};
    std::optional<std::pair<std::uint32_t, shared_bytes>> owner{};
  };

  /// All references must outlive the scanner. A set in SQL has no reminders in the store.
  shard_scanner(const set_keys& keys, std::uint32_t shard_count, bool scans_reminders,
                const delivery_clock& clock, agenda& wakeups, effects& output)
    : keys_(keys),
      shard_count_(shard_count),
      scans_reminders_(scans_reminders),
      clock_(clock),
      agenda_(wakeups),
      effects_(output) {
    // nop
  }

  void add_shard(std::uint32_t shard);
  void remove_shard(std::uint32_t shard);
  /// Scans the reminders of all shards again, and optionally their inboxes.
  void rescan(bool includes_inboxes);

  std::optional<sharding::request> next_request();
  found_records on_reply(const store_response& reply);
  found_records on_watch(kv::watch_id id, const client_side::watch_notification& update);
  /// No record that was put on the agenda is newer than this revision.
  revision last_revision() const noexcept {
    return last_revision_;
  }
  /// Returns when a backoff ends.
  std::uint64_t due_ms() const noexcept {
    return backoff_.not_before_ms() != 0 ? backoff_.not_before_ms() : never;
  }

private:
  /// Scans are executed in this order.
  enum class subject : std::uint8_t { control, owner, inbox, reminders };
  struct scan {
    subject kind{};
    std::uint32_t shard = 0;
    kv::key_range rest;
    bool opens_watch = false;
  };

  void add_scan(subject kind, std::uint32_t shard, bool opens_watch);
  void enqueue(scan next);
  void remove_scans(std::uint32_t shard);
  void add_to_agenda(const scan& source, const kv::record& record);
  std::uint64_t pace_parked(const std::string& entity);
  void back_off(const error& reason);

  const set_keys& keys_;
  const std::uint32_t shard_count_;
  const bool scans_reminders_;
  const delivery_clock& clock_;
  agenda& agenda_;
  effects& effects_;
  std::set<std::uint32_t> shards_;
  std::deque<scan> scans_;
  bool is_reading_ = false;
  std::optional<scan> current_; ///< Empty during a read if the shard was removed meanwhile.
  std::map<kv::watch_id, scan> watches_;
  std::uint64_t last_watch_ = 0;
  revision last_revision_{};
  sharding::retry_backoff backoff_;
  std::string last_parked_entity_;
  std::uint64_t parked_due_us_ = 0;
};

} // namespace quorate::durable
