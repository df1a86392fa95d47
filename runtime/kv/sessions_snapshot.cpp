// The snapshot format of sessions. Loading validates all invariants, because an invalid session
// would make this replica diverge.
#include "runtime/base/codec.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/sessions.hpp"

#include <string>

namespace quorate::kv {

namespace {

/// The range of supported snapshot formats, one per `reply_kind`. Format 2 adds each reply's kind.
/// Format 3 adds each session's owner, and the log index at which procedure runs were last
/// invalidated.
constexpr std::uint16_t first_sessions_format = 1;
constexpr std::uint16_t last_sessions_format = 3;

} // namespace

void sessions::save(base::encoder& out) const {
  out.value(
    static_cast<std::uint16_t>(first_sessions_format + static_cast<int>(highest_reply_kind_used_)));
  out.value(log_time_ms_);
  if (highest_reply_kind_used_ == reply_kind::procedure)
    out.value(mutated(mutant::refused_procedure_not_in_snapshot) ? log_index{}
                                                                 : last_invalidation_index_);
  out.value(static_cast<std::uint64_t>(open_sessions_.size()));
  for (auto& [id, content] : open_sessions_) {
    out.value(id);
    if (highest_reply_kind_used_ == reply_kind::procedure)
      out.value(content.owner);
    out.value(content.last_active_ms);
    out.value(mutated(mutant::low_water_not_in_snapshot) ? std::uint64_t{1}
                                                         : content.lowest_accepted_sequence);
    out.value(static_cast<std::uint64_t>(content.replies.size()));
    for (auto& [sequence, cached] : content.replies) {
      out.value(sequence);
      out.value(cached.outcome);
      out.value(cached.rev);
      out.value(cached.has_payload);
      out.value(cached.payload);
      if (highest_reply_kind_used_ != reply_kind::write_reply)
        out.value(static_cast<std::uint8_t>(cached.kind));
    }
  }
}

bool sessions::load(base::decoder& in) {
  sessions loaded;
  std::uint16_t format = 0;
  std::uint64_t count = 0;
  if (!in.value(format))
    return false;
  if (format < first_sessions_format || format > last_sessions_format)
    return in.fail("sessions of the unknown format " + std::to_string(format));
  loaded.highest_reply_kind_used_ = static_cast<reply_kind>(format - first_sessions_format);
  if (!in.value(loaded.log_time_ms_)
      || (loaded.highest_reply_kind_used_ == reply_kind::procedure
          && !in.value(loaded.last_invalidation_index_))
      || !in.value(count))
    return false;
  if (count > limits::sessions_max)
    return in.fail("there are more sessions than allowed");
  for (std::uint64_t i = 0; i < count; ++i) {
    session_id id;
    session content;
    if (!in.value(id) || !load_session(in, content, loaded.highest_reply_kind_used_))
      return false;
    if (!id || (!loaded.open_sessions_.empty() && loaded.open_sessions_.rbegin()->first >= id))
      return in.fail("the sessions don't ascend");
    if (content.last_active_ms > loaded.log_time_ms_
        || loaded.log_time_ms_ - content.last_active_ms >= limits::session_idle_ms_max)
      return in.fail("a session was last active in the future or too long ago");
    loaded.add(id, std::move(content));
  }
  *this = std::move(loaded);
  return true;
}

bool sessions::load_session(base::decoder& in, session& into, reply_kind newest) {
  std::uint64_t count = 0;
  if (newest == reply_kind::procedure && !in.value(into.owner))
    return false;
  if (!in.value(into.last_active_ms) || !in.value(into.lowest_accepted_sequence)
      || !in.value(count))
    return false;
  if (into.lowest_accepted_sequence == 0)
    return in.fail("sequence numbers begin with 1");
  if (count > limits::session_replies_max)
    return in.fail("a session has more answers than allowed");
  for (std::uint64_t i = 0; i < count; ++i)
    if (!load_reply(in, into, newest))
      return false;
  return true;
}

bool sessions::load_reply(base::decoder& in, session& into, reply_kind newest) {
  std::uint64_t sequence = 0;
  std::uint8_t kind = 0;
  cached_reply cached;
  if (!in.value(sequence) || !in.value(cached.outcome) || !in.value(cached.rev)
      || !in.value(cached.has_payload) || !in.value(cached.payload)
      || (newest != reply_kind::write_reply && !in.value(kind)))
    return false;
  cached.kind = static_cast<reply_kind>(kind);
  if (cached.kind > newest)
    return in.fail("an answer is of a kind that its format doesn't have");
  bool ascends = into.replies.empty() || sequence > into.replies.rbegin()->first;
  if (sequence < into.lowest_accepted_sequence || !ascends)
    return in.fail("the answers don't ascend from the low-water mark");
  if (!cached.has_payload && !cached.payload.empty())
    return in.fail("an answer has a value that it says it hasn't");
  if (cached.kind == reply_kind::change_reply
      && !base::decode<change_result>(cached.payload.view()))
    return in.fail("the answer to a change can't be read");
  if (cached.kind == reply_kind::procedure && !base::decode<procedure_reply>(cached.payload.view()))
    return in.fail("the answer of a procedure can't be read");
  cache_reply(into, sequence, std::move(cached));
  if (into.reply_bytes > reply_cache_bytes_max)
    return in.fail("a session has larger answers than allowed");
  return true;
}

result<sessions> sessions::load(std::string_view in) {
  return base::decode<sessions>(in);
}

} // namespace quorate::kv
