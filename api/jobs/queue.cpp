#include "quorate/queue.hpp"

#include "api/answers.hpp"
#include "api/jobs/queue_workers.hpp"
#include "api/jobs/zones.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/jobs/keys.hpp"
#include "runtime/jobs/schedule_rule.hpp"
#include "runtime/work/shard_of.hpp"

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate {

namespace {

constexpr std::uint64_t jobs_in_page = 1'000;
/// Before the rule of a schedule that makes up for all turns.
constexpr std::string_view all_turns = "all ";

std::uint64_t now_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
    std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

std::uint32_t shard_of(std::string_view name) {
  return work::shard_of(name, jobs::shards_of_queue);
}

result<void> check_job(const std::string& queue, const std::string& name,
                       const std::string& value) {
  if (queue.empty() || queue.size() > limits::name_bytes_max)
    return make_error(errc::invalid_argument, "A queue name must have 1 to 255 bytes.");
  if (name.empty() || name.size() > limits::name_bytes_max)
    return make_error(errc::invalid_argument, "A job name must have 1 to 255 bytes.");
  if (value.size() > limits::job_bytes_max)
    return make_error(errc::value_too_large, "A job's value is limited to 1 MiB.");
  return {};
}

txn adding(const jobs::queue_keys& keys, const std::string& name, const jobs::job_record& what) {
  const auto waiting = keys.waiting(shard_of(name), name);
  txn out;
  out.when = {is_absent(waiting), is_absent(keys.done(name)), is_absent(keys.failed(name))};
  out.then = {put_request{waiting, to_text(what)}};
  return out;
}

key_range range_of(const kv::key_range& x) {
  return {x.from, x.to};
}

void describe(job_info& to, std::string_view text) {
  auto what = jobs::read_job(text);
  if (!what)
    return;
  to.priority = what->priority;
  to.attempts = what->attempts;
  to.due_ms = what->due_ms;
  to.value = std::move(what->value);
}

job_info info_of(job_state which, const key_value& x) {
  job_info out;
  out.name = jobs::queue_keys::name_in(x.key).value_or("");
  out.state = which;
  if (which == job_state::waiting) {
    describe(out, x.value);
  } else if (which == job_state::running) {
    out.process = x.value;
  } else if (which == job_state::done) {
    out.value = x.value;
  } else {
    const auto line = x.value.find('\n');
    out.why = x.value.substr(0, line);
    if (line != std::string::npos)
      describe(out, std::string_view{x.value}.substr(line + 1));
  }
  return out;
}

} // namespace

queue::queue(client in, std::string name) : client_(std::move(in)), name_(std::move(name)) {
  // nop
}

// -- jobs -------------------------------------------------------------------------------------------

void queue::add(const std::string& name, std::string value, job_options how,
                client::callback<bool> done) {
  const auto finish = [done = std::move(done)](const result<bool>& x) {
    if (done)
      done(x);
  };
  if (auto valid = check_job(name_, name, value); !valid)
    return finish(valid.error());
  jobs::job_record what;
  what.priority = how.priority;
  if (how.delay.count() > 0)
    what.due_ms = now_ms() + static_cast<std::uint64_t>(countable(how.delay).count());
  what.value = std::move(value);
  client_.run(adding(jobs::queue_keys{name_}, name, what), [finish](const result<txn_result>& x) {
    finish(x ? result<bool>{x->succeeded} : x.error());
  });
}

std::future<result<bool>> queue::async_add(std::string name, std::string value, job_options how) {
  return api::call_async<bool>(
    [&](auto done) { add(std::move(name), std::move(value), how, std::move(done)); });
}

result<bool> queue::add(std::string name, std::string value, job_options how) {
  if (auto may = api::may_wait(); !may)
    return may.error();
  return async_add(std::move(name), std::move(value), how).get();
}

/// With the claim of whoever does it, who is told by that.
result<bool> queue::cancel(const std::string& name) {
  if (auto valid = check_job(name_, name, {}); !valid)
    return valid.error();
  const jobs::queue_keys keys{name_};
  txn out;
  out.then = {erase_request{only(keys.waiting(shard_of(name), name))},
              erase_request{only(keys.claim(shard_of(name), name))},
              erase_request{only(keys.failed(name))}};
  const auto done = client_.run(std::move(out));
  if (!done)
    return done.error();
  return std::any_of(done->steps.begin(), done->steps.end(),
                     [](const txn_step_result& x) { return std::get<erase_result>(x).count > 0; });
}

result<bool> queue::retry(const std::string& name) {
  if (auto valid = check_job(name_, name, {}); !valid)
    return valid.error();
  const jobs::queue_keys keys{name_};
  const auto failed = keys.failed(name);
  const auto found = client_.get(failed);
  if (!found)
    return found.error();
  if (!*found)
    return false;
  const auto info = info_of(job_state::failed, {failed, (*found)->value});
  txn out;
  out.when = {is_unchanged(failed, (*found)->revision)};
  out.then = {erase_request{only(failed)},
              put_request{keys.waiting(shard_of(name), name),
                          to_text(jobs::job_record{info.priority, 0, 0, info.value})}};
  const auto done = client_.run(std::move(out));
  return done ? result<bool>{done->succeeded} : done.error();
}

result<job_page> queue::list(job_state which, const std::string& from) {
  const jobs::queue_keys keys{name_};
  auto where = range_of(which == job_state::waiting   ? keys.all()
                        : which == job_state::running ? keys.claims()
                        : which == job_state::done    ? keys.all_done()
                                                      : keys.all_failed());
  where.from = std::max(where.from, from);
  range_options how;
  how.limit = jobs_in_page;
  const auto found = client_.range(where, how);
  if (!found)
    return found.error();
  job_page out;
  for (const auto& each : found->entries)
    if (!jobs::queue_keys::is_timer(each.key))
      out.jobs.push_back(info_of(which, each));
  if (found->more && !found->entries.empty())
    out.next = found->entries.back().key + '\0';
  return out;
}

// -- schedules --------------------------------------------------------------------------------------

result<void> queue::schedule(const std::string& name, const std::string& rule, std::string value,
                             schedule_options how) {
  if (auto valid = check_job(name_, name, value); !valid)
    return valid;
  const auto parsed = jobs::schedule_rule::parse(rule, api::find_zone);
  if (!parsed)
    return parsed.error();
  jobs::timer_record what;
  what.due_ms = parsed->next_after(now_ms()).value_or(0);
  what.rule = std::string{how.all_missed ? all_turns : ""}
              + jobs::schedule_rule::portable_text(rule);
  what.priority = how.priority;
  what.value = std::move(value);
  const auto done = client_.put(jobs::queue_keys{name_}.timer(shard_of(name), name), to_text(what));
  return done ? result<void>{} : done.error();
}

result<bool> queue::unschedule(const std::string& name) {
  const auto done = client_.erase(
    erase_request{only(jobs::queue_keys{name_}.timer(shard_of(name), name))});
  return done ? result<bool>{done->count > 0} : done.error();
}

result<std::vector<schedule_info>> queue::schedules() {
  const auto found = client_.range(range_of(jobs::queue_keys{name_}.all()));
  if (!found)
    return found.error();
  std::vector<schedule_info> out;
  for (const auto& each : found->entries) {
    auto what = jobs::queue_keys::is_timer(each.key) ? jobs::read_timer(each.value) : std::nullopt;
    if (!what)
      continue;
    const bool all_missed = what->rule.compare(0, all_turns.size(), all_turns) == 0;
    out.push_back({jobs::queue_keys::name_in(each.key).value_or(""),
                   what->rule.substr(all_missed ? all_turns.size() : 0), std::move(what->value),
                   what->due_ms, what->priority, all_missed});
  }
  std::sort(out.begin(), out.end(),
            [](const schedule_info& a, const schedule_info& b) { return a.name < b.name; });
  return out;
}

// -- workers ----------------------------------------------------------------------------------------

result<queue_workers> queue::work(std::size_t at_a_time,
                                  std::function<result<std::string>(const job&)> work,
                                  const work_options& how) {
  if (auto valid = check_job(name_, "-", {}); !valid)
    return valid.error();
  if (at_a_time == 0 || at_a_time > limits::jobs_at_a_time_max || !work || how.attempts_max == 0)
    return make_error(errc::invalid_argument,
                      "queue::work needs a handler, a concurrency of 1 to 10,000, and at least one "
                      "attempt.");
  if (auto may = api::may_wait(); !may)
    return may.error();
  const auto of = client::state::of(client_);
  jobs::worker_options options;
  options.queue = name_;
  options.process = of->work().how().name;
  options.at_a_time = at_a_time;
  options.attempts_max = how.attempts_max;
  options.first_pause_ms = static_cast<std::uint64_t>(countable(how.first_pause).count());
  options.longest_pause_ms = static_cast<std::uint64_t>(countable(how.longest_pause).count());
  options.zones = api::find_zone;
  auto made = std::make_shared<queue_workers::state>(of, std::move(options), std::move(work));
  auto answer = api::call_async<void>([&](auto done) { made->join(std::move(done)); });
  const bool in_time = answer.wait_for(of->work().how().deadline) == std::future_status::ready;
  const auto joined = in_time ? answer.get() : make_error(errc::deadline_exceeded);
  if (joined)
    return queue_workers{std::move(made)};
  made->end();
  return joined.error();
}

} // namespace quorate
