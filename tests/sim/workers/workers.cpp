#include "tests/sim/workers/workers.hpp"

#include "runtime/base/limits.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::sim {

namespace {

/// A process that is lost with its shards again and again gets none for ever longer. So often it
/// may be lost that it has its part back within seconds.
constexpr std::size_t losses_max = 2;

/// While processes live that don't stand still. Callbacks that failed rest for ten seconds.
constexpr micros holder_at_most = seconds(20);
/// Whoever has given a shard back by itself gets it again after a minute.
constexpr micros fair_parts_at_most = seconds(75);

calling_habits draw_calling_habits(base::random& draw, std::uint64_t ttl_ms) {
  calling_habits out;
  out.pause_ms_max = draw.between(20, 400);
  out.deadline_ms_max = draw.between(200, 5'000);
  out.handler_ms_max = draw.between(1, 40);
  out.long_ms_max = 2 * ttl_ms;
  if (draw.chance(50))
    out.long_percent = draw.between(1, 5);
  if (draw.chance(30))
    out.asks_percent = draw.between(1, 20);
  if (draw.chance(30))
    out.lets_next_percent = draw.between(1, 50);
  return out;
}

/// Half of the seeds have entities. Limits are often small enough for four keys to reach them.
void draw_handlers(base::random draw, worker_options& options) {
  const auto percent = [&draw](std::uint64_t most) {
    return draw.chance(60) ? draw.between(1, most) : 0;
  };
  auto& calls = options.calls;
  options.shards.hash = draw.chance(50) ? shard_hash::mixed : shard_hash::fnv1a;
  calls.silent_percent = percent(3);
  calls.burst_max = draw.between(1, 6);
  if (draw.chance(20))
    calls.mailbox_max = draw.between(1, 4);
  if (draw.chance(50))
    return;
  options.call_ms_max = 1; // A set of entities has no `on_begin` and `on_end` of its own.
  auto& entities = calls.entities.emplace();
  entities.table.actors_max = draw.between(1, 5);
  entities.table.idle_timeout_ms = draw.between(1, draw.chance(50) ? 300 : 20'000);
  entities.table.drain_timeout_ms = draw.between(0, 1'000);
  entities.table.passivation_timeout_ms = options.shards.callback_timeout_ms;
  entities.handler_ms_max = std::min<std::uint64_t>(calls.handler_ms_max, 15);
  entities.quit_percent = percent(60);
  entities.slow_percent = percent(8);
  entities.silent_percent = percent(20);
  entities.throw_percent = percent(40);
}

job_habits draw_job_habits(base::random draw, bool large_values) {
  job_habits out;
  if (draw.chance(35) && !large_values)
    return out;
  out.concurrency = draw.chance(10) ? limits::job_concurrency_max : draw.between(1, 4);
  out.pause_ms_max = draw.between(200, 1'000);
  out.work_ms_max = draw.between(0, 400);
  out.long_percent = draw.chance(50) ? draw.between(1, 15) : 0;
  out.fail_percent = draw.chance(50) ? draw.between(1, 25) : 0;
  out.unknown_percent = draw.chance(50) ? draw.between(1, 10) : 0;
  out.refused_percent = draw.chance(30) ? draw.between(1, 15) : 0;
  out.timeout_ms = draw.chance(30) ? draw.between(500, 3'000) : 0;
  out.crashes_max = draw.chance(30) ? static_cast<std::uint32_t>(draw.between(1, 2)) : 1'000;
  out.burst = out.concurrency > 4 ? limits::txn_steps_max + 2 : 0;
  out.has_longest_names = draw.chance(20);
  out.has_large_values = large_values;
  return out;
}

worker_options draw_habits(base::random& draw, bool large_values) {
  worker_options out;
  out.process.ttl_ms = draw.between(1'000, 3'000);
  out.shards.name = queues::shards_of(queue_name);
  out.shards.count = static_cast<std::uint32_t>(draw.between(1, 12));
  out.shards.callback_timeout_ms = draw.between(200, 2'000);
  out.call_ms_max = draw.between(1, 150);
  if (draw.chance(30))
    out.hang_percent = draw.between(1, 5);
  if (draw.chance(30))
    out.fail_percent = draw.between(1, 5);
  out.calls = draw_calling_habits(draw, out.process.ttl_ms);
  out.calls.outwaits_inner_calls = out.shards.callback_timeout_ms >= 1'500;
  draw_handlers(draw.fork(7), out);
  out.jobs = draw_job_habits(draw.fork(6), large_values);
  return out;
}

} // namespace

workers::workers(world& in, base::random draw, std::size_t count, bool large_values)
  : world_(in),
    draw_(draw),
    habits_(draw_habits(draw_, large_values)),
    common_{{in.log(),
             in.situations(),
             {habits_.shards.name, habits_.shards.count, ms(habits_.shards.callback_timeout_ms),
              ms(habits_.process.ttl_ms)}},
            {common_.shards, in.situations()},
            {in, draw_.fork(5)},
            {in.log(), in.situations()}} {
  for (std::size_t i = 0; i < count; ++i) {
    places_.push_back({habits_, nullptr, 0, false});
    places_.back().how.process.name = places_.back().how.shards.address = "p" + std::to_string(i);
  }
  if (draw_.fork(8).chance(10)) // A process whose callbacks always throw.
    places_.back().how.fail_percent = 100;
  newcomer_.how = habits_;
  newcomer_.how.process.name = newcomer_.how.shards.address = "newcomer";
  newcomer_.how.hang_percent = newcomer_.how.fail_percent = 0;
}

void workers::begin() {
  for (auto& x : places_)
    start_later(x, seconds(1));
  befall();
}

void workers::start(place& x) {
  if (x.present != nullptr && x.present->lives())
    return;
  lives_.push_back(
    std::make_unique<worker>(world_, draw_.fork(draw_.next()), x.how, common_, lives_.size()));
  x.present = lives_.back().get();
  if (calm_)
    x.present->calm_down();
  x.present->begin();
}

void workers::start_later(place& x, micros about) {
  world_.time().after(draw_.between(about / 2, about * 3 / 2), [this, &x] {
    if (!calm_)
      start(x);
  });
}

// -- what befalls them ----------------------------------------------------------------------------------------------

void workers::befall() {
  world_.time().after(draw_.between(ms(100), ms(1'500)), [this] {
    if (calm_)
      return;
    auto& x = places_[draw_.below(places_.size())];
    common_.jobs.follow();
    if (x.present != nullptr && x.present->lives())
      strike(x);
    befall();
  });
}

void workers::strike(place& x) {
  const auto nodes = draw_.next();
  const auto mood = draw_.below(120);
  if (mood >= 116) // Long enough for its callers to report the process.
    x.present->cut_off_from_others(seconds(15));
  else if (mood >= 100)
    x.present->cut_off_from_others(draw_.chance(50) ? 0 : draw_.between(ms(50), ms(800)));
  else if (mood < 30)
    x.present->cut_off(nodes, draw_.chance(30) ? 0 : draw_.between(ms(50), ms(800)));
  else if (mood < 45)
    x.present->stand_still(draw_.between(ms(50), ms(800)));
  else if (mood < 55)
    x.present->compact(world_.log().store().current());
  else if (mood < 75)
    x.present->retire();
  else
    lose_lease(x);
  // Who has retired comes back, too.
  if (x.present->retires())
    start_later(x, seconds(2));
}

/// Its lease may end meanwhile.
void workers::lose_lease(place& x) {
  if (x.losses == losses_max)
    return;
  ++x.losses;
  const auto ttl = ms(habits_.process.ttl_ms);
  const auto lasts = draw_.between(ttl / 10, 2 * ttl);
  constexpr auto all_nodes = ~std::uint64_t{0};
  switch (draw_.below(3)) {
  case 0:
    if (lasts > ttl + ttl / 2) // Long enough for the checks to consider the lease expired.
      return x.present->stand_still_at_next_call(2 * lasts);
    return x.present->stand_still(lasts);
  case 1:
    return x.present->cut_off(all_nodes, lasts);
  default:
    x.present->kill();
    start_later(x, lasts);
  }
}

void workers::calm_down() {
  calm_ = true;
  for (auto& x : lives_)
    x->calm_down();
  const auto returns = draw_.below(places_.size());
  for (std::size_t i = 0; i < places_.size(); ++i) {
    auto& x = places_[i];
    x.how.hang_percent = x.how.fail_percent = 0;
    x.stays_away = i != returns && draw_.chance(30);
    if (!x.stays_away)
      start(x);
    else if (x.present != nullptr && x.present->lives() && !x.present->retires())
      x.present->kill();
  }
}

// -- what has to come of it -----------------------------------------------------------------------------------------

/// Looked at fifty times a second: it costs a walk over all shards.
bool workers::comes_true(const std::function<bool()>& condition, micros at_most) {
  for (const auto until = world_.now() + at_most; world_.now() < until; world_.run_for(ms(20))) {
    checks_.follow(world_.now());
    common_.jobs.follow();
    for (const auto& x : lives_)
      if (x->lives() && !x->stands_still() && x->jobs() != nullptr)
        x->jobs()->require_not_idle();
    if (condition())
      return true;
  }
  return false;
}

bool workers::are_all_worked_on() const {
  std::size_t out = 0;
  for (const auto& x : lives_)
    out += checks_.worked_on_by(x->number());
  return out == habits_.shards.count;
}

/// Whether each process is within one shard of its part.
bool workers::has_fair_parts() const {
  std::size_t least = SIZE_MAX;
  std::size_t most = 0;
  for (const auto& x : lives_) {
    if (!x->lives())
      continue;
    const auto has = checks_.worked_on_by(x->number());
    least = std::min(least, has);
    most = std::max(most, has);
  }
  return are_all_worked_on() && most - least <= 1;
}

void workers::require_shares() {
  const auto is_ready = [this] {
    return std::none_of(lives_.begin(), lives_.end(), [](const auto& x) {
      return x->lives() && (x->stands_still() || x->retires());
    });
  };
  require_in_time(comes_true(is_ready, seconds(30)), "a process that retires leaves");
  for (auto& x : places_)
    if (!x.stays_away)
      start(x);
  require_in_time(comes_true([this] { return are_all_worked_on(); }, holder_at_most),
                  "each shard finds a holder", "held", checks_.held(), "of", habits_.shards.count);
  require_in_time(comes_true([this] { return has_fair_parts(); }, fair_parts_at_most),
                  "each process has its part", "shards", habits_.shards.count, "processes",
                  places_.size());
  const auto producer = std::find_if(lives_.begin(), lives_.end(),
                                     [](const auto& x) { return x->lives(); });
  if (habits_.jobs.concurrency == 1 && producer != lives_.end()) {
    (*producer)->jobs()->add_blocking_job();
    comes_true([] { return false; }, seconds(4)); // Until both jobs are stored.
  }
  // Hundreds may have piled up, and one hand on a slow network does four a second.
  for (auto left = common_.jobs.left(); left != 0; left = common_.jobs.left())
    require_in_time(
      comes_true(
        [this, left] { return common_.jobs.left() <= left - std::min<std::size_t>(left, 50); },
        seconds(60)),
      "all jobs are done, and no claim stays", "keys", common_.jobs.left());
  const auto are_done = [this, so_far = common_.calls.count()] {
    return common_.calls.have_ended(so_far);
  };
  require_in_time(comes_true(are_done, seconds(30)), "calls end");
  world_.run_for(seconds(1)); // Until all know which connections have broken.
  common_.calls.expect_success(true);
  require_peace();
  require_cheap_join();
  require_departure({newcomer_.present});
  common_.calls.expect_success(false); // Soon nobody is there who could answer.
  std::vector<worker*> all;
  for (const auto& x : lives_)
    all.push_back(x.get());
  require_departure(all);
  require(checks_.held() == 0, "whoever leaves gives back what it has", "held", checks_.held());
}

/// What had begun before may end in the first moments: then once more.
void workers::require_peace() {
  constexpr int attempts_max = 4;
  for (int attempt = 1; attempt <= attempts_max; ++attempt) {
    const auto claims = checks_.claims();
    const auto changes = checks_.changes_of_plan();
    world_.run_for(ms(1'500));
    checks_.follow(world_.now());
    if (checks_.claims() == claims && checks_.changes_of_plan() == changes)
      return;
    require_in_time(attempt < attempts_max, "shards stop moving in a healed cluster", "claims",
                    checks_.claims() - claims, "changes of the plan",
                    checks_.changes_of_plan() - changes);
  }
}

/// It takes what it gets, and nobody else takes anything.
void workers::require_cheap_join() {
  const auto claims = checks_.claims();
  start(newcomer_);
  world_.run_for(seconds(1));
  require_in_time(comes_true([this] { return has_fair_parts(); }, seconds(10)),
                  "a newcomer gets its part", "shards", habits_.shards.count, "processes",
                  places_.size() + 1);
  const auto gets = checks_.worked_on_by(newcomer_.present->number());
  require(checks_.claims() - claims <= gets, "a join moves what the newcomer gets", "moved",
          checks_.claims() - claims, "gets", gets);
}

void workers::require_departure(const std::vector<worker*>& of) {
  for (auto* x : of)
    if (x->lives())
      x->retire();
  const auto have_left = [&of] {
    return std::none_of(of.begin(), of.end(), [](const auto* x) { return x->lives(); });
  };
  require_in_time(comes_true(have_left, seconds(20)), "a process that retires leaves");
}

} // namespace quorate::sim
