// Exactly once: a client that repeats a write because it got no answer gets the first answer again.
// (Ongaro's thesis, section 6.3.)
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

/// What the rights of whoever asks say of a write.
struct write_authorization {
  /// The session has to be theirs: else it counts as expired, so nobody gets another one's answers,
  /// or uses up their numbers. Null: it may be anybody's.
  const std::string* owner = nullptr;
  errc refusal = errc::none; ///< Then this is the answer of the write, which does nothing.
};

/// The clients' sessions with the answers that they may still ask for. Replicated like the store:
/// part of the log, of snapshots, and of the state hash.
///
/// Everything here is decided by the content of the log alone. Time is the leader's stamp in the
/// entries; a stamp that is lower than an earlier one counts as the earlier one.
///
/// Bounds: `limits::sessions_max` sessions, of which the one that was idle longest makes room;
/// `limits::session_idle_ms_max` without a write ends a session; each session keeps
/// `limits::session_answers_max` answers, and `answer_bytes_max` of values in them.
///
/// Thread safety: none. Complexity, with n sessions: as stated.
class sessions {
public:
  /// Answers to failed preconditions carry a value, those of transactions what they have read, up
  /// to `limits::kept_answer_bytes_max`: a session keeps two of the longest.
  static constexpr std::size_t reply_bytes_max = std::size_t{4} << 20;

  /// Opens a session named by the index of its entry, which no other entry has. O(log n), and the
  /// same for each session that ends by it.
  void open(session_id id, std::uint64_t log_time_ms, const std::string& owner = {});

  /// Executes `what.content` on `target`, unless
  ///
  /// - the session is unknown or has ended: `session_expired`;
  /// - it executed this sequence number before: the first answer again;
  /// - the client has acknowledged this sequence number or a higher one, or has so many answers
  ///   outstanding that this one was forgotten: `outcome_unknown`. Nobody waits for it any more,
  ///   unless the client breaks the bounds above.
  ///
  /// O(log n + size of the write), and O(log n) for each session that ends by it.
  write_result execute(session_write session_request, std::uint64_t log_time_ms, store& target,
                       const write_authorization& authorization = {});
  /// Likewise. A repeated answer that was too long to be kept is `answer_forgotten`.
  /// `erased_at_once` is that of `store::execute`.
  change_result execute(session_change session_request, std::uint64_t log_time_ms, store& target,
                        const write_authorization& authorization = {},
                        std::size_t erase_batch_size = 0);
  /// The change that was executed last was only begun, and this is its true answer. O(log n).
  void complete(session_id id, std::uint64_t sequence, const change_result& final_result);
  /// Likewise, for the entry at `index`. Nothing: its run may have seen writes that were refused,
  /// so it has done nothing and left no answer, and the call has to run again.
  std::optional<procedure_reply> execute(session_procedure call, log_index index,
                                         std::uint64_t log_time_ms, store& target,
                                         const write_authorization& authorization = {});

  /// Likewise, for what `change` does beside the store.
  change_result execute(const auth::session_change& session_request, std::uint64_t log_time_ms,
                        const std::function<change_result()>& change,
                        const write_authorization& authorization);
  /// Runs of procedures that came before that entry was applied don't count.
  void invalidate_procedure_runs(log_index index) noexcept {
    newest_kind_ = reply_kind::procedure;
    last_refused_procedure_ = index;
  }

  /// Whether it is open, and was opened by them. O(log n).
  bool belongs_to(session_id id, const std::string& owner) const;
  /// Whether a write under that number would be executed now. If not, it never will. O(log n).
  bool would_execute(session_id id, std::uint64_t sequence) const;
  /// The last entry of a procedure whose writes were refused, or that changed rights; 0: there was
  /// none.
  log_index last_refused_procedure() const noexcept {
    return last_refused_procedure_;
  }

  /// O(log n).
  bool is_open(session_id id) const {
    return open_.count(id) != 0;
  }

  /// The number of sessions. O(1).
  std::size_t size() const noexcept {
    return open_.size();
  }

  /// What they take in memory, about: an answer may be the only one that still has a value. O(1).
  std::uint64_t memory_bytes() const noexcept {
    return reply_bytes_ + open_.size() * session_bytes;
  }
  /// Places in two maps, and some answers without a value.
  static constexpr std::uint64_t session_bytes = 1'000;

  /// The highest stamp seen. O(1).
  std::uint64_t log_time_ms() const noexcept {
    return now_;
  }

  /// As that of the store. O(1).
  std::uint64_t state_hash() const;

  // -- snapshots: `base::encode(sessions)` and `base::decode<sessions>(bytes)` --------------------

  /// O(bytes).
  void save(base::encoder& out) const;

  /// Replaces all sessions. False: `in` says why, and nothing is changed. O(bytes).
  bool load(base::decoder& in);

  /// The sessions from all of `in`, or `malformed`.
  static result<sessions> load(std::string_view in);

  /// Procedures or rights have left something here that release 0.2.0 doesn't read.
  bool has_third_format() const noexcept {
    return newest_kind_ == reply_kind::procedure;
  }

private:
  /// What an answer answers. Snapshots have these numbers.
  enum class reply_kind : std::uint8_t { write_reply = 0, change_reply = 1, procedure = 2 };

  /// `current` of a write shares a long value with the store, and has a copy of a short one.
  struct cached_reply {
    errc outcome = errc::none;
    revision rev{};
    bool has_payload = false;
    shared_bytes payload; ///< Of a change or a procedure: its encoded result.
    reply_kind kind = reply_kind::write_reply;
    std::uint64_t hash = 0; ///< What it adds to `session::answers_sum`.
  };

  struct session {
    std::uint64_t last_active = 0;
    std::uint64_t low_water = 1;                   ///< Lower sequence numbers are done with.
    std::map<std::uint64_t, cached_reply> replies; ///< By sequence number.
    std::size_t reply_bytes = 0;                   ///< Of all `answer::current`.
    std::uint64_t reply_hash_sum = 0;              ///< Of all `answer::hash`, modulo 2^64.
    std::string owner; ///< The client that has opened it, once there are users; else empty.
  };
  using map = std::map<session_id, session>;

  static write_result to_write_result(const cached_reply& cached);
  static cached_reply to_cached_reply(const write_result& item);
  static cached_reply to_cached_reply(change_result change);
  static cached_reply to_cached_reply(const procedure_reply& item);
  static std::uint64_t hash_of(std::uint64_t sequence, const cached_reply& cached);
  static std::uint64_t hash_of(session_id id, const session& state);
  static void cache_reply(session& state, std::uint64_t sequence, cached_reply cached);
  static void evict_oldest_reply(session& state);
  static void acknowledge(session& state, std::uint64_t ack_below);
  static void enforce_cache_limits(session& state);

  /// What a write of any kind is known by.
  struct write_header {
    session_id session{};
    std::uint64_t sequence = 0;
    std::uint64_t ack_below = 0;
    const std::string* owner = nullptr; ///< As in `admission`.
    bool replaces_answer = false;
  };
  /// What is answered without doing anything: why, or the first answer. Neither: it was done now.
  struct dedup_result {
    errc refused = errc::none;
    const cached_reply* cached = nullptr;
  };
  template <class Do>
  dedup_result execute_once(const write_header& command, std::uint64_t log_time_ms, Do action);
  template <class Do>
  dedup_result execute_once_in_session(session& state, write_header command, Do action);
  template <class Do>
  change_result execute_change(const write_header& command, std::uint64_t log_time_ms, Do action);
  void advance_time(std::uint64_t log_time_ms);
  void close(map::iterator it);
  void add(session_id id, session&& content);

  static bool load_session(base::decoder& in, session& into, reply_kind newest);
  static bool load_reply(base::decoder& in, session& into, reply_kind newest);

  map open_;
  std::set<std::pair<std::uint64_t, session_id>> by_activity_; ///< Longest idle first.
  std::uint64_t now_ = 0;
  std::uint64_t hash_sum_ = 0;    ///< Of the hashes of all sessions, modulo 2^64.
  std::uint64_t reply_bytes_ = 0; ///< Of all `session::answer_bytes`.
  /// The newest kind of write that there ever was: older builds read snapshots until then.
  reply_kind newest_kind_ = reply_kind::write_reply;
  log_index last_refused_procedure_{};
};

} // namespace quorate::kv
