// Exactly-once writes: a client that retries a write gets the cached reply of its first execution
// (Ongaro's thesis, section 6.3).
#pragma once

#include "quorate/types.hpp"
#include "messages/kv.hpp"
#include "runtime/base/decoder.hpp"
#include "runtime/base/encoder.hpp"
#include "runtime/kv/store.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::kv {

/// The result of authorizing a write.
struct write_authorization {
  /// The required owner of the session; null accepts any owner. On a mismatch the session counts as
  /// expired, so no client can read another client's replies or use its sequence numbers.
  const std::string* required_session_owner = nullptr;
  errc refusal = errc::none; ///< If set, the write fails with this error.
};

/// Client sessions and their cached replies. Replicated like the store: part of the log, of
/// snapshots, and of the state hash.
///
/// The state depends only on the log. Time comes from the leader's timestamps in the entries,
/// clamped so that it never decreases.
///
/// Limits: beyond `limits::sessions_max`, the longest-idle session is evicted. A session expires
/// after `limits::session_idle_ms_max` without a write. Each session caches up to
/// `limits::session_replies_max` replies with `reply_cache_bytes_max` bytes of payload.
///
/// Thread safety: not thread-safe. Complexity, with n sessions: as stated.
class sessions {
public:
  /// Maximum size of a session's cached replies: enough for two of the largest replies. Replies can
  /// be large because a failed precondition returns the current value, and a transaction returns up
  /// to `limits::cached_reply_bytes_max` of records.
  static constexpr std::size_t reply_cache_bytes_max = std::size_t{4} << 20;

  /// Opens a session. `id` is the index of its log entry, and thus unique. O(log n), plus O(log n)
  /// per session that expires.
  void open(session_id id, std::uint64_t log_time_ms, const std::string& owner = {});

  /// Executes `session_request.content` on `target`, unless
  ///
  /// - the session is unknown or expired: returns `session_expired`;
  /// - the sequence number was already executed: returns the cached reply;
  /// - the reply was acknowledged or evicted: returns `outcome_unknown`. A client that respects the
  ///   limits no longer waits for such a reply.
  ///
  /// O(log n + size of the write), plus O(log n) per session that expires.
  write_result execute(session_write session_request, std::uint64_t log_time_ms, store& target,
                       const write_authorization& authorization = {});
  /// Executes a change exactly once. A retry gets `response_lost` if the reply was too large to
  /// cache.
  change_result execute(session_change session_request, std::uint64_t log_time_ms, store& target,
                        const write_authorization& authorization = {});
  /// Returns nullopt if the change is a transaction that has spent the budget. Pass its result to
  /// `cache_result` once `store::continue_txn` has completed it.
  std::optional<change_result> execute(session_change session_request, std::uint64_t log_time_ms,
                                       store& target, const write_authorization& authorization,
                                       const txn_limits& limits, base::work_budget& budget);
  void cache_result(session_id id, std::uint64_t sequence, const change_result& completed);
  /// Closes the longest-idle sessions until `memory_bytes()` is within the limit.
  void execute(const session_trim& limit);
  /// Applies the procedure entry at `index` exactly once. Returns nullopt if the run may have read
  /// writes that were later refused; then nothing is written or cached, and the call must run
  /// again.
  std::optional<procedure_reply> execute(session_procedure call, log_index index,
                                         std::uint64_t log_time_ms, store& target,
                                         const write_authorization& authorization = {});

  /// Runs `change`, which modifies the auth state, exactly once.
  change_result execute(const auth::session_change& session_request, std::uint64_t log_time_ms,
                        const std::function<change_result()>& change,
                        const write_authorization& authorization);
  /// Invalidates procedure runs computed before the entry at `index` was applied.
  void invalidate_procedure_runs(log_index index) noexcept {
    highest_reply_kind_used_ = reply_kind::procedure;
    last_invalidation_index_ = index;
  }

  /// Returns true if the session is open and `owner` opened it. O(log n).
  bool is_owned_by_user(session_id id, const std::string& owner) const;
  /// Returns true if a write with this sequence number would be executed now. A false result is
  /// final: the write can't execute later either. O(log n).
  bool would_execute(session_id id, std::uint64_t sequence) const;
  /// Returns the index of the last entry that invalidated procedure runs (refused procedure writes
  /// or an auth change), or 0.
  log_index last_invalidation_index() const noexcept {
    return last_invalidation_index_;
  }

  /// Returns true if the session exists. O(log n).
  bool is_open(session_id id) const {
    return open_sessions_.count(id) != 0;
  }

  /// Returns when the longest-idle session was last used, or nullopt without sessions. O(1).
  std::optional<std::uint64_t> oldest_use_ms() const {
    if (sessions_by_last_use_.empty())
      return std::nullopt;
    return sessions_by_last_use_.begin()->first;
  }

  /// The number of sessions. O(1).
  std::size_t size() const noexcept {
    return open_sessions_.size();
  }

  /// Estimates the memory use. Counts cached values, since a reply may hold their last reference.
  /// O(1).
  std::uint64_t memory_bytes() const noexcept {
    return cached_reply_bytes_ + open_sessions_.size() * session_overhead_bytes;
  }
  /// Overhead per session: two map nodes and a few replies without values.
  static constexpr std::uint64_t session_overhead_bytes = 1'000;

  /// Returns the highest log timestamp seen. O(1).
  std::uint64_t log_time_ms() const noexcept {
    return log_time_ms_;
  }

  /// Returns a hash that is equal for equal session state. O(1).
  std::uint64_t state_hash() const;

  // -- snapshots: `base::encode(sessions)` and `base::decode<sessions>(bytes)` --------------------

  /// Encodes all sessions for a snapshot. O(bytes).
  void save(base::encoder& out) const;

  /// Replaces all sessions. On failure, changes nothing, records the error in `in` and returns
  /// false. O(bytes).
  bool load(base::decoder& in);

  /// Decodes sessions from all of `in`, or returns `malformed`.
  static result<sessions> load(std::string_view in);

private:
  /// The kind of request that a reply belongs to. Snapshots store these numbers.
  enum class reply_kind : std::uint8_t { write_reply = 0, change_reply = 1, procedure = 2 };

  /// A reply retained for retries. In a write's reply, `payload` shares the store's buffer if the
  /// value is long, and is a copy otherwise.
  struct cached_reply {
    errc outcome = errc::none;
    revision rev{};
    bool has_payload = false;
    /// For a plain write, the key's current value; for other requests, the encoded result.
    shared_bytes payload;
    reply_kind kind = reply_kind::write_reply;
    std::uint64_t hash = 0; ///< Contribution to `session::reply_hash_sum`.
  };

  struct session {
    std::uint64_t last_active_ms = 0;
    std::uint64_t lowest_accepted_sequence = 1; ///< Lower sequence numbers are never executed.
    /// The cached replies, keyed by sequence number.
    std::map<std::uint64_t, cached_reply> replies;
    std::size_t reply_bytes = 0;      ///< Total payload size.
    std::uint64_t reply_hash_sum = 0; ///< Sum of the cached replies' hashes, modulo 2^64.
    std::string owner;                ///< The user who opened the session; empty without auth.
  };
  using session_map = std::map<session_id, session>;

  static write_result to_write_result(const cached_reply& cached);
  static cached_reply to_cached_reply(const write_result& item);
  static cached_reply to_cached_reply(const change_result& change);
  static cached_reply to_cached_reply(const procedure_reply& item);
  static std::uint64_t hash_of(std::uint64_t sequence, const cached_reply& cached);
  static std::uint64_t hash_of(session_id id, const session& state);
  static void cache_reply(session& state, std::uint64_t sequence, cached_reply cached);
  static void evict_oldest_reply(session& state);
  static void drop_acknowledged_replies(session& state, std::uint64_t ack_below);
  static void enforce_cache_limits(session& state);

  /// The session fields common to all kinds of writes.
  struct write_header {
    session_id session{};
    std::uint64_t sequence = 0;
    std::uint64_t acked_below_sequence = 0;
    /// The user who must own the session; null accepts any user.
    const std::string* required_session_owner = nullptr;
    bool replaces_cached_reply = false;
  };
  /// The outcome of deduplicating a write. If the write was skipped, one field holds the error or
  /// the cached reply. If the write was executed, both fields are unset.
  struct dedup_result {
    errc error_code = errc::none;
    const cached_reply* cached = nullptr;
  };
  template <class Do>
  dedup_result execute_once(const write_header& command, std::uint64_t log_time_ms, Do action);
  template <class Do>
  dedup_result execute_once_in_session(session& state, write_header command, Do action);
  template <class Do>
  std::optional<change_result> execute_change(const write_header& command,
                                              std::uint64_t log_time_ms, Do action);
  void advance_time(std::uint64_t log_time_ms);
  void close(session_map::iterator it);
  void add(session_id id, session&& content);

  static bool load_session(base::decoder& in, session& into, reply_kind newest);
  static bool load_reply(base::decoder& in, session& into, reply_kind newest);

  session_map open_sessions_;
  std::set<std::pair<std::uint64_t, session_id>> sessions_by_last_use_; ///< Longest idle first.
  std::uint64_t log_time_ms_ = 0;
  std::uint64_t hash_sum_ = 0;           ///< Sum of all session hashes, modulo 2^64.
  std::uint64_t cached_reply_bytes_ = 0; ///< Total size of the cached replies of all sessions.
  /// The most recently introduced kind of reply that has been used. It selects the snapshot format.
  reply_kind highest_reply_kind_used_ = reply_kind::write_reply;
  log_index last_invalidation_index_{};
};

} // namespace quorate::kv
