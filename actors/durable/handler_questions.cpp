// The part of `durable_context` that records and cancels questions, and defers replies to them.
#include "actors/durable/handler_context.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/base/text/hex.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/queues/transitions.hpp"

#include <algorithm>

namespace quorate {

namespace {

/// With `not_ready`, this text tells `reply_later` from `wait`.
constexpr std::string_view reply_later_text = "The handler replies later.";

} // namespace

error durable_context::reply_later() {
  return {errc::not_ready, std::string{reply_later_text}};
}

bool durable_context::accept_deferral(const error& returned) const {
  call_.defers_reply = returned.code == errc::not_ready && returned.message == reply_later_text;
  return call_.defers_reply;
}

bool durable_context::send_deferred(const detail::type_description& type,
                                    result<std::string> outcome) {
  const auto& awaited = call_.input.questions.deferred;
  if (awaited == nullptr || awaited->tag != type.tag || call_.output.deferred_outcome)
    return false;
  call_.handlers.take_deferred_outcome(call_, std::move(outcome));
  return true;
}

/// Turns the last message or job into a question.
void durable_context::add_question(std::string_view queue_name, const std::string& job_name,
                                   const detail::type_description& type,
                                   const result<std::string>& message,
                                   const question_options& options) {
  // Operators see a small message, even if no handler does.
  constexpr std::size_t shown_bytes_max = 1'024;
  auto& output = call_.output;
  if (output.failure.code != errc::none)
    return;
  durable::outgoing_question question{
    job_name, {std::string{queue_name}, job_name, type.tag, !job_name.empty()}};
  question.is_from_hook = call_.is_in_hook;
  auto& record = question.record;
  record.name = options.name_;
  if (options.timeout_)
    record.timeout_ms = call_.input.wall_ms + api::clamp_job_duration_ms(*options.timeout_);
  const bool needs_message = call_.handlers.find_reply_handler(
                               type.tag, detail::reply_handler_kind::with_question)
                             || call_.handlers.find_reply_handler(type.tag,
                                                                  detail::reply_handler_kind::late);
  if (needs_message || message->size() <= shown_bytes_max) {
    auto asked = call_.handlers.schemas().describe(call_.handlers.set(), type, *message);
    record.layout = std::move(asked.layout);
    record.message = std::move(asked.bytes);
  }
  if (record.is_job) {
    const durable::set_keys keys{call_.handlers.set()};
    const auto inbox = keys.key(durable::folder::inbox, key(), {})
                         .substr(keys.prefix(durable::folder::inbox).size());
    queues::add_asker(output.jobs.back(), queues::asked_key(keys.prefix(), queue_name, job_name),
                      {kv::envelope_kind::job_reply,
                       record.receiver_set,
                       job_name,
                       {},
                       inbox,
                       type.tag,
                       0,
                       0,
                       job_name,
                       record.is_strict,
                       false,
                       output.traceparent});
    call_.asked_outputs.emplace(job_name, output.jobs.size() - 1);
  } else {
    const auto [host, call_number] = call_.input.unique_id;
    auto& sent = output.messages.back();
    question.id = base::fixed_hex(host, 16) + '-' + std::to_string(call_number) + '-'
                  + std::to_string(output.messages.size());
    sent.question_id = question.id;
    record.receiver_set = sent.set;
    record.receiver = sent.key;
    call_.asked_outputs.emplace(question.id, output.messages.size() - 1);
  }
  cancel_question(record.name);
  output.questions.push_back(std::move(question));
}

bool durable_context::cancel_question(const std::string& name) {
  auto& output = call_.output;
  const auto fresh = std::find_if(
    output.questions.begin(), output.questions.end(), [&name](const auto& x) {
      return !name.empty() && x.record.name == name && !x.precedes_erasure;
    });
  if (fresh != output.questions.end()) {
    call_.cancel_output(*fresh);
    output.questions.erase(fresh);
    return true;
  }
  const auto& earlier = call_.input.questions;
  if (output.erases || output.cancels_questions || earlier.names == nullptr
      || earlier.names->count(name) == 0)
    return false;
  const auto& id = earlier.names->at(name);
  auto& cancelled = output.cancelled_questions;
  if (id == earlier.id || std::find(cancelled.begin(), cancelled.end(), id) != cancelled.end())
    return false;
  cancelled.push_back(id);
  return true;
}

void durable_context::cancel_questions() {
  auto& output = call_.output;
  while (!output.questions.empty() && !output.questions.back().precedes_erasure) {
    call_.cancel_output(output.questions.back());
    output.questions.pop_back();
  }
  output.cancels_questions |= !output.erases;
}

/// Ids contain the positions of outputs, so only `drop_cancelled_outputs` removes them.
void durable_context::call::cancel_output(const durable::outgoing_question& question) {
  const auto position = asked_outputs.at(question.id);
  if (question.record.is_job)
    output.jobs[position] = {};
  else
    output.messages[position] = {};
}

void durable_context::call::drop_cancelled_outputs() {
  output.jobs.erase(std::remove_if(output.jobs.begin(), output.jobs.end(),
                                   [](const auto& x) { return x.then.empty(); }),
                    output.jobs.end());
  output.messages.erase(std::remove_if(output.messages.begin(), output.messages.end(),
                                       [](const auto& x) { return x.message.empty(); }),
                        output.messages.end());
}

std::size_t durable_context::open_questions() const noexcept {
  const auto& output = call_.output;
  const auto fresh = std::count_if(output.questions.begin(), output.questions.end(),
                                   [](const auto& x) { return !x.precedes_erasure; });
  return static_cast<std::size_t>(fresh)
         + (output.erases || output.cancels_questions
              ? 0
              : call_.input.questions.open_count - output.cancelled_questions.size());
}

std::string durable_context::question_name() const {
  const auto& answered = call_.input.questions.answered;
  return answered ? answered->name : std::string{};
}

} // namespace quorate
