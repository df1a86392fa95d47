// Fills the agenda from the store. After a shard is acquired, scans its inboxes and its reminders
// once. Only the owner writes reminders, so only the inboxes are watched afterwards.
//
// Thread safety: not thread-safe. One page is read at a time.
#pragma once

#include "runtime/client/durable/agenda.hpp"
#include "runtime/client/durable/effects.hpp"
#include "runtime/client/durable/keys.hpp"
#include "runtime/client/watch_client.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <optional>

namespace quorate::durable {

class shard_scanner {
public:
  /// All references must outlive the scanner.
  shard_scanner(const set_keys& keys, std::uint32_t shard_count, agenda& wakeups, effects& output)
    : keys_(keys),
      shard_count_(shard_count),
      agenda_(wakeups),
      effects_(output) {
    // nop
  }

  void add_shard(std::uint32_t shard);
  void remove_shard(std::uint32_t shard);

  std::optional<sharding::request> next_request(std::uint64_t now_ms);
  void on_reply(const store_response& reply, instant now);
  void on_watch(kv::watch_id id, const client_side::watch_notification& update, instant now);
  /// Returns when a backoff ends.
  std::uint64_t due_ms() const noexcept {
    return backoff_.not_before_ms() != 0 ? backoff_.not_before_ms() : never;
  }

private:
  struct scan {
    std::uint32_t shard = 0;
    folder kind{};
    kv::key_range rest;
    bool has_started = false;
  };

  void add_scan(std::uint32_t shard, folder kind);
  void add_to_agenda(std::uint32_t shard, folder kind, const kv::record& record, instant now);
  void back_off(const error& reason, std::uint64_t now_ms);

  const set_keys& keys_;
  const std::uint32_t shard_count_;
  agenda& agenda_;
  effects& effects_;
  std::deque<scan> scans_;
  bool is_reading_ = false;
  std::optional<scan> current_; ///< Empty during a read if the shard was removed meanwhile.
  std::map<kv::watch_id, std::uint32_t> watched_shards_;
  std::uint64_t last_watch_ = 0;
  sharding::retry_backoff backoff_;
};

} // namespace quorate::durable
