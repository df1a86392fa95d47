// The key-value store of a cluster, as its users see it.
#pragma once

#include <quorate/export.hpp>
#include <quorate/lease.hpp>
#include <quorate/lock.hpp>
#include <quorate/principal.hpp>
#include <quorate/procedure.hpp>
#include <quorate/range.hpp>
#include <quorate/result.hpp>
#include <quorate/txn.hpp>
#include <quorate/types.hpp>
#include <quorate/watch.hpp>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <future>
#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// A value and the revision of its last write.
struct versioned_value {
  std::string value{};
  quorate::revision revision{};
};

/// What must hold of a key for a write to happen.
class condition {
public:
  enum class kind : std::uint8_t { any, absent, matches };

  constexpr condition() = default;

  static constexpr condition require_absent() {
    return condition{kind::absent, revision{}};
  }
  static constexpr condition require(revision at) {
    return condition{kind::matches, at};
  }
  constexpr kind what() const noexcept {
    return kind_;
  }
  constexpr revision expected() const noexcept {
    return expected_;
  }

private:
  constexpr condition(kind what, revision expected) : kind_(what), expected_(expected) {
    // nop
  }

  kind kind_ = kind::any;
  revision expected_{};
};

/// Write in any case.
inline constexpr condition any{};
/// Write only if the key has no value.
inline constexpr condition absent = condition::require_absent();
/// Write only if the key's value was last written at this revision.
constexpr condition matches(revision at) {
  return condition::require(at);
}

/// When calls are given up before the client's own deadline. What was sent by then may still take
/// effect; nothing is sent or repeated later.
struct call_limits {
  std::chrono::milliseconds each = std::chrono::milliseconds::max(); ///< From its beginning.
  std::chrono::steady_clock::time_point until = std::chrono::steady_clock::time_point::max();
  /// Set by any thread, once nobody waits for them any more. May be null.
  std::shared_ptr<const std::atomic<bool>> abandoned{};
};

/// Finds the leader, follows it, and retries until the deadline; each write takes effect at most
/// once, however often it is retried, because it belongs to a session (Ongaro's thesis,
/// section 6.3).
///
/// Thread safety: all methods may be called from any thread; copies share one session. Callbacks
/// return soon, and call nothing that waits (docs/embedding.md, Callbacks).
///
/// Errors: `deadline_exceeded` and `overloaded` (nothing happened), `outcome_unknown` (a write may
/// have happened), `precondition_failed`, `key_empty`, `key_too_large`, `value_too_large`,
/// `shutting_down`. A revision that is no longer retained is refused with `compacted`.
///
/// Limits: keys of 1 byte to 1.5 MiB, values of up to 2 MiB; 128 writes of one client are under way
/// at a time, more wait.
class QUORATE_EXPORT client {
public:
  template <class T>
  using callback = std::function<void(result<T>)>;

  class QUORATE_LOCAL state;
  explicit client(std::shared_ptr<state> from);

  /// The revision of this write.
  result<revision> put(std::string key, std::string value, condition pre = any);
  std::future<result<revision>> async_put(std::string key, std::string value, condition pre = any);
  void put(std::string key, std::string value, condition pre, callback<revision> done);

  /// Nothing if the key has no value.
  result<std::optional<versioned_value>> get(std::string key,
                                             read_level level = read_level::linearizable);
  std::future<result<std::optional<versioned_value>>> async_get(
    std::string key, read_level level = read_level::linearizable);
  void get(std::string key, read_level level, callback<std::optional<versioned_value>> done);

  /// The store's revision after it. Erasing a key without a value succeeds and changes nothing.
  result<revision> erase(std::string key, condition pre = any);
  std::future<result<revision>> async_erase(std::string key, condition pre = any);
  void erase(std::string key, condition pre, callback<revision> done);

  // -- many keys, and what was (range.hpp, txn.hpp, watch.hpp) -------------------------------------

  /// One consistent state. Local reads go to this process's own node, else to any.
  result<range_result> range(key_range keys, range_options options = {});
  std::future<result<range_result>> async_range(key_range keys, range_options options = {});
  void range(key_range keys, range_options options, callback<range_result> done);

  /// With a lease, or what the key had before.
  result<put_result> put(put_request request);
  std::future<result<put_result>> async_put(put_request request);
  void put(put_request request, callback<put_result> done);

  /// Deletes a range of any size atomically. With the previous values, the limit is 100,000 keys.
  result<erase_result> erase(erase_request request);
  std::future<result<erase_result>> async_erase(erase_request request);
  void erase(erase_request request, callback<erase_result> done);

  /// Errors: `duplicate_key`, `key_absent`, `lease_unknown`, `too_many_keys`, `response_too_large`,
  /// `value_too_large` (about 16 MiB of keys and values): nothing happened. `response_lost`: it
  /// took effect at the error's `at`, after an answer was lost that was too long to be kept.
  result<txn_result> run(txn request);
  std::future<result<txn_result>> async_run(txn request);
  void run(txn request, callback<txn_result> done);

  /// Returns when the watch has begun.
  result<quorate::watch> watch(key_range keys, watch_options how = {});
  std::future<result<quorate::watch>> async_watch(key_range keys, watch_options how = {});
  /// `on_started` gets it once it has begun.
  void watch(key_range keys, watch_options how, callback<quorate::watch> on_started);
  /// At once: whatever becomes of it is told to `told`.
  quorate::watch watch(key_range keys, watch_options how, on_watch_update told);

  /// What was before that revision can't be read or watched any more. The cluster does that by
  /// itself beyond `store_status::history_limit`.
  result<revision> compact(revision up_to);
  std::future<result<revision>> async_compact(revision up_to);
  void compact(revision up_to, callback<revision> done);

  /// Changes that limit, for the whole cluster.
  result<revision> limit_history(std::uint64_t bytes);
  std::future<result<revision>> async_limit_history(std::uint64_t bytes);
  void limit_history(std::uint64_t bytes, callback<revision> done);

  result<store_status> status(read_level level = read_level::linearizable);
  std::future<result<store_status>> async_status(read_level level = read_level::linearizable);
  void status(read_level level, callback<store_status> done);

  // -- the service's own steps (procedure.hpp) -----------------------------------------------------

  /// Has the leader run that procedure on an input of up to 2 MiB. Errors: the procedure's own, as
  /// of the error's `at`; `procedure_failed` if it throws; `unknown_procedure`.
  result<procedure_result> call(std::string name, std::string input);
  std::future<result<procedure_result>> async_call(std::string name, std::string input);
  void call(std::string name, std::string input, callback<procedure_result> done);

  // -- what ends with whoever holds it (lease.hpp, lock.hpp) ---------------------------------------

  /// Granted for that long, and kept alive until the object goes. `told` may be empty.
  result<quorate::lease> lease(std::chrono::milliseconds ttl, on_lease_lost told = {});
  std::future<result<quorate::lease>> async_lease(std::chrono::milliseconds ttl,
                                                  on_lease_lost told = {});
  void lease(std::chrono::milliseconds ttl, on_lease_lost told, callback<quorate::lease> done);

  /// Waits for its turn, `options.wait` at most: then `deadline_exceeded`.
  result<quorate::lock> lock(std::string name, lock_options options = {});
  /// Nothing: somebody else holds it, or waits for it.
  result<std::optional<quorate::lock>> try_lock(std::string name, lock_options options = {});
  /// At once. `held` is called when it is held, or can't be; destroying the object ends the wish.
  quorate::lock lock(std::string name, lock_options options, on_lock_held held);

  // -- leases by hand: who grants one keeps it alive -----------------------------------------------

  /// Under an id of one's own, or a drawn one. Times below a second become one. Errors:
  /// `lease_exists`, `too_many_leases`.
  result<lease_state> grant(std::chrono::milliseconds ttl, lease_id id = {});
  std::future<result<lease_state>> async_grant(std::chrono::milliseconds ttl, lease_id id = {});
  void grant(std::chrono::milliseconds ttl, lease_id id, callback<lease_state> done);

  /// Gives them their full time again; all of them together, in the order of `ids`. One that is
  /// gone has no time.
  result<std::vector<lease_state>> keep_alive(std::vector<lease_id> ids);
  std::future<result<std::vector<lease_state>>> async_keep_alive(std::vector<lease_id> ids);
  void keep_alive(std::vector<lease_id> ids, callback<std::vector<lease_state>> done);

  /// Ends it, and erases the keys that hang on it. Errors: `lease_unknown`.
  result<revision> revoke(lease_id id);
  std::future<result<revision>> async_revoke(lease_id id);
  void revoke(lease_id id, callback<revision> done);

  /// With its keys. One that is gone has no time.
  result<lease_state> time_to_live(lease_id id);
  std::future<result<lease_state>> async_time_to_live(lease_id id);
  void time_to_live(lease_id id, callback<lease_state> done);

  /// The same without its keys, and so for any user.
  result<lease_state> time_left(lease_id id);
  std::future<result<lease_state>> async_time_left(lease_id id);
  void time_left(lease_id id, callback<lease_state> done);

  /// All there are, in the order of their ids, without keys.
  result<std::vector<lease_state>> leases();
  std::future<result<std::vector<lease_state>>> async_leases();
  void leases(callback<std::vector<lease_state>> done);

  // -- for servers that have users of their own (access_control.hpp) -------------------------------

  /// A copy whose calls are judged by that one's rights. That takes a node's or an operator's
  /// certificate: with a client's, they are refused while rights are on. Shards and queues are
  /// joined by the process, whichever copy asks.
  client on_behalf_of(principal who) const;

  /// Returns a copy whose requests time out or are cancelled as `limits` specifies, for a server
  /// whose caller may give up. Watches and the keep-alives of leases aren't affected.
  client with_limits(call_limits limits) const;

private:
  std::shared_ptr<state> state_;
};

} // namespace quorate
