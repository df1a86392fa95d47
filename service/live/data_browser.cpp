#include "service/live/data_browser.hpp"

#include "runtime/base/text/base64.hpp"
#include "runtime/base/text/utf8.hpp"
#include "service/durable_json.hpp"
#include "service/json_api/field_reader.hpp"
#include "service/json_api/responses.hpp"
#include "service/live/data_viewer.hpp"

#include <quorate/durable/inspection.hpp>
#include <quorate/queue.hpp>

#include <algorithm>
#include <charconv>
#include <chrono>
#include <map>
#include <optional>
#include <utility>

namespace quorate::service {

namespace {

/// Each route has two threads, so that a slow listing delays no change, and a history that waits
/// for a host delays no listing.
constexpr platform::pool_settings data_thread_limits{.name = "q.console",
                                                     .threads_max = 6,
                                                     .lane_threads_max = 2,
                                                     .waiting_max = 96,
                                                     .lane_waiting_max = 32,
                                                     .kept_threads = 0};
constexpr std::size_t data_page_rows_max = 50;
/// A listing shortens each value to this size, unless it is of a single entity or job.
constexpr std::size_t listed_value_bytes_max = 4'096;
/// After this time, a search or a bulk change takes no further step, and returns what it has.
constexpr std::chrono::seconds data_request_time_budget{2};

class data_budget {
public:
  bool is_spent() const {
    return std::chrono::steady_clock::now() >= deadline_;
  }

private:
  std::chrono::steady_clock::time_point deadline_ = std::chrono::steady_clock::now()
                                                    + data_request_time_budget;
};

// -- listing --------------------------------------------------------------------------------------

std::optional<job_state> job_state_named(std::string_view name) {
  for (const auto state :
       {job_state::waiting, job_state::running, job_state::done, job_state::failed})
    if (name == job_state_name(state))
      return state;
  return std::nullopt;
}

/// Returns UTF-8 as it is, and other bytes in base64.
std::string shown_value(std::string_view bytes, bool is_complete) {
  auto text = base::is_utf8(bytes) ? text_of(bytes) : "base64:" + base::to_base64(bytes);
  if (is_complete || text.size() <= listed_value_bytes_max)
    return text;
  return text_of(base::truncate_utf8(text, listed_value_bytes_max)) + "…";
}

json row_of(const durable_item& item, bool is_complete) {
  json out;
  set_bytes_field(out, "key", item.key);
  set_bytes_field(out, "reminder", item.reminder);
  set_bytes_field(out, "id", item.id);
  out["type"] = item.type.empty() ? "" : item.type + '/' + std::to_string(item.version);
  out["value"] = shown_value(item.api_json.empty() ? item.bytes : item.api_json, is_complete);
  out["note"] = item.table.empty() ? item.note : item.table + ' ' + item.row_key;
  out["time_ms"] = item.time_ms;
  out["attempts"] = item.attempts;
  out["error"] = item.cause;
  out["stamp"] = std::to_string(item.stamp);
  out["is_answered"] = item.is_answered;
  out["since_ms"] = item.since_ms;
  out["trace_id"] = item.trace_id;
  if (!item.receiver_set.empty()) {
    set_bytes_field(out, "receiver_set", item.receiver_set);
    set_bytes_field(out, "receiver", item.receiver);
    out["awaits_job"] = item.awaits_job;
  }
  return out;
}

void set_asker(json& row, const asking_entity& asker) {
  set_bytes_field(row, "asker_set", asker.set);
  set_bytes_field(row, "asker", asker.key);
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
  out["stamp"] = text_of(job_state_name(job.state)) + ':' + std::to_string(job.modified.value);
  out["is_answered"] = job.is_answered;
  out["trace_id"] = job.trace_id;
  return out;
}

template <class Item>
json page_of(const std::vector<Item>& items, const std::string& next, bool is_complete) {
  json out{{"rows", json::array()}, {"next", base::to_base64(next)}};
  for (const auto& each : items)
    out["rows"].push_back(row_of(each, is_complete));
  return out;
}

struct data_query {
  std::string name;
  std::string key;
  std::optional<std::string> prefix;
  std::string cursor;
  bool with_asker = false;
};

/// Adds the job that each question awaits. The viewer may lack the permission for its queue.
void add_awaited_jobs(const client& store, const viewer_rights& rights,
                      const std::vector<durable_item>& questions, json& rows) {
  if (std::ranges::none_of(questions, &durable_item::awaits_job))
    return;
  const data_budget budget;
  const auto queues = list_queues(store).value_or(std::vector<queue_info>{});
  for (std::size_t i = 0; i < questions.size(); ++i) {
    if (!questions[i].awaits_job)
      continue;
    if (budget.is_spent()) {
      rows[i]["job_error"] = "The job wasn't read, because the store responds slowly.";
      continue;
    }
    const auto info = std::ranges::find(queues, questions[i].receiver_set, &queue_info::name);
    rows[i]["is_queue_paused"] = info != queues.end() && info->paused;
    rows[i]["is_queue_read_only"] = !rights.may_change_queue(questions[i].receiver_set);
    const auto job = queue{store, questions[i].receiver_set}.find(questions[i].receiver);
    if (!job)
      rows[i]["job_error"] = "The job can't be read: " + to_string(job.error());
    else
      rows[i]["job"] = *job ? row_of(**job, false) : json(nullptr);
  }
}

/// Continues a search until the page is full, so that sparse matches don't yield empty pages.
result<durable_page> search_data_items(const client& store, durable_item_kind kind,
                                       const data_query& query) {
  const data_budget budget;
  durable_page out{{}, query.cursor};
  std::size_t bytes = 0;
  do {
    auto page = search_durable_items(store, query.name, kind, *query.prefix, out.next,
                                     data_page_rows_max - out.items.size());
    if (!page)
      return page;
    for (auto& item : page->items) {
      bytes += item.bytes.size();
      out.items.push_back(std::move(item));
    }
    out.next = std::move(page->next);
  } while (!out.next.empty() && out.items.size() < data_page_rows_max
           && bytes < data_page_rows_max * listed_value_bytes_max && !budget.is_spent());
  return out;
}

result<json> list_data_items(const data_viewer& viewer, durable_item_kind kind,
                             const data_query& query) {
  const auto& store = viewer.store();
  const auto& reader = viewer.item_reader(query.name);
  const auto page = query.prefix ? search_data_items(reader, kind, query)
                                 : list_durable_items(reader, query.name, kind, query.key,
                                                      query.cursor, data_page_rows_max);
  if (!page)
    return page.error();
  if (const auto known = page->items.empty() ? viewer.check_set(query.name) : result<void>{};
      !known)
    return known.error();
  auto out = page_of(page->items, page->next, !query.key.empty());
  const auto rights = viewer.read_rights();
  out["is_read_only"] = !rights.may_change_set(query.name);
  add_awaited_jobs(store, rights, page->items, out["rows"]);
  return out;
}

result<json> list_data_jobs(const data_viewer& viewer, std::string_view kind,
                            const data_query& query) {
  const auto state = job_state_named(kind);
  if (!state && query.key.empty())
    return make_error(errc::invalid_argument, "The field 'kind' names no list.");
  queue jobs{viewer.store(), query.name};
  result<job_page> page = job_page{};
  if (query.key.empty())
    page = query.prefix ? jobs.list(*state, query.cursor, data_page_rows_max, *query.prefix)
                        : jobs.list(*state, query.cursor, data_page_rows_max);
  else if (auto job = jobs.find(query.key); !job)
    return job.error();
  else if (*job)
    page->jobs.push_back(std::move(**job));
  if (!page)
    return page.error();
  auto out = page_of(page->jobs, page->next, !query.key.empty());
  out["is_read_only"] = !viewer.read_rights().may_change_queue(query.name);
  if (const auto queues = list_queues(viewer.store())) {
    const auto info = std::ranges::find(*queues, query.name, &queue_info::name);
    out["is_queue_unknown"] = info == queues->end() && page->jobs.empty();
    out["is_queue_paused"] = info != queues->end() && info->paused;
  }
  for (std::size_t i = 0; i < page->jobs.size(); ++i)
    if (const auto& job = page->jobs[i];
        !job.answered_set.empty() && viewer.check_read(job.answered_set))
      set_asker(out["rows"][i], {job.answered_set, job.answered_key});
  std::vector<std::string> names;
  for (std::size_t i = 0; query.with_asker && i < page->jobs.size(); ++i)
    names.push_back(page->jobs[i].name);
  const auto askers = viewer.find_askers(query.name, names);
  for (std::size_t i = 0; i < askers.size(); ++i)
    if (askers[i])
      set_asker(out["rows"][i], *askers[i]);
  return out;
}

/// An empty `set` stands for all sets and queues that the viewer may read.
result<json> list_oldest_work(const data_viewer& viewer, const std::string& set) {
  if (const auto known = set.empty() ? result<void>{} : viewer.check_set(set); !known)
    return known.error();
  const auto sets = set.empty() ? viewer.list_sets() : data_viewer::set_names{{set}};
  const auto hides_queues = !sets         ? sets.error()
                            : set.empty() ? viewer.hides_queues()
                                          : result<bool>{false};
  oldest_work_options options;
  options.includes_jobs = set.empty();
  options.scan_time = data_request_time_budget / 2;
  auto work = hides_queues ? find_oldest_work(viewer.store(), sets->readable, options)
                           : hides_queues.error();
  if (!work)
    return work.error();
  for (auto& job : work->running_jobs.oldest)
    if (job.peer_name.empty())
      if (auto asker = viewer.find_askers(job.name, {job.key}).front()) {
        job.peer_name = std::move(asker->set);
        job.peer_key = std::move(asker->key);
      }
  auto out = oldest_work_json(*work);
  out["hides_sets"] = sets->hides_sets;
  out["hides_queues"] = *hides_queues;
  return out;
}

result<json> list_data(const data_viewer& viewer, field_reader& fields) {
  const std::map<std::string, durable_item_kind> item_kinds{
    {"states", durable_item_kind::state},       {"reminders", durable_item_kind::reminder},
    {"messages", durable_item_kind::message},   {"dead", durable_item_kind::dead_letter},
    {"questions", durable_item_kind::question}, {"rows", durable_item_kind::row}};
  const auto kind = fields.read_text("kind");
  const data_query query{
    kind == "oldest" ? fields.read_name("name", "") : fields.read_name("name"),
    fields.read_name("key", ""),
    fields.has("prefix") ? std::optional{fields.read_name("prefix")} : std::nullopt,
    base::from_base64(fields.read_text("cursor", "")), fields.read_bool("with_asker")};
  if (query.prefix && !query.key.empty())
    fields.fail("prefix", "can't be combined with 'key'");
  if (const auto valid = fields.finish(); !valid)
    return valid.error();
  if (const auto found = item_kinds.find(kind); found != item_kinds.end())
    return list_data_items(viewer, found->second, query);
  if (kind == "oldest")
    return list_oldest_work(viewer, query.name);
  if (kind != "history")
    return list_data_jobs(viewer, kind, query);
  const auto history = viewer.read_history(query.name, query.key);
  return history ? result<json>{history_json(*history)} : history.error();
}

json list_data_names(const data_viewer& viewer) {
  json out{{"sets", json::array()}, {"queues", json::array()}, {"errors", json::array()}};
  const auto rights = viewer.read_rights();
  out["may_open_dashboard"] = rights.is_unrestricted();
  const auto sets = viewer.describe_sets();
  const auto queues = list_queues(viewer.store());
  if (!sets)
    out["errors"].push_back("The sets can't be listed: " + to_string(sets.error()));
  if (!queues)
    out["errors"].push_back("The queues can't be listed: " + to_string(queues.error()));
  for (const auto& set : sets.value_or(std::vector<durable_set_info>{})) {
    auto& row = out["sets"].emplace_back(
      json{{"counts",
            {set.has_database ? json{} : json(set.entities),
             set.has_database ? json{} : json(set.with_reminders), set.messages, set.dead_letters}},
           {"paused", set.paused},
           {"is_read_only", !rights.may_change_set(set.name)},
           {"has_database", set.has_database}});
    set_bytes_field(row, "name", set.name);
    for (const auto& each : set.troubled_entities) {
      auto& trouble = row["troubles"].emplace_back(json{{"check", text_of(to_string(each.check))},
                                                        {"process", each.process},
                                                        {"message", each.message}});
      set_bytes_field(trouble, "key", each.key);
    }
  }
  for (const auto& each : queues.value_or(std::vector<queue_info>{})) {
    auto& row = out["queues"].emplace_back(json{
      {"counts", {each.ready + each.delayed + each.running, each.running, nullptr, each.failed}},
      {"paused", each.paused},
      {"is_read_only", !rights.may_change_queue(each.name)}});
    set_bytes_field(row, "name", each.name);
  }
  return out;
}

// -- changing -------------------------------------------------------------------------------------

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
  if (action == "pause_queue")
    return count_of(queue{store, name}.pause());
  if (action == "resume_queue")
    return count_of(queue{store, name}.resume());
  if (action == "pause_set")
    return count_of(pause_durable_set(store, name));
  if (action == "resume_set")
    return count_of(resume_durable_set(store, name));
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
  if (action == "retry_dead_letter" || action == "discard_dead_letter")
    return make_error(errc::invalid_argument, "The field 'stamp' is missing.");
  return make_error(errc::invalid_argument, "The field 'action' names no action.");
}

/// A row's field `stamp`: a number, which for a job follows its state and a colon.
struct row_stamp {
  std::optional<job_state> state;
  std::uint64_t number = 0;
};

/// A change of a row, which applies only if the row is still as it was listed.
struct row_change {
  dashboard_change change;
  row_stamp stamp;
};

row_change read_row_change(dashboard_change change, field_reader& fields) {
  change.key = fields.read_name("key");
  change.item = fields.read_name("item", "");
  const auto text = fields.read_text("stamp");
  const auto colon = text.find(':');
  const bool is_job = change.action == "retry_job" || change.action == "cancel_job";
  row_stamp stamp{job_state_named(std::string_view{text}.substr(0, colon))};
  const char* const end = text.data() + text.size();
  const auto parsed = std::from_chars(
    text.data() + (stamp.state && colon != text.npos ? colon + 1 : 0), end, stamp.number);
  if (parsed.ec != std::errc{} || parsed.ptr != end || is_job != stamp.state.has_value())
    fields.fail("stamp", "must be the stamp of a listed row that this action applies to");
  return {std::move(change), stamp};
}

/// Returns false if the row is stale.
result<bool> apply_row_change(const client& store, const row_change& row) {
  const auto& [user, action, name, key, id] = row.change;
  const revision modified{row.stamp.number};
  if (action == "retry_job")
    return queue{store, name}.retry(key, modified);
  if (action == "cancel_job")
    return queue{store, name}.cancel(key, *row.stamp.state, modified);
  durable_item item{key};
  item.reminder = item.id = id;
  item.stamp = row.stamp.number;
  if (action == "retry_dead_letter")
    return retry_dead_letter(store, name, item);
  if (action == "discard_dead_letter")
    return remove_durable_item(store, name, durable_item_kind::dead_letter, item);
  if (action == "cancel_reminder")
    return remove_durable_item(store, name, durable_item_kind::reminder, item);
  if (action == "discard_message")
    return remove_durable_item(store, name, durable_item_kind::message, item);
  return make_error(errc::invalid_argument, "The field 'action' names no action on a single row.");
}

error stale_row_error() {
  return make_error(errc::precondition_failed,
                    "The item has changed or was removed since it was listed, so nothing was "
                    "changed. Check its current state, and try again.");
}

/// Applies and audits the change. Returns false if the row is stale.
result<bool> change_row(const client& store, const row_change& row, service_log* log) {
  auto changed = apply_row_change(store, row);
  if (log != nullptr)
    log->dashboard_changed(row.change,
                           changed && !*changed ? stale_row_error() : count_of(changed));
  return changed;
}

/// Changes the rows in their order, and skips the stale ones. Stops at an error, or when the time
/// is up; `remaining` then counts the last rows, which the caller may send again.
result<json> change_rows(const client& store, const std::vector<row_change>& rows,
                         service_log* log) {
  const data_budget budget;
  std::size_t count = 0;
  std::size_t skipped = 0;
  json failure;
  for (const auto& row : rows) {
    const auto changed = change_row(store, row, log);
    if (!changed && count + skipped == 0)
      return changed.error();
    if (!changed) {
      failure = error_object(changed.error());
      break;
    }
    ++(*changed ? count : skipped);
    if (budget.is_spent())
      break;
  }
  return json{{"count", count},
              {"skipped", skipped},
              {"remaining", rows.size() - count - skipped},
              {"error", std::move(failure)}};
}

result<json> change_data(const client& store, const std::string& user, field_reader& fields,
                         service_log* log) {
  dashboard_change change{user, fields.read_text("action"), fields.read_name("name"), {}, {}};
  if (fields.has("rows")) {
    std::vector<row_change> rows;
    fields.read_objects("rows", data_page_rows_max,
                        [&](field_reader& row) { rows.push_back(read_row_change(change, row)); });
    const auto valid = fields.finish();
    return valid ? change_rows(store, rows, log) : valid.error();
  }
  if (fields.has("stamp")) {
    const auto row = read_row_change(std::move(change), fields);
    const auto valid = fields.finish();
    const auto changed = valid ? change_row(store, row, log) : valid.error();
    if (!changed)
      return changed.error();
    return *changed ? result<json>{json{{"count", 1}}} : stale_row_error();
  }
  if (change.action.rfind("pause_", 0) != 0 && change.action.rfind("resume_", 0) != 0) {
    change.key = fields.read_name("key");
    change.item = fields.read_name("item", "");
  }
  if (const auto valid = fields.finish(); !valid)
    return valid.error();
  const auto count = apply_change(store, change);
  if (log != nullptr)
    log->dashboard_changed(change, count);
  return count ? result<json>{json{{"count", *count}}} : count.error();
}

} // namespace

data_browser::data_browser(const client& store, serving_state* serving, service_log* log)
  : router_({"console", repetition::is_safe, origin_rule::same_origin, serving, log}, store,
            data_thread_limits) {
  for (const std::string_view path : paths) {
    auto route = json_route::at(std::string{path});
    route.runs = json_route::execution::blocking;
    route.handle = [store, serving, log, path](const json_call_ptr& call) {
      if (serving != nullptr && serving->lacks_quorum()) // Each request would wait for its timeout.
        return call->respond(unavailable_response(make_error(
          errc::no_leader, "There is no leader, because a quorum of members doesn't respond.")));
      const data_viewer viewer{store, call->user};
      field_reader fields{call->request().body};
      const auto body = path == "/data/names" ? result<json>{list_data_names(viewer)}
                        : path == "/data/list"
                          ? list_data(viewer, fields)
                          : change_data(viewer.store(), call->user.user, fields, log);
      if (!body && body.error().code == errc::key_absent)
        return call->respond(protocol_error_response(404, body.error().message));
      call->respond_with(body ? result<std::string>{written(*body)} : body.error());
    };
    router_.add(std::move(route));
  }
}

} // namespace quorate::service
