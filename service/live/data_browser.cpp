#include "service/live/data_browser.hpp"

#include "platform/base64.hpp"
#include "service/json.hpp"
#include "service/json_api/field_reader.hpp"

#include <quorate/durable/database.hpp>
#include <quorate/durable/inspection.hpp>
#include <quorate/queue.hpp>

#include <map>
#include <utility>

namespace quorate::service {

namespace {

/// Each route has one thread, so that a slow listing delays no change.
constexpr platform::task_pool::limits data_thread_limits{3, 1, 96, 32};
constexpr std::size_t data_page_rows_max = 50;
/// A listing shortens each value to this size, unless it is of a single entity or job.
constexpr std::size_t listed_value_bytes_max = 4'096;

/// Returns UTF-8 as it is, and other bytes in base64.
std::string shown_value(std::string_view bytes, bool is_complete) {
  const auto text = fits_json_string(bytes) ? text_of(bytes)
                                            : "base64:" + platform::to_base64(bytes);
  return is_complete || text.size() <= listed_value_bytes_max
           ? text
           : text.substr(0, listed_value_bytes_max) + "…";
}

json row_of(const durable_item& item, bool is_complete) {
  json out;
  set_bytes_field(out, "key", item.key);
  set_bytes_field(out, "reminder", item.reminder);
  set_bytes_field(out, "id", item.id);
  out["type"] = item.type.empty() ? "" : item.type + '/' + std::to_string(item.version);
  out["value"] = shown_value(item.api_json.empty() ? item.bytes : item.api_json, is_complete);
  out["note"] = item.note;
  out["time_ms"] = item.time_ms;
  out["attempts"] = item.attempts;
  out["error"] = item.cause;
  return out;
}

json row_of(const job_info& job, bool is_complete) {
  json out;
  set_bytes_field(out, "key", job.name);
  out["state"] = job_state_name(job.state);
  out["value"] = shown_value(job.value, is_complete);
  out["note"] = job.is_refused          ? "The worker has refused the job."
                : job.is_answered       ? "Its asker was told that the job has failed."
                : job.is_result_dropped ? "The result was dropped."
                : job.process.empty()   ? ""
                                        : "runs on " + job.process;
  out["time_ms"] = job.state == job_state::failed ? job.failed_ms : job.due_ms;
  out["attempts"] = job.attempts;
  out["error"] = job.cause;
  return out;
}

template <class Item>
json page_of(const std::vector<Item>& items, const std::string& next, bool is_complete) {
  json out{{"rows", json::array()}, {"next", platform::to_base64(next)}};
  for (const auto& each : items)
    out["rows"].push_back(row_of(each, is_complete));
  return out;
}

result<json> list_data(const client& store, field_reader& fields) {
  const std::map<std::string, durable_item_kind> item_kinds{
    {"states", durable_item_kind::state},
    {"reminders", durable_item_kind::reminder},
    {"messages", durable_item_kind::message},
    {"dead", durable_item_kind::dead_letter}};
  const auto kind = fields.read_text("kind");
  const auto name = fields.read_name("name");
  const auto key = fields.read_name("key", "");
  const auto cursor = platform::from_base64(fields.read_text("cursor", ""));
  if (const auto valid = fields.finish(); !valid)
    return valid.error();
  if (const auto found = item_kinds.find(kind); found != item_kinds.end()) {
    const auto page = list_durable_items(store, name, found->second, key, cursor,
                                         data_page_rows_max);
    if (!page)
      return page.error();
    auto out = page_of(page->items, page->next, !key.empty());
    out["omits_evicted"] = found->second == durable_item_kind::state
                           && has_durable_database(store, name).value_or(false);
    return out;
  }
  if (!key.empty()) {
    const auto job = queue{store, name}.find(key);
    if (!job)
      return job.error();
    return page_of(*job ? std::vector{**job} : std::vector<job_info>{}, {}, true);
  }
  for (const auto state :
       {job_state::waiting, job_state::running, job_state::done, job_state::failed})
    if (kind == job_state_name(state)) {
      const auto page = queue{store, name}.list(state, cursor, data_page_rows_max);
      return page ? result<json>{page_of(page->jobs, page->next, false)} : page.error();
    }
  return make_error(errc::invalid_argument, "The field 'kind' names no list.");
}

/// A viewer who may read only some sets can't list them, but can still enter a name.
json list_data_names(const client& store) {
  json out{{"sets", json::array()}, {"queues", json::array()}, {"errors", json::array()}};
  const auto sets = list_durable_sets(store);
  const auto queues = list_queues(store);
  if (!sets)
    out["errors"].push_back("The sets can't be listed: " + to_string(sets.error()));
  if (!queues)
    out["errors"].push_back("The queues can't be listed: " + to_string(queues.error()));
  for (const auto& set : sets.value_or(std::vector<durable_set_info>{})) {
    auto& row = out["sets"].emplace_back(
      json{{"counts", {set.entities, set.with_reminders, set.messages, set.dead_letters}},
           {"paused", set.paused},
           {"has_database", set.has_database}});
    set_bytes_field(row, "name", set.name);
  }
  for (const auto& each : queues.value_or(std::vector<queue_info>{})) {
    auto& row = out["queues"].emplace_back(json{
      {"counts", {each.ready + each.delayed + each.running, each.running, nullptr, each.failed}},
      {"paused", each.paused}});
    set_bytes_field(row, "name", each.name);
  }
  return out;
}

result<std::uint64_t> count_of(const result<bool>& changed) {
  return changed ? result<std::uint64_t>{*changed ? 1U : 0U} : changed.error();
}

result<std::uint64_t> count_of(const result<void>& removed) {
  return count_of(removed || removed.error().code == errc::key_absent
                    ? result<bool>{removed.has_value()}
                    : removed.error());
}

/// Returns the number of changed items.
result<std::uint64_t> apply_change(const client& store, const dashboard_change& change) {
  const auto& [user, action, name, key, item] = change;
  if (key.empty()) // The functions below would take that for all entities.
    return make_error(errc::invalid_argument, "The field 'key' must not be empty.");
  if (action == "retry_job")
    return count_of(queue{store, name}.retry(key));
  if (action == "cancel_job")
    return count_of(queue{store, name}.cancel(key));
  if (action == "retry_dead_letters")
    return retry_dead_letters(store, name, key);
  if (action == "discard_dead_letters")
    return discard_dead_letters(store, name, key);
  if (action == "cancel_reminder")
    return count_of(remove_durable_reminder(store, name, key, item));
  if (action == "discard_message")
    return count_of(remove_durable_message(store, name, key, item));
  return make_error(errc::invalid_argument, "The field 'action' names no action.");
}

result<json> change_data(const client& store, const std::string& user, field_reader& fields,
                         service_log* log) {
  const dashboard_change change{user, fields.read_text("action"), fields.read_name("name"),
                                fields.read_name("key"), fields.read_name("item", "")};
  if (const auto valid = fields.finish(); !valid)
    return valid.error();
  const auto count = apply_change(store, change);
  if (log != nullptr)
    log->dashboard_changed(change, count);
  return count ? result<json>{json{{"count", *count}}} : count.error();
}

} // namespace

data_browser::data_browser(const client& store, serving_state* serving, service_log* log)
  : router_({"console", repetition::is_safe, true, serving, log}, store, data_thread_limits) {
  for (const std::string_view path : paths) {
    auto route = json_route::at(std::string{path});
    route.runs = json_route::execution::blocking;
    route.handle = [store, log, path](const json_call_ptr& call) {
      const auto as_viewer = store.on_behalf_of(call->user);
      field_reader fields{call->request().body};
      const auto body = path == "/data/names" ? result<json>{list_data_names(as_viewer)}
                        : path == "/data/list"
                          ? list_data(as_viewer, fields)
                          : change_data(as_viewer, call->user.user, fields, log);
      call->respond_with(body ? result<std::string>{written(*body)} : body.error());
    };
    router_.add(std::move(route));
  }
}

} // namespace quorate::service
