// The options, the state and the output that the exporter, the loader, the poller and the attacher
// share.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/durable/delivery_clock.hpp"
#include "runtime/durable/effects.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/durable/records.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace quorate::durable {

struct database_options {
  fingerprint cluster{}; ///< The host's cluster.
  std::uint64_t evict_after_ms = 600'000;
  std::uint64_t retention_ms = 604'800'000;
  /// A changed state waits this long, so that one export covers many changes of a busy entity.
  std::uint64_t export_delay_ms = 1'000;
  /// The interval at which an idle exporter checks that the database still has its exports.
  std::uint64_t check_interval_ms = 5'000;
  std::uint64_t load_timeout_ms = 3'000;
  std::size_t batch_keys_max = 1'000;      ///< A store transaction has at most 1,024 steps.
  std::uint64_t poll_interval_ms = 15'000; ///< See `reminder_poller`.
};

struct database_counts {
  std::uint64_t errors_total = 0;
  std::uint64_t evicted_total = 0;
  std::uint64_t exported_total = 0;
  std::uint64_t loads_total = 0;
  std::uint64_t export_lag_ms = 0; ///< The age of the oldest unexported change.
  /// How long states are idle before their eviction. Below `evict_after_ms` during early evictions.
  std::uint64_t failover_margin_ms = 0;
  std::uint64_t refused_partitions = 0;
  std::uint64_t refused_rows = 0;
  std::uint64_t unexported = 0;
};

/// The result of the attacher's check of the database.
enum class database_access : std::uint8_t {
  unchecked,    ///< Entities that the store lacks wait.
  none,         ///< Entities that the store lacks are refused.
  new_entities, ///< The database is unusable, but a partition without marks has no evicted state.
  full,
};

class database_context {
public:
  /// The references must outlive the context. The engine shares the counter `last_request`.
  database_context(const database_options& settings, const std::string& set_name,
                   std::uint32_t shard_count, const delivery_clock& clock, effects& output,
                   std::uint64_t& last_request)
    : options(settings),
      set(set_name),
      keys(set_name),
      layout{shard_count, shard_hash::mixed},
      clock_(clock),
      output_(output),
      last_request_(last_request) {
    // nop
  }

  const delivery_clock& clock() const noexcept {
    return clock_;
  }
  const instant& now() const noexcept {
    return clock_.now();
  }
  std::uint64_t now_ms() const noexcept {
    return now().steady_ms;
  }

  void send(sharding::request request, std::function<void(const store_response&)> then);
  void send(database_request request, std::function<void(result<database_reply>)> then);
  /// Returns false if the request wasn't sent through this object.
  bool on_reply(request_id id, const store_response& reply);
  void on_reply(request_id id, result<database_reply> reply);

  /// Counts an error, and reports it at most once a minute for each `activity`, a string literal.
  void report(const char* activity, const error& reason, const std::string& entity = {});

  const database_options options;
  const std::string set;
  const set_keys keys;
  const sharding::shard_layout layout;
  database_counts counts;
  /// The attachment in the newest control record that the host knows.
  attachment attached;
  /// The revision of that record when the attachment changed. An earlier read may lack the marks of
  /// an adoption.
  revision attached_at{};
  /// Setting this member to `unchecked` makes the attacher check the database again.
  database_access access = database_access::unchecked;

private:
  const delivery_clock& clock_;
  effects& output_;
  std::uint64_t& last_request_;
  std::map<request_id, std::function<void(const store_response&)>> store_requests_;
  std::map<request_id, std::function<void(result<database_reply>)>> database_requests_;
  std::map<std::string_view, std::uint64_t> next_report_ms_;
};

} // namespace quorate::durable
