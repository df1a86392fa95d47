#include "tests/sim/worker_jobs.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/work/comparisons.hpp"
#include "runtime/work/shard_of.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sim {

namespace {

/// The process's other watches have lower ids.
constexpr std::uint64_t first_job_watch = std::uint64_t{1} << 40;

jobs::worker_options queue_options(const job_habits& how, const worker_jobs::host& of) {
  jobs::worker_options out;
  out.queue = queue_name;
  out.process = of.name;
  out.at_a_time = how.at_a_time;
  out.attempts_max = 1'000;
  out.first_pause_ms = 50;
  out.longest_pause_ms = 400;
  out.kept_ms = 2'000; // A run ends when all leases have.
  out.shards = of.shards;
  return out;
}

} // namespace

worker_jobs::worker_jobs(world& in, base::random draw, const job_habits& how, job_checks& checks,
                         host of)
  : world_(in),
    draw_(draw),
    how_(how),
    checks_(checks),
    host_(std::move(of)),
    queue_(queue_options(how_, host_), draw_.fork(1)),
    day_ms_(1'000'000 + draw_.below(500)) {
  // nop
}

// -- what it adds ---------------------------------------------------------------------------------

void worker_jobs::begin() {
  add_later();
}

void worker_jobs::add_later() {
  world_.time().after(ms(draw_.between(1, how_.pause_ms_max)), [this] {
    host_.arrive([this] {
      keep_schedule();
      if (!is_calm_)
        add_job();
      add_later();
    });
  });
}

void worker_jobs::add_job() {
  const auto name = checks_.next_name();
  jobs::job_record what{static_cast<std::int32_t>(draw_.below(3)), 0, 0,
                        job_checks::value_of(name)};
  if (draw_.chance(10))
    what.due_ms = day_ms_ + now_ms() + draw_.below(2'000);
  put_if_absent(keys_.waiting(work::shard_of(name, host_.shards), name), to_text(what));
}

/// There is one while there are faults, and none afterwards.
void worker_jobs::keep_schedule() {
  const auto key = keys_.timer(work::shard_of(schedule_name, host_.shards), schedule_name);
  const bool is_there = world_.log().store().now().count(key) != 0;
  if (!is_there && !is_calm_)
    put_if_absent(key, to_text(jobs::timer_record{day_ms_ + now_ms() + 500, "all every 1s", 0,
                                                  job_checks::value_of(schedule_name)}));
  if (is_there && is_calm_)
    host_.submit(
      {kv::change{kv::txn{{{{}, {kv::erase_step{kv::only(key), false}}, {}}}}}, work::never},
      [](const work::answer&) {});
}

void worker_jobs::put_if_absent(const std::string& key, const std::string& value) {
  const kv::txn_block block{{work::created(key, kv::relation::equal, {})},
                            {kv::put_step{key, value, {}, false, false, false}},
                            {}};
  host_.submit({kv::change{kv::txn{{block}}}, work::never}, [](const work::answer&) {});
}

// -- what it does ---------------------------------------------------------------------------------

bool worker_jobs::work_once(lease_id lease) {
  queue_.on_lease(lease, now_ms());
  auto todo = queue_.take_effects(now_ms(), day_ms_ + now_ms());
  for (auto& [id, what] : todo.requests)
    host_.submit(std::move(what), [this, id = id](work::answer said) {
      if (draw_.chance(how_.unknown_percent))
        said = make_error(errc::outcome_unknown);
      queue_.answered(id, std::move(said), now_ms());
    });
  for (const auto id : todo.ended)
    host_.watching.end(kv::watch_id{first_job_watch + id.value});
  for (auto& each : todo.begun) {
    each.id.value += first_job_watch;
    host_.watching.begin(std::move(each), false, now_ms());
  }
  for (const auto& each : todo.started)
    work_on(each);
  return !todo.requests.empty() || !todo.ended.empty() || !todo.begun.empty();
}

bool worker_jobs::on_news(kv::watch_id which, client_side::watch_news& what) {
  if (which.value < first_job_watch)
    return false;
  queue_.on_news(kv::watch_id{which.value - first_job_watch}, std::move(what));
  return true;
}

std::uint64_t worker_jobs::due_ms() const {
  const auto by_day = queue_.due_wall_ms();
  return std::min(queue_.due_ms(),
                  by_day == work::never ? by_day : by_day - std::min(by_day, day_ms_));
}

/// Its result is its token.
void worker_jobs::work_on(const jobs::queue_worker::started_job& what) {
  world_.lines().line(world_.now(), trace::nobody, "process", host_.name, " begins ", what.name,
                      " token ", what.token.value);
  checks_.begins(host_.name, what);
  const auto lasts_ms = draw_.below(draw_.chance(how_.long_percent) ? 4'000 : how_.work_ms_max + 1);
  const auto outcome = draw_.chance(how_.fail_percent)
                         ? result<std::string>{make_error(errc::invalid_argument)}
                         : std::to_string(what.token.value);
  world_.time().after(ms(lasts_ms), [this, id = what.id, outcome] {
    host_.arrive([this, id, outcome] { queue_.finished(id, outcome); });
  });
}

} // namespace quorate::sim
