// The names and sentences of quorate/durable/history.hpp.
#include "quorate/durable/history.hpp"
#include "quorate/internal/durable.hpp"

namespace quorate {

namespace {

std::string describe_call_error(const error& reason) {
  return std::string{to_string(reason.code)} + (reason.message.empty() ? "" : ' ' + reason.message);
}

std::string describe_call_output(const call_output& output) {
  constexpr const char* verbs[]{"sends ",        "asks ",          "adds the job ",
                                "asks the job ", "sets reminder ", "cancels reminder "};
  const bool is_message = !output.message.empty();
  return verbs[static_cast<std::size_t>(output.kind)] + output.name
         + (is_message            ? "/"
            : output.name.empty() ? ""
                                  : " ")
         + output.key + (is_message ? ' ' + output.message : "");
}

} // namespace

std::string_view to_string(call_trigger trigger) noexcept {
  constexpr std::string_view names[]{"request", "message", "reply", "reminder"};
  return names[static_cast<std::size_t>(trigger)];
}

std::string_view to_string(call_output_kind kind) noexcept {
  constexpr std::string_view names[]{"message",   "question", "job",
                                     "asked_job", "reminder", "cancelled_reminder"};
  return names[static_cast<std::size_t>(kind)];
}

std::string_view to_string(history_start start) noexcept {
  constexpr std::string_view names[]{"disabled", "acquired", "displaced", "removed", "limited"};
  return names[static_cast<std::size_t>(start)];
}

std::string to_string(const recorded_call& call) {
  auto out = std::string{to_string(call.trigger)} + ' ' + call.message;
  if (!call.caller.empty())
    out += " by " + call.caller;
  if (call.trigger == call_trigger::reminder)
    out += " named " + call.sender;
  else if (!call.sender.empty())
    out += " from " + call.sender_set + (call.is_from_job ? ' ' : '/') + call.sender;
  if (call.received.code != errc::none)
    out += ": " + describe_call_error(call.received);
  if (!call.message_json.empty())
    out += ' ' + call.message_json;
  out += " -> " + (call.failure.code == errc::none ? "ok" : describe_call_error(call.failure));
  if (!call.reply_json.empty())
    out += ' ' + call.reply_json;
  if (call.is_dead_letter)
    out += "; dead-lettered";
  if (call.erases)
    out += "; erases the entity";
  for (const auto& each : call.outputs)
    out += "; " + describe_call_output(each);
  if (call.omitted_outputs != 0)
    out += "; " + std::to_string(call.omitted_outputs) + " more outputs";
  return out;
}

std::string describe_start(const entity_history& history) {
  switch (history.start) {
  case history_start::disabled:
    return "The entity's owner " + history.owner
           + " keeps no history. Start the service with --call-history 32MiB, or set "
             "durable_options::history.";
  case history_start::acquired:
    return "The history begins when " + history.owner + " acquired the entity's shard.";
  case history_start::displaced:
    return "Newer calls at " + history.owner + " have displaced any earlier calls.";
  case history_start::removed:
    return "Earlier calls were dropped, because an operator has, or may have, removed the entity.";
  case history_start::limited:
    break;
  }
  return "Earlier calls are omitted.";
}

} // namespace quorate
