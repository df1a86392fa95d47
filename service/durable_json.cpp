#include "service/durable_json.hpp"

#include <quorate/internal/durable.hpp>

namespace quorate::service {

namespace {

json work_list_json(const work_list& list) {
  json out{{"count", list.count}, {"oldest", json::array()}};
  for (const auto& work : list.oldest) {
    auto& row = out["oldest"].emplace_back();
    set_bytes_field(row, "name", work.name);
    set_bytes_field(row, "key", work.key);
    row["message"] = work.message;
    row["age_ms"] = work.age_ms ? json(*work.age_ms) : json(nullptr);
    set_bytes_field(row, "peer_name", work.peer_name);
    set_bytes_field(row, "peer_key", work.peer_key);
    row["is_peer_job"] = work.is_peer_job;
    row["note"] = work.note;
    row["trace_id"] = work.trace_id;
  }
  return out;
}

json recorded_call_json(const recorded_call& call) {
  json out{{"time_ms", call.time_ms},
           {"trigger", to_string(call.trigger)},
           {"message", call.message},
           {"caller", call.caller}};
  set_bytes_field(out, "sender_set", call.sender_set);
  set_bytes_field(out, "sender", call.sender);
  out.update(json{{"is_from_job", call.is_from_job},
                  {"received", error_or_null(call.received)},
                  {"failure", error_or_null(call.failure)},
                  {"is_dead_letter", call.is_dead_letter},
                  {"erases", call.erases},
                  {"outputs", json::array()},
                  {"omitted_outputs", call.omitted_outputs},
                  {"trace_id", call.trace_id},
                  {"message_json", call.message_json},
                  {"reply_json", call.reply_json}});
  for (const auto& each : call.outputs) {
    auto& output = out["outputs"].emplace_back(
      json{{"kind", to_string(each.kind)}, {"message", each.message}});
    set_bytes_field(output, "name", each.name);
    set_bytes_field(output, "key", each.key);
  }
  return out;
}

} // namespace

json oldest_work_json(const oldest_work& work) {
  return {{"questions", work_list_json(work.questions)},
          {"running_jobs", work_list_json(work.running_jobs)},
          {"deliveries", work_list_json(work.deliveries)},
          {"paused_sets", work.paused_sets},
          {"paused_queues", work.paused_queues},
          {"omissions", work.omissions}};
}

json history_json(const entity_history& history) {
  json out{{"owner", history.owner},
           {"start", to_string(history.start)},
           {"start_note", describe_start(history)},
           {"since_ms", history.since_ms},
           {"calls", json::array()}};
  for (const auto& call : history.calls)
    out["calls"].push_back(recorded_call_json(call));
  return out;
}

} // namespace quorate::service
