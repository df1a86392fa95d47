#include "runtime/durable/operator/work_finder.hpp"

#include "runtime/schema/stored_type.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

namespace {

/// A younger delivery is probably in progress.
constexpr std::uint64_t late_delivery_ms_min = 1'000;

} // namespace

void add_work(work_list& list, unfinished_work added, std::size_t limit) {
  ++list.count;
  const auto is_older = [](const unfinished_work& a, const unfinished_work& b) {
    return a.age_ms.value_or(UINT64_MAX) > b.age_ms.value_or(UINT64_MAX);
  };
  auto& oldest = list.oldest;
  oldest.insert(std::upper_bound(oldest.begin(), oldest.end(), added, is_older), std::move(added));
  oldest.resize(std::min(oldest.size(), limit));
}

void work_finder::add(const std::string& set, const set_keys& keys, folder kind,
                      const kv::record& record) {
  auto key = keys.entity_of(kind, record.key);
  if (!key)
    return;
  if (auto prefix = keys.key(kind, *key); prefix != entity_prefix_) {
    entity_prefix_ = std::move(prefix);
    asker_.reset();
    has_delivery_ = false;
  }
  unfinished_work work{set, std::move(*key)};
  if (kind == folder::open)
    return add_question(std::move(work), record);
  if (has_delivery_ || (kind == folder::inbox && is_parked(record.key)))
    return;
  if (kind == folder::inbox) {
    const auto message = read_delivery(record.value);
    return add_delivery(std::move(work), message, message.open().period_ms);
  }
  const auto stored = read_entity_record(record.value.view());
  if (!stored || stored->reminders.empty())
    return;
  const auto& all = stored->reminders;
  // An overdue expiry waits for a failing reminder, which is then the cause.
  const auto failing = std::find_if(all.begin(), all.end(),
                                    [](const delivery& x) { return x.is_failing(); });
  add_delivery(std::move(work),
               all.front().is_expiry() && failing != all.end() ? *failing : all.front(),
               all.front().due_ms);
}

std::optional<std::uint64_t> work_finder::age_of(std::uint64_t since_ms) const noexcept {
  return since_ms != 0 ? std::optional{wall_ms_ - std::min(wall_ms_, since_ms)} : std::nullopt;
}

/// An entity's `asker_record` precedes its questions.
void work_finder::add_question(unfinished_work work, const kv::record& record) {
  if (id_in(record.key).empty()) {
    asker_ = read_record<asker_record>(record.value.view()).value_or(asker_record{});
    return;
  }
  auto question = read_question(record.value.view());
  if (!question || !asker_ || !asker_->awaits(*question))
    return;
  work.message = split_tag(question->tag).type;
  work.age_ms = age_of(question->asked_ms());
  work.peer_name = std::move(question->receiver_set);
  work.peer_key = std::move(question->receiver);
  work.is_peer_job = question->is_job;
  work.note = question->has_dead_letter ? "Its reply is a dead letter."
              : question->name.empty()  ? ""
                                        : "Named " + question->name + '.';
  add_work(out_.questions, std::move(work), limit_);
}

void work_finder::add_delivery(unfinished_work work, const delivery& late, std::uint64_t since_ms) {
  work.age_ms = age_of(since_ms);
  if (work.age_ms && *work.age_ms < late_delivery_ms_min)
    return;
  has_delivery_ = true;
  auto opened = late.open();
  work.message = split_tag(opened.is_reply() ? opened.subject : opened.content.view()).type;
  work.peer_name = std::move(opened.sender_set);
  work.peer_key = std::move(opened.sender);
  work.is_peer_job = opened.kind == kv::envelope_kind::job_reply;
  work.trace_id = trace_id_of(parse_traceparent(opened.traceparent));
  work.note = late.reminder.empty() ? "" : "The reminder " + late.reminder + '.';
  if (late.attempts != 0)
    work.note += (work.note.empty() ? "Attempt " : " Attempt ") + std::to_string(late.attempts)
                 + " has failed: " + late.cause;
  add_work(out_.deliveries, std::move(work), limit_);
}

} // namespace quorate::durable
