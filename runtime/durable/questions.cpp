#include "runtime/durable/questions.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/durable/parked_questions.hpp"
#include "runtime/queues/transitions.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::size_t named_questions_max = 4'096;
constexpr std::size_t question_bytes_max = std::size_t{64} << 20;

std::string timeout_name(const std::string& id) {
  return std::string{timeout_reminder_prefix} + id;
}

delivery timeout_of(const std::string& id, const question_record& record, std::uint64_t delay_ms) {
  kv::envelope asked{kv::envelope_kind::question, {}, {}, {}, {}, record.tag};
  asked.question_id = id;
  asked.is_strict = true;
  const error reason{errc::deadline_exceeded,
                     "No reply within " + std::to_string(delay_ms) + " ms."};
  return reminder_after(
    timeout_name(id), record.timeout_ms - delay_ms, delay_ms,
    kv::write_envelope(reply_envelope(asked, record.receiver_set, record.receiver, reason)));
}

} // namespace

result<void> question_table::load(const std::string& prefix,
                                  const std::vector<kv::record>& records) {
  for (const auto& stored : records)
    if (stored.key == prefix) {
      const auto asker = read_record<asker_record>(stored.value.view());
      if (!asker)
        return asker.error();
      set_asker(*asker);
      last_number_ = asker->first_number;
    } else if (auto reply = read_deferred_reply(stored.value.view())) {
      replies_.load(kv::unescape_name(id_in(stored.key)).value_or(""), std::move(*reply));
    } else if (auto question = read_question(stored.value.view())) {
      replace(kv::unescape_name(id_in(stored.key)).value_or(""), std::move(*question));
    } else {
      return question.error();
    }
  return {};
}

/// A host of 0.5.0 drops the id of a plain question, but replies in the order of the questions.
question_table::record_map::const_iterator question_table::find(const kv::envelope& reply) const {
  if (!reply.question_id.empty())
    return records_.find(reply.question_id);
  auto oldest = records_.end();
  for (auto next = records_.begin(); next != records_.end(); ++next)
    if (const auto& x = next->second;
        !x.is_strict && !x.has_dead_letter && x.receiver == reply.sender
        && x.receiver_set == reply.sender_set && x.tag == reply.subject
        && (oldest == records_.end() || x.number < oldest->second.number))
      oldest = next;
  return oldest;
}

question_view question_table::view(const delivery& handled) const {
  question_view out{open_count_, names_};
  const auto reply = kv::read_envelope(handled.message.view()) ? handled.open() : kv::envelope{};
  if (!reply.is_reply())
    return out;
  out.is_timeout = handled.is_timeout();
  const auto found = find(reply);
  if (found == records_.end()) { // Release 0.5.0 has asked, or the record was deleted.
    out.is_late = reply.is_strict || reply.was_dead_lettered;
    return out;
  }
  out.id = found->first;
  out.answered = found->second;
  out.is_late = !is_open(found->second);
  out.open_count -= out.is_late ? 0 : 1;
  if (!out.is_late)
    out.deferred = replies_.find(found->second.reply_id);
  return out;
}

void question_table::list_cancellations(const question_view& before,
                                        handler_result& outcome) const {
  if (!outcome.cancels_questions)
    return;
  outcome.cancelled_questions.clear();
  for (const auto& [id, question] : records_)
    if (is_open(question) && id != before.id)
      outcome.cancelled_questions.push_back(id);
}

result<void> question_table::prepare(const question_view& before, std::uint64_t wall_ms,
                                     std::size_t timers_max, handler_result& outcome) const {
  const auto cancel_timeout = [&](const std::string& id) {
    if (const auto found = records_.find(id); found != records_.end()
                                              && found->second.timeout_ms != 0
                                              && !found->second.deferred_delay_ms)
      outcome.reminders.push_back(reminder_cancellation(timeout_name(id)));
  };
  cancel_timeout(before.id);
  for (const auto& id : outcome.cancelled_questions)
    cancel_timeout(id);
  std::size_t copied_bytes = 0;
  auto named_count = names_ != nullptr && !outcome.erases ? names_->size() : 0;
  auto timer_count = outcome.erases ? 0 : timer_count_;
  for (auto& each : outcome.questions) {
    each.record.number = wall_ms;
    if (each.record.name.size() > limits::name_bytes_max)
      return make_error(errc::invalid_argument, "A question's name is limited to 255 bytes.");
    if (!each.record.name.empty()
        && ++named_count > named_questions_max + outcome.cancelled_questions.size())
      return make_error(errc::too_many_keys, "An entity is limited to 4,096 named questions.");
    copied_bytes += each.record.message.size();
    if (copied_bytes > limits::durable_output_bytes_max)
      return make_error(errc::value_too_large,
                        "The questions of a handler call are limited to 4 MiB together.");
    if (bytes() > question_bytes_max)
      return make_error(errc::value_too_large,
                        "An entity's unanswered questions are limited to 64 MiB together.");
    if (each.record.timeout_ms == 0 || each.precedes_erasure)
      continue;
    const auto delay_ms = each.record.timeout_ms - std::min(each.record.timeout_ms, wall_ms);
    if (++timer_count > timers_max)
      each.record.deferred_delay_ms = delay_ms;
    else
      outcome.reminders.push_back(timeout_of(each.id, each.record, delay_ms));
  }
  return {};
}

void question_table::apply(const std::string& prefix, const question_view& before,
                           handler_result& outcome, change_set& changes) {
  if (!before.answered && !outcome.erases && outcome.questions.empty()
      && outcome.cancelled_questions.empty())
    return;
  const auto encode_asker = [this] { return asker_ ? write_record(*asker_) : std::string{}; };
  const auto previous = encode_asker();
  if (before.is_timeout)
    cancel(prefix, before.id, changes);
  else if (before.answered)
    write(prefix, before.id, std::nullopt, changes);
  for (const auto& id : outcome.cancelled_questions)
    cancel(prefix, id, changes);
  if (outcome.erases && !mutated(mutant::durable_reply_reaches_successor))
    set_asker(std::nullopt);
  for (auto& each : outcome.questions) {
    each.record.number = std::max(last_number_ + 1, each.record.number);
    if (!asker_ && !each.precedes_erasure)
      asker_ = asker_record{each.record.number};
    write(prefix, each.id, std::move(each.record), changes);
  }
  if (open_count_ == 0)
    asker_.reset();
  if (auto current = encode_asker(); current != previous)
    changes.writes.push_back({prefix, std::move(current)});
}

void question_table::on_dead_letter(const std::string& prefix, const question_view& before,
                                    change_set& changes) {
  if (auto question = before.answered; question && !before.is_timeout) {
    question->has_dead_letter = true;
    write(prefix, before.id, std::move(question), changes);
  }
}

std::optional<delivery> question_table::take_next_timeout(const std::string& prefix,
                                                          const reminder_table& reminders,
                                                          change_set& changes) {
  QUORATE_CHECK(has_deferred_timeouts(), "prefix", prefix);
  const auto comes_first = [time_ms = deferred_.begin()->first.first](const delivery& x) {
    return x.is_timeout() && x.attempts == 0 && x.due_ms <= time_ms;
  };
  if (std::ranges::any_of(reminders, comes_first))
    return std::nullopt;
  const auto id = deferred_.begin()->second;
  auto question = records_.at(id);
  auto out = timeout_of(id, question, std::exchange(question.deferred_delay_ms, {}).value());
  write(prefix, id, std::move(question), changes);
  return out;
}

void question_table::withdraw_orphans(const std::string& prefix, change_set& changes) {
  constexpr std::size_t bytes_target = std::size_t{1} << 20;
  for (std::size_t count = 0, bytes = 0;
       !orphans_.empty() && count < limits::durable_outputs_max && bytes < bytes_target; ++count) {
    const auto id = *orphans_.begin();
    close(prefix, id, records_.at(id), changes);
    bytes += changes.writes.back().value.size();
  }
}

void question_table::cancel(const std::string& prefix, const std::string& id, change_set& changes) {
  if (const auto found = records_.find(id); found != records_.end() && is_open(found->second))
    close(prefix, id, found->second, changes);
}

void question_table::close(const std::string& prefix, const std::string& id,
                           question_record question, change_set& changes) {
  question.is_closed = true;
  question.deferred_delay_ms.reset();
  if (question.is_job)
    changes.withdrawals.push_back(queues::withdraw_asked_job(
      queues::queue_keys{question.receiver_set}, question.receiver,
      queues::asked_key_beside(prefix, question.receiver_set, question.receiver)));
  else if (!question.inbox_id.empty())
    changes.withdrawals.push_back(withdraw_if_parked(question));
  write(prefix, id, std::move(question), changes);
}

// -- records and their counts ---------------------------------------------------------------------

void question_table::write(const std::string& prefix, const std::string& id,
                           std::optional<question_record> next, change_set& changes) {
  changes.writes.push_back(
    {prefix + kv::escape_name(id), next ? write_question(*next) : std::string{}});
  replace(id, std::move(next));
}

void question_table::replace(const std::string& id, std::optional<question_record> next) {
  if (const auto previous = records_.find(id); previous != records_.end()) {
    count(*previous, false);
    records_.erase(previous);
  }
  if (next) {
    last_number_ = std::max(last_number_, next->number);
    count(*records_.emplace(id, std::move(*next)).first, true);
  }
}

void question_table::set_asker(std::optional<asker_record> next) {
  asker_ = next;
  names_.reset();
  orphans_.clear();
  deferred_.clear();
  replies_.forget_questions();
  timer_count_ = open_count_ = bytes_ = 0;
  for (const auto& entry : records_)
    count(entry, true);
}

void question_table::count(const record_map::value_type& entry, bool is_added) {
  const auto& [id, question] = entry;
  const auto size = sizeof(entry) + id.size() + question.name.size() + question.receiver.size()
                    + question.layout.size() + question.message.size();
  bytes_ = is_added ? bytes_ + size : bytes_ - size;
  if (!is_open(question)) {
    if (is_added && !question.is_job && !question.is_closed && !question.has_dead_letter)
      orphans_.insert(id);
    else
      orphans_.erase(id);
    return;
  }
  open_count_ = is_added ? open_count_ + 1 : open_count_ - 1;
  if (!question.reply_id.empty())
    replies_.count_question(question.reply_id, is_added);
  if (question.deferred_delay_ms && is_added)
    deferred_.emplace(std::pair{question.timeout_ms, question.number}, id);
  else if (question.deferred_delay_ms)
    deferred_.erase({question.timeout_ms, question.number});
  else if (question.timeout_ms != 0)
    timer_count_ = is_added ? timer_count_ + 1 : timer_count_ - 1;
  if (question.name.empty())
    return;
  if (names_ == nullptr)
    names_ = std::make_shared<question_names>();
  if (is_added)
    (*names_)[question.name] = id;
  else
    names_->erase(question.name);
}

} // namespace quorate::durable
