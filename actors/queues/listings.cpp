// Lists jobs and queues.
#include "quorate/queue.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/queues/listed_jobs.hpp"
#include "runtime/queues/outcome_marks.hpp"
#include "runtime/queues/records.hpp"
#include "runtime/queues/transitions.hpp"

#include <algorithm>
#include <utility>

namespace quorate {

namespace {

constexpr std::size_t jobs_per_page_max = 1'000;
/// A listing reads no further range once it has this many bytes of values.
constexpr std::size_t job_page_bytes_target = std::size_t{1} << 20;

job_info parse_job_info(job_state state, std::string name, const key_value& entry) {
  const auto& text = entry.value;
  job_info out;
  out.modified = entry.modified;
  out.name = std::move(name);
  out.state = state;
  if (state == job_state::running) {
    out.process = text;
  } else if (state == job_state::done) {
    out.is_result_dropped = text == queues::dropped_form_of(text);
    out.is_refused = queues::has_mark(text, queues::refusal_mark);
    if (out.is_refused) {
      out.cause = queues::without_mark(text, queues::refusal_mark);
      out.why = out.cause.substr(0, out.cause.find('\n'));
    } else if (!out.is_result_dropped) {
      out.value = text;
    }
  } else {
    const auto stored = state == job_state::failed
                          ? queues::parse_failed_job_record(text)
                          : queues::failed_job_record{
                            {}, queues::parse_job_record(text).value_or(queues::job_record{})};
    out.why = out.cause = stored.error_summary;
    out.priority = stored.job.priority;
    out.attempts = stored.job.failed_attempts;
    out.due_ms = stored.job.due_ms;
    out.value = stored.job.value;
    out.is_answered = stored.job.is_answered;
  }
  return out;
}

std::optional<asking_entity> parse_asker(std::string_view path) {
  const auto slash = path.find('/');
  auto set = kv::unescape_name(path.substr(0, slash));
  auto key = kv::unescape_name(path.substr(slash + 1));
  return set && key ? std::optional{asking_entity{std::move(*set), std::move(*key)}} : std::nullopt;
}

/// Fills in the failure details of a job whose key has the create revision `created`. Older details
/// belong to an earlier job of that name, and are ignored.
void add_failure_details(job_info& info, revision created, const std::optional<key_value>& stored) {
  if (!stored || stored->modified < created)
    return;
  const auto details = queues::parse_job_details(stored->value);
  info.cause = details.failure_cause;
  info.failed_ms = details.last_failure_ms;
  info.crashes = details.crashes;
  info.trace_id = trace_id_of(details.traceparent);
  if (auto asker = parse_asker(details.asker)) {
    info.answered_set = std::move(asker->set);
    info.answered_key = std::move(asker->key);
  }
  if (info.why.empty())
    info.why = info.cause.substr(0, info.cause.find('\n'));
}

/// Reads the key that `key_of` returns for the name of each job.
template <class KeyOf>
auto read_key_of_each(client& store, const std::vector<job_info>& listed, KeyOf key_of) {
  std::vector<std::string> keys;
  keys.reserve(listed.size());
  for (const auto& each : listed)
    keys.push_back(key_of(each.name));
  return api::read_keys(store, keys);
}

/// Reads the failure details of the jobs in `listed`. `created[i]` is the create revision of job i.
result<void> load_failure_details(client& store, const queues::queue_keys& keys,
                                  std::vector<job_info>& listed,
                                  const std::vector<revision>& created) {
  const auto found = read_key_of_each(store, listed,
                                      [&](const auto& name) { return keys.details_key(name); });
  if (!found)
    return found.error();
  for (std::size_t i = 0; i < found->size(); ++i)
    add_failure_details(listed[i], created[i], (*found)[i]);
  return {};
}

void mark_running(job_info& job, const key_value& claim) {
  job.state = job_state::running;
  job.process = claim.value;
  job.modified = claim.modified;
}

result<void> load_job_claims(client& store, const queues::queue_keys& keys,
                             std::vector<job_info>& listed) {
  const auto found = read_key_of_each(store, listed,
                                      [&](const auto& name) { return keys.claim_key(name); });
  if (!found)
    return found.error();
  for (std::size_t i = 0; i < found->size(); ++i)
    if ((*found)[i])
      mark_running(listed[i], *(*found)[i]);
  return {};
}

/// Reads one page from the ascending `spans`.
result<range_result> read_job_keys(client& store, const std::vector<kv::key_range>& spans,
                                   const std::string& cursor, std::size_t limit) {
  range_result out;
  std::size_t bytes = 0;
  for (const auto& span : spans) {
    if (span.to <= cursor)
      continue;
    out.more = out.more || out.entries.size() >= limit || bytes >= job_page_bytes_target;
    if (out.more)
      break;
    range_options options;
    options.limit = limit - out.entries.size();
    auto found = store.range({std::max(span.from, cursor), span.to}, options);
    if (!found)
      return found.error();
    out.more = found->more;
    for (auto& entry : found->entries) {
      bytes += entry.value.size();
      out.entries.push_back(std::move(entry));
    }
  }
  return out;
}

result<job_page> read_job_page(client& store, const queues::queue_keys& keys, job_state state,
                               const std::vector<kv::key_range>& spans, const std::string& cursor,
                               std::size_t limit) {
  const auto found = read_job_keys(store, spans, cursor,
                                   std::clamp<std::size_t>(limit, 1, jobs_per_page_max));
  if (!found)
    return found.error();
  job_page out;
  std::vector<revision> created;
  for (const auto& entry : found->entries) {
    auto key = queues::parse_key(entry.key);
    const bool is_schedule = key && key->kind == queues::key_kind::schedule;
    if (found->more) // If this is a schedule, the next page skips the shard's other schedules.
      out.next = is_schedule ? prefix(entry.key.substr(0, entry.key.rfind('/') + 1)).to
                             : entry.key + '\0';
    if (!key || is_schedule)
      continue;
    out.jobs.push_back(parse_job_info(state, std::move(key->name), entry));
    created.push_back(entry.created);
  }
  if (state == job_state::waiting || state == job_state::failed)
    if (auto added = load_failure_details(store, keys, out.jobs, created); !added)
      return added.error();
  return out;
}

} // namespace

result<std::optional<job_info>> queue::find(const std::string& name) {
  if (auto valid = api::check_job_name(name_, name); !valid)
    return valid.error();
  const queues::queue_keys keys{name_};
  const auto found = api::read_keys(client_, {keys.waiting_key(name), keys.failed_key(name),
                                              keys.done_key(name), keys.claim_key(name),
                                              keys.details_key(name)});
  if (!found)
    return found.error();
  const auto& waiting = found->at(0);
  const auto& job = waiting ? waiting : found->at(1);
  const auto& done = found->at(2);
  const auto& claim = found->at(3);
  if (!job)
    return done ? std::optional{parse_job_info(job_state::done, name, *done)} : std::nullopt;
  auto out = parse_job_info(waiting ? job_state::waiting : job_state::failed, name, *job);
  add_failure_details(out, job->created, found->at(4));
  if (waiting && claim)
    mark_running(out, *claim);
  return std::optional{std::move(out)};
}

result<std::vector<std::optional<asking_entity>>> queue::find_askers(
  const std::vector<std::string>& names) {
  std::vector<std::optional<asking_entity>> out(names.size());
  range_options first_key;
  first_key.limit = 1;
  first_key.keys_only = true;
  for (auto sets = prefix(std::string{kv::entity_keys}); !names.empty();) {
    const auto next = client_.range(sets, first_key);
    if (!next)
      return next.error();
    if (next->entries.empty())
      break;
    const auto path = next->entries.front().key.substr(kv::entity_keys.size());
    const auto set = path.substr(0, path.find('/'));
    const auto set_prefix = std::string{kv::entity_keys}.append(set).append("/");
    sets.from = prefix(set_prefix).to;
    std::vector<std::string> asked_keys;
    asked_keys.reserve(names.size());
    for (const auto& name : names)
      asked_keys.push_back(queues::asked_key(set_prefix, name_, name));
    const auto found = api::read_keys(client_, asked_keys);
    if (!found)
      return found.error();
    for (std::size_t i = 0; i < out.size(); ++i)
      if ((*found)[i])
        out[i] = parse_asker(queues::asker_path(asked_keys[i], (*found)[i]->value));
  }
  return out;
}

result<job_page> queue::list(job_state state, const std::string& cursor) {
  return list(state, cursor, jobs_per_page_max);
}

result<job_page> queue::list(job_state state, const std::string& cursor, std::size_t limit) {
  const queues::queue_keys keys{name_};
  return read_job_page(client_, keys, state, {api::key_range_of(state, keys)}, cursor, limit);
}

result<job_page> queue::list(job_state state, const std::string& cursor, std::size_t limit,
                             const std::string& name_prefix) {
  const queues::queue_keys keys{name_};
  const auto kind = state == job_state::waiting   ? queues::key_kind::waiting
                    : state == job_state::running ? queues::key_kind::claim
                    : state == job_state::done    ? queues::key_kind::done
                                                  : queues::key_kind::failed;
  auto page = name_prefix.empty()
                ? list(state, cursor, limit)
                : read_job_page(client_, keys, state,
                                queues::name_prefix_ranges(keys, kind, name_prefix), cursor, limit);
  if (page && state == job_state::waiting)
    if (auto loaded = load_job_claims(client_, keys, page->jobs); !loaded)
      return loaded.error();
  return page;
}

result<std::vector<queue_info>> list_queues(const client& cluster) {
  std::vector<queue_info> out;
  kv::queue_list_request request;
  do {
    auto page = api::request_and_wait<kv::queue_list_reply>(cluster, kv::store_request{request});
    if (!page)
      return page.error();
    for (auto& each : page->queues)
      out.push_back({std::move(each.name), each.ready_jobs, each.delayed_jobs, each.running_jobs,
                     each.failed_jobs, each.schedule_count, each.worker_count,
                     std::chrono::milliseconds{each.oldest_ready_ms}, each.is_paused,
                     std::move(each.schedule_problem)});
    request.start_name = std::move(page->next_start_name);
  } while (!request.start_name.empty());
  return out;
}

} // namespace quorate
