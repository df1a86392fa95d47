// The options, the shards and the requests that the parts of `sql::storage` share.
//
// A shard is *current* while the host knows where its journal ends, and that the database has all
// records up to there. Only a current shard is read or written. Whatever casts doubt on that
// knowledge invalidates the shard, and `recovery` then makes it current again, or refuses it.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/durable/delivery_clock.hpp"
#include "runtime/durable/effects.hpp"
#include "runtime/durable/sql/batch_pacing.hpp"
#include "runtime/durable/sql/journal.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::durable::sql {

struct storage_options {
  fingerprint cluster{}; ///< The host's cluster.
  // Tests lower the remaining members.
  std::uint64_t journal_retention_ms = 600'000;
  std::uint64_t check_interval_ms = 2'000; ///< See `journal_pruner`.
  std::uint64_t poll_interval_ms = 15'000; ///< See `reminder_lister`.
  std::uint64_t page_keys_max = 1'024;
};

struct storage_counts {
  std::uint64_t errors_total = 0;
  std::uint64_t loads_total = 0;
  std::uint64_t refused_rows_total = 0;
  std::uint64_t refused_shards = 0;
  std::uint64_t journal_bytes = 0;
};

/// Returns the error for a caller. Only the operator may see the cause, which has addresses and
/// names.
inline error unavailable_error() {
  return make_error(errc::database_unavailable);
}

/// Returns the write of an item, with its due time.
item_write to_write(const delivery_clock& clock, in_shard<item_value> item, revision committed);

struct shard_status {
  revision token{};
  /// Differs after each invalidation, so that a part can discard what it has learned before.
  std::uint64_t epoch = 0;
  bool is_current = false;
  bool needs_layouts = true; ///< The shard hasn't been current since its acquisition.
  position end{};            ///< Valid while the shard is current.
  position next_end{}; ///< The end after the latest record that this host has tried to append.
  std::uint64_t first_offset = 0; ///< That of the journal's first key, when it became current.
  sharding::retry_backoff recovery_backoff{};

  /// Returns null unless the last attempt to recover the shard has failed. The code is
  /// `precondition_failed` if both systems work, and don't match.
  const error* refusal() const noexcept {
    return recovery_backoff.has_failed() ? &recovery_backoff.last_error() : nullptr;
  }
};

class context {
public:
  /// `verified` are the shards for which the reply reflects all that this host has acknowledged.
  using verified_callback = std::function<void(result<item_reply> reply,
                                               const std::set<std::uint32_t>& verified)>;

  struct engine_parts {
    const std::string& set;
    const set_keys& keys;
    std::uint32_t shard_count;
    std::uint64_t reply_retention_ms; ///< Zero: the default.
    const delivery_clock& clock;
    effects& output;
    std::uint64_t& last_request;
  };

  /// The references must outlive the context.
  context(const storage_options& settings, const engine_parts& host);

  const instant& now() const noexcept {
    return engine_.clock.now();
  }
  std::uint64_t now_ms() const noexcept {
    return now().steady_ms;
  }

  // -- shards

  const std::map<std::uint32_t, shard_status>& shards() const noexcept {
    return shards_;
  }
  /// Returns null unless the shard is owned.
  shard_status* find(std::uint32_t shard);
  const shard_status* find(std::uint32_t shard) const;
  bool is_current(std::uint32_t shard) const;
  void acquire(std::uint32_t shard, revision token);
  void release(std::uint32_t shard);
  /// Ignores a shard that isn't owned.
  void invalidate(std::uint32_t shard);
  /// Follows an operator's action, which may have appended to the journal. If it `announces_edit`,
  /// the shard waits for the next action, or a busy journal would never stay as the operator read
  /// it.
  void on_edited(std::uint32_t shard, bool announces_edit);
  /// Follows a failure of the database, so that no further batch gets an unknown outcome.
  void invalidate_current_shards();
  /// Declares that the journal of a current shard may soon end at `end`.
  void expect(std::uint32_t shard, const position& end);

  /// Declares that a part may have a request to send, or another due time.
  void set_changed() noexcept {
    has_changed_ = true;
  }
  bool take_changed() noexcept {
    return std::exchange(has_changed_, false);
  }

  // -- requests

  void send(sharding::request request, std::function<void(const store_response&)> then);
  void send(item_request request, std::function<void(result<item_reply>)> then);
  /// Sends a request that reads the positions of current shards. Invalidates the
  /// shards whose position is wrong, and all shards after an error.
  void send_verified(item_request request, verified_callback then);
  /// Returns false if the request wasn't sent through this object.
  bool on_reply(request_id id, const store_response& reply);
  void on_reply(request_id id, result<item_reply> reply);

  apply_request start_apply() const {
    return {.cluster = options.cluster, .layouts = layouts};
  }
  item_write to_write(std::uint32_t shard, item_value item, revision committed) const {
    return sql::to_write(engine_.clock, {shard, std::move(item)}, committed);
  }
  void report_refusals(const item_reply& reply);
  /// Reports an error at most once a minute for each `activity`, a string literal.
  void report(const char* activity, const error& reason, const std::string& entity = {});

  const storage_options options;
  const std::string& set;
  const set_keys& keys;
  const journal_keys journal;
  const std::uint32_t shard_count;
  const std::uint64_t reply_retention_ms;
  /// As of the last acquisition, so they describe all records that this host applies.
  std::shared_ptr<const layout_map> layouts = std::make_shared<const layout_map>();
  storage_counts counts;
  batch_pacing pacing;

private:
  /// For each shard, the positions at which a request in flight may find the database.
  using expectations = std::map<std::uint32_t, std::vector<position>>;

  std::set<std::uint32_t> verify(const expectations& expected, const item_reply& reply);

  const engine_parts engine_;
  std::map<std::uint32_t, shard_status> shards_;
  std::uint64_t last_epoch_ = 0;
  bool has_changed_ = false;
  std::map<request_id, std::function<void(const store_response&)>> store_requests_;
  std::map<request_id, std::function<void(result<item_reply>)>> item_requests_;
  std::vector<std::shared_ptr<expectations>> expectations_;
  std::map<std::string_view, std::uint64_t> next_report_ms_;
};

} // namespace quorate::durable::sql
