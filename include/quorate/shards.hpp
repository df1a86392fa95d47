// Sharding: a fixed number of shards, each owned by one process at a time, and balanced over the
// running processes.
//
//   auto feeds = quorate::shards::join(client, "feeds", {on_begin, on_end});
//   auto reply = feeds->call("customer/17", "what's new?");
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/fencing_token.hpp>
#include <quorate/result.hpp>
#include <quorate/shard.hpp>
#include <quorate/shard_hash.hpp>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate {

/// `on_begin` and `on_end` alternate for each shard and never overlap; callbacks for different
/// shards run concurrently. All callbacks may block (docs/embedding.md, Callbacks), for up to
/// `shards_options::patience`.
struct shard_callbacks {
  /// Called when this process has acquired the shard.
  std::function<void(const shard&)> on_begin{};
  /// Called when this process must release the shard. The next owner starts after the callback
  /// returns. If this process stalled or was partitioned, the next owner may already be running.
  std::function<void(const shard&)> on_end{};
  /// Handles `shards::call`, between `on_begin` and `on_end`. Calls for one key run one at a time,
  /// in each caller's order. Needs a process with a node that other processes can reach.
  std::function<void(incoming_call)> on_call{};
};

/// Options of `shards::join`.
struct shards_options {
  /// The number of shards: 1 to 4,096, and the same in all processes. To change it, stop all
  /// processes with a weight above 0 first.
  std::uint32_t count = 64;
  /// This process's relative share of the shards, up to 1,000,000; 0: it owns none, but can observe
  /// and call.
  std::uint32_t weight = 1;
  std::string value{}; ///< Published to other processes, such as an address. Up to 4 KiB.
  /// The callback timeout. A callback that exceeds it, or throws, loses its shard to another
  /// process.
  std::chrono::milliseconds patience = std::chrono::seconds{30};
  /// How keys map to shards. Recorded with `count`, and the same in all processes. Unset: an
  /// existing set keeps its hash, and a new set gets `mixed`, or `fnv1a` until the cluster has
  /// feature level 9.
  std::optional<shard_hash> hash{};
  /// The maximum number of calls or entity messages that wait for one key. More fail with
  /// `overloaded`.
  std::size_t mailbox_max = 65'536;
  /// The maximum number of threads that run `on_call` at a time. More calls wait. For a nested
  /// call, which another handler makes, handlers with an outstanding call of their own don't count,
  /// up to eight times as many threads. If all of those wait, it fails with `overloaded`.
  std::size_t handler_threads_max = 512;
  /// A call that would wait longer for its handler fails with `overloaded`. Zero: only the call's
  /// timeout limits the wait.
  std::chrono::milliseconds queue_delay_max{};
};

/// The owner of a shard.
struct shard_owner {
  std::string process{}; ///< The process's name.
  std::string value{};
  fencing_token token{};
};

/// This process's membership in a shard set. As few shards as possible move when processes join and
/// leave. Ownership is attached to the process's lease (`node_options::work_lease`): after a crash,
/// other processes take over when the lease expires. A process that stalled or was partitioned
/// rejoins automatically.
///
/// **A stalled process may believe that it owns a shard that has moved.** Fence every write: in
/// quorate's store with `shard::still_held` as a transaction's condition, elsewhere by rejecting a
/// token that is lower than a token seen before.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class QUORATE_EXPORT shards {
public:
  /// Joins the set `name`. Returns once the process has joined. Also returns if the process must
  /// wait for its process name, which another process or a previous incarnation may hold until a
  /// lease expires. Errors: `invalid_argument`, including when other processes use another count or
  /// hash, or this process has already joined; those of a store request.
  static result<shards> join(const client& store, std::string name, shard_callbacks callbacks,
                             const shards_options& options = {});

  class QUORATE_LOCAL state;
  explicit shards(std::shared_ptr<state> implementation);
  shards(shards&&) noexcept;
  shards& operator=(shards&&) noexcept;
  /// Calls `drain`, and waits for running callbacks (docs/embedding.md, Callbacks).
  ~shards();

  /// Returns the shard of a key, which is the same on all machines and in every build.
  std::uint32_t shard_of(std::string_view key) const noexcept;
  /// Returns a shard's owner from a watched cache, which the first call loads. Returns `nullopt`
  /// while the shard moves, or if the cluster is unreachable.
  std::optional<shard_owner> owner(std::uint32_t number) const;
  /// Returns the shards that this process owns, judging lease expiry by the local clock.
  std::vector<shard> owned() const;
  /// Succeeds if the process is currently a member of the set; otherwise returns the reason. A host
  /// of durable entities also fails if it owns no shard, and can't reach the other hosts.
  result<void> check_joined() const;

  /// Calls the owner of the key's shard, at most once. If the shard is moving, the call waits for
  /// the new owner. A zero `timeout` means the client's request timeout.
  ///
  /// Errors: those that `on_call` replies with; `deadline_exceeded`, `unreachable` and `overloaded`
  /// if no handler ran; `outcome_unknown` if a handler may have run; `response_too_large` if the
  /// handler ran, and its reply exceeded 4 MiB; `shutting_down` if this process is stopping.
  result<std::string> call(std::string key, std::string input,
                           std::chrono::milliseconds timeout = {}) const;
  std::future<result<std::string>> async_call(std::string key, std::string input,
                                              std::chrono::milliseconds timeout = {}) const;
  void call(std::string key, std::string input, std::chrono::milliseconds timeout,
            client::callback<std::string> done) const;

  /// Hands off all shards, and acquires no more. Returns when that is done or, without a quorum,
  /// when the lease expires. `node::stop` drains first.
  void drain();

private:
  std::shared_ptr<state> state_;
};

// -- inspection, for operators --------------------------------------------------------------------

/// A process in a shard set.
struct shard_member {
  std::string process{};
  std::string value{};
  std::uint32_t weight = 0; ///< 0: the process is draining, or only observes.
  /// How often the process exited without releasing its shards in about the last ten minutes. Each
  /// time lengthens the backoff before it gets shards again.
  std::uint64_t deaths = 0;
  /// True if `on_begin` keeps failing. The process gets no more shards until it starts a trial
  /// shard successfully.
  bool is_failing = false;
  std::vector<std::string> unreachable_from{}; ///< The callers that can't connect to the process.
};

/// The placement of a shard.
struct shard_placement {
  std::string holder{}; ///< The current owner; empty: none.
  /// The intended owner; if it differs from `holder`, the shard is moving.
  std::string assigned{};
  fencing_token token{}; ///< The current owner's token.

  /// Returns whether the shard has no owner.
  bool waits() const noexcept {
    return holder.empty();
  }
  /// Returns whether the current owner has to release the shard.
  bool moves() const noexcept {
    return !waits() && holder != assigned;
  }
};

/// The state of a shard set.
struct shard_set {
  std::string name{};
  /// The processes in the order in which they joined; the first process is the coordinator.
  std::vector<shard_member> members{};
  std::vector<shard_placement> shards{}; ///< Indexed by shard number.
  shard_hash hash = shard_hash::fnv1a;
  std::vector<std::string> evicted{}; ///< The evicted processes, whether or not they are running.
};

/// Returns the named shard set, or all sets if `name` is empty. Errors: those of `client::range`.
QUORATE_EXPORT result<std::vector<shard_set>> list_shards(client store,
                                                          const std::string& name = {});

/// Returns the shard of a key. `set` must have shards.
QUORATE_EXPORT std::uint32_t shard_of_key(const shard_set& set, std::string_view key) noexcept;

/// Makes a process hand off its shards of the set `name`. The process gets no more, even after a
/// restart, until `readmit_process`. Returns when the eviction is recorded.
///
/// `force` is for a process that doesn't respond: it also revokes the process's lease, so its
/// shards of all sets and its running jobs move immediately, as after a crash.
///
/// Errors: `key_absent` if the process isn't a member; `precondition_failed` if no other process
/// could take the shards, unless `force` is set; those of a store request.
QUORATE_EXPORT result<void> evict_process(client store, const std::string& name,
                                          const std::string& process, bool force = false);

/// Undoes `evict_process`. Errors: `key_absent` if the process isn't evicted; those of a store
/// request.
QUORATE_EXPORT result<void> readmit_process(client store, const std::string& name,
                                            const std::string& process);

} // namespace quorate
