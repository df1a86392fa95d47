#include "runtime/jobs/queue_worker.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/work/comparisons.hpp"
#include "runtime/work/shard_of.hpp"

#include <algorithm>
#include <variant>

namespace quorate::jobs {

namespace {

/// Of one transaction, each with up to three comparisons and steps.
constexpr std::size_t jobs_at_once_max = 100;
/// Of what one transaction records, beside the last job's: a request has 4 MiB.
constexpr std::size_t bytes_at_once = std::size_t{1} << 20;
/// Names of finished jobs on one lease: their end is one entry of the log.
constexpr std::size_t marked_max = 10'000;
/// A lease takes names for this part of the time that they are kept, and lives so much longer.
constexpr std::uint64_t marking_share = 10;
/// Until a job that couldn't be claimed is looked at again.
constexpr std::uint64_t refused_pause_ms = 20;
/// Jobs may wait so long for a free hand here before others are asked.
constexpr std::uint64_t patience_ms = 200;
/// Shards that others are told of.
constexpr std::size_t offered_max = 4;
/// Turns of schedules in one transaction.
constexpr std::size_t turns_at_once_max = 30;

const kv::record* found_by(const kv::step_done& x) {
  const auto* range = std::get_if<kv::range_result>(&x);
  return range != nullptr && !range->records.empty() ? &range->records.front() : nullptr;
}

} // namespace

queue_worker::queue_worker(worker_options how, base::random rng)
  : how_(std::move(how)),
    keys_(how_.queue),
    shards_(shards_of(how_.queue)),
    rng_(rng) {
  // nop
}

// -- its process ----------------------------------------------------------------------------------

void queue_worker::on_lease(lease_id lease, std::uint64_t) {
  if (lease == lease_)
    return;
  lease_ = lease;
  for (auto& [id, x] : working_)
    lose(id, x);
  for (const auto& x : std::exchange(results_, {}))
    give_up(x.of.name);
  unclear_.clear(); // Those claims are gone with their lease.
  said_busy_.clear();
}

/// It isn't this process's any more, so it may be claimed like others.
void queue_worker::give_up(const std::string& name) {
  own_.erase(name);
  sort_in(name);
}

void queue_worker::lose(work_id which, claimed_job& x) {
  if (!std::exchange(x.is_lost, true))
    lost_.push_back(which);
}

void queue_worker::begin(std::uint32_t shard, revision token) {
  held_[shard] = token;
  visited_.erase(shard);
  copies_.keep({shard, copied::jobs}, keys_.all_in(shard));
  copies_.keep({shard, copied::claims}, keys_.claims_in(shard));
}

void queue_worker::end(std::uint32_t shard) {
  held_.erase(shard);
  visited_.erase(shard);
  for (const auto which : {copied::jobs, copied::claims}) {
    if (const auto* copy = copies_.find({shard, which}))
      for (const auto& each : copy->all())
        forget(each.first);
    copies_.drop({shard, which});
  }
  const auto settling = settling_.find(shard);
  if (settling != settling_.end()) {
    for (const auto& [at, name] : settling->second)
      own_.erase(name);
    settling_.erase(settling);
  }
}

/// Of a shard that has moved on.
void queue_worker::forget(const std::string& key) {
  const auto name = queue_keys::name_in(key);
  if (!name)
    return;
  if (!queue_keys::is_timer(key)) {
    take_out(*name);
    claims_.erase(*name);
    jobs_.erase(*name);
  } else if (const auto known = timers_.find(*name); known != timers_.end()) {
    turns_.erase({known->second.what.due_ms, *name});
    timers_.erase(known);
  }
}

// -- what waits -----------------------------------------------------------------------------------

void queue_worker::on_change(copy_name of,
                             const client_side::range_copies<copy_name>::changes& news) {
  if (of.second == copied::busy)
    return on_busy();
  for (const auto& each : news) {
    const auto name = queue_keys::name_in(each.key);
    if (!name)
      continue;
    if (of.second == copied::jobs && queue_keys::is_timer(each.key)) {
      on_timer(of.first, *name, each.now);
      continue;
    }
    take_out(*name);
    if (of.second == copied::jobs)
      on_waiting(of.first, *name, each.now);
    else if (each.now)
      claims_[*name] = {each.now->created, each.now->lease};
    else
      claims_.erase(*name);
    sort_in(*name);
  }
  const auto* copy = copies_.find(of); // None: a read was answered when the shard had moved on.
  if (of.second == copied::claims && copy != nullptr)
    for (auto& [id, x] : working_) { // Somebody may have cancelled the job.
      const auto known = claims_.find(x.name);
      const bool is_gone = known == claims_.end() || known->second.since != x.token;
      if (x.shard == of.first && is_gone && copy->at() >= x.token)
        lose(id, x);
    }
  settle(of.first);
}

void queue_worker::on_waiting(std::uint32_t shard, const std::string& name,
                              const std::optional<kv::record>& now) {
  const auto what = now ? read_job(now->value.view()) : std::nullopt;
  if (what)
    jobs_[name] = {shard, what->priority, what->due_ms, now->created, now->modified};
  else
    jobs_.erase(name);
}

void queue_worker::on_timer(std::uint32_t shard, const std::string& name,
                            const std::optional<kv::record>& now) {
  if (const auto known = timers_.find(name); known != timers_.end())
    turns_.erase({known->second.what.due_ms, name});
  auto what = now ? read_timer(now->value.view()) : std::nullopt;
  if (!what) {
    timers_.erase(name);
    return;
  }
  constexpr std::string_view all = "all ";
  timer x;
  x.shard = shard;
  x.modified = now->modified;
  x.takes_all = what->rule.compare(0, all.size(), all) == 0;
  auto rule = schedule_rule::parse(
    std::string_view{what->rule}.substr(x.takes_all ? all.size() : 0), how_.zones);
  if (rule) {
    x.rule = std::move(*rule);
    turns_.emplace(what->due_ms, name);
  }
  x.what = std::move(*what);
  timers_.insert_or_assign(name, std::move(x));
}

// -- others' jobs -----------------------------------------------------------------------------------

void queue_worker::on_busy() {
  offered_.clear();
  const auto own = keys_.busy(how_.process);
  for (const auto& [key, record] : copies_.find({0, copied::busy})->all()) {
    auto text = record.value.view();
    while (key != own && !text.empty()) {
      const auto end = std::min(text.find(' '), text.size());
      if (const auto number = work::read_number(text.substr(0, end)))
        offered_.insert(static_cast<std::uint32_t>(*number));
      text.remove_prefix(std::min(end + 1, text.size()));
    }
  }
}

/// Looks into the shards of others while it has nothing else to do.
void queue_worker::visit_shards() {
  const bool may = !drains_ && lease_;
  for (const auto shard : std::set<std::uint32_t>{visited_})
    if (!may || offered_.count(shard) == 0)
      end(shard);
  if (!may || free_hands() == 0 || !ready_.empty() || !visited_.empty())
    return;
  for (const auto shard : offered_)
    if (held_.count(shard) == 0) {
      begin(shard, {});
      visited_.insert(shard);
    }
}

/// Those whose jobs wait for others; empty: none do.
std::string queue_worker::busy_shards(std::uint64_t wall_ms) {
  if (free_hands() > 0 || ready_.empty() || drains_) {
    full_since_ms_ = 0;
    return {};
  }
  if (full_since_ms_ == 0)
    full_since_ms_ = wall_ms;
  if (wall_ms < full_since_ms_ + patience_ms)
    return said_busy_;
  std::set<std::uint32_t> some;
  for (auto next = ready_.begin(); next != ready_.end() && some.size() < offered_max; ++next)
    if (const auto shard = jobs_.at(std::get<std::string>(*next)).shard; visited_.count(shard) == 0)
      some.insert(shard);
  std::string out;
  for (const auto shard : some)
    out += (out.empty() ? "" : " ") + std::to_string(shard);
  if (out.empty())
    full_since_ms_ = wall_ms;
  // What was said still holds as long as something waits there.
  return said_busy_.empty() ? out : said_busy_;
}

// -- what may be claimed ----------------------------------------------------------------------------

void queue_worker::take_out(const std::string& name) {
  const auto known = jobs_.find(name);
  if (known == jobs_.end())
    return;
  ready_.erase({-std::int64_t{known->second.priority}, known->second.created, name});
  delayed_.erase({known->second.due_ms, name});
}

/// A claim on its own lease that it doesn't know of is that of a request whose answer was lost: to
/// claim the job again finds it.
void queue_worker::sort_in(const std::string& name) {
  const auto known = jobs_.find(name);
  const auto claim = claims_.find(name);
  const bool is_free = claim == claims_.end() || claim->second.by == lease_;
  if (known != jobs_.end() && is_free && own_.count(name) == 0)
    delayed_.emplace(known->second.due_ms, name); // `wake_delayed` takes what is due.
}

/// What it has recorded is seen in the copies of the shard by now.
void queue_worker::settle(std::uint32_t shard) {
  const auto* waiting = copies_.find({shard, copied::jobs});
  const auto* claims = copies_.find({shard, copied::claims});
  const auto found = settling_.find(shard);
  if (found == settling_.end() || waiting == nullptr || claims == nullptr)
    return;
  auto& all = found->second;
  while (!all.empty() && all.begin()->first <= std::min(waiting->at(), claims->at())) {
    const auto name = all.begin()->second;
    all.erase(all.begin());
    give_up(name);
  }
}

void queue_worker::wake_delayed(std::uint64_t wall_ms) {
  while (!delayed_.empty() && delayed_.begin()->first <= wall_ms) {
    const auto name = delayed_.begin()->second;
    delayed_.erase(delayed_.begin());
    const auto& x = jobs_.at(name);
    ready_.emplace(-std::int64_t{x.priority}, x.created, name);
  }
}

// -- its user -------------------------------------------------------------------------------------

bool queue_worker::works_on(const std::string& name, revision token) const {
  return std::any_of(working_.begin(), working_.end(), [&](const auto& each) {
    return each.second.token == token && each.second.name == name;
  });
}

void queue_worker::start(const std::string& name, const job& x, revision token) {
  const auto* copy = copies_.find({x.shard, copied::jobs});
  const auto key = keys_.waiting(x.shard, name);
  const auto record = copy != nullptr ? copy->all().find(key) : decltype(copy->all().end()){};
  auto what = copy != nullptr && record != copy->all().end() ? read_job(record->second.value.view())
                                                             : std::nullopt;
  if (!what) { // The shard is another process's by now, or somebody has cancelled the job.
    unclear_[name] = x.shard;
    return give_up(name);
  }
  const work_id id{++last_id_};
  started_.push_back({id, token, name, what->value, what->attempts, keys_.claim(x.shard, name)});
  working_.emplace(id, claimed_job{token, name, x.shard, std::move(*what), false});
}

void queue_worker::finished(work_id which, result<std::string> outcome) {
  may_end_soon_ = false;
  const auto found = working_.find(which);
  if (found == working_.end())
    return;
  auto x = std::move(found->second);
  working_.erase(found);
  if (!x.is_lost)
    return results_.push_back({std::move(x), std::move(outcome)});
  give_up(x.name);
}

// -- what it writes -------------------------------------------------------------------------------

bool queue_worker::wants_markers(std::uint64_t now_ms) const {
  return !results_.empty()
         && (!markers_.lease || markers_.count >= marked_max || now_ms >= markers_.until_ms);
}

std::optional<kv::txn> queue_worker::next_exchange(std::uint64_t wall_ms) {
  exchange asked;
  asked.by = lease_;
  kv::txn out;
  out.blocks.resize(1);
  const auto add = [&out](kv::txn_block block) {
    out.blocks.front().then.emplace_back(
      kv::block_step{static_cast<std::uint32_t>(out.blocks.size())});
    out.blocks.push_back(std::move(block));
  };
  std::size_t bytes = 0;
  while (!results_.empty() && asked.recorded.size() < jobs_at_once_max && bytes < bytes_at_once) {
    asked.recorded.push_back(std::move(results_.back()));
    results_.pop_back();
    const auto& outcome = asked.recorded.back().outcome;
    bytes += outcome ? outcome->size() : asked.recorded.back().of.what.value.size();
    add(record_of(asked.recorded.back(), wall_ms));
  }
  for (const auto& [name, shard] : unclear_) {
    if ((!drains_ && held_.count(shard) != 0) || asked.released.size() == jobs_at_once_max)
      continue;
    asked.released.push_back(name);
    const auto claim = keys_.claim(shard, name);
    add({{work::hangs_on(claim, lease_)}, {kv::erase_step{kv::only(claim), false}}, {}});
  }
  for (auto next = turns_.begin(); !drains_ && next != turns_.end() && next->first <= wall_ms
                                   && asked.turns.size() < turns_at_once_max;) {
    const auto name = next->second;
    next = turns_.erase(next); // It comes back with what the store has then.
    add_turn(name, timers_.at(name), wall_ms, asked, out);
  }
  if (auto busy = busy_shards(wall_ms); busy != said_busy_) {
    const auto key = keys_.busy(how_.process);
    if (busy.empty())
      add({{}, {kv::erase_step{kv::only(key), false}}, {}});
    else
      add({{}, {kv::put_step{key, shared_bytes{busy}, lease_, false, false, false}}, {}});
    asked.said_busy = std::move(busy);
  }
  const auto room = std::min(free_hands(), jobs_at_once_max - asked.recorded.size());
  while (!drains_ && !ready_.empty() && asked.claimed.size() < room) {
    const auto name = std::get<std::string>(*ready_.begin());
    ready_.erase(ready_.begin());
    own_.insert(name);
    const auto& x = jobs_.at(name);
    asked.claimed.emplace_back(name, x);
    add(claim_of(name, x));
  }
  if (out.blocks.size() == 1)
    return std::nullopt;
  exchange_.emplace(next_id(), std::move(asked));
  return out;
}

/// A turn puts a job into the queue and moves the schedule on, in one step: so it comes once.
void queue_worker::add_turn(const std::string& name, const timer& x, std::uint64_t wall_ms,
                            exchange& asked, kv::txn& to) {
  const auto due = x.takes_all ? x.what.due_ms : x.rule->last_missed(x.what.due_ms, wall_ms);
  const auto next = x.rule->next_after(due);
  const auto job_name = job_of_turn(name, due);
  const auto waiting = keys_.waiting(work::shard_of(job_name, how_.shards), job_name);
  const auto key = keys_.timer(x.shard, name);
  const auto held = held_.find(x.shard);
  turn later{name, x.what};
  later.next.due_ms = next.value_or(0);
  kv::txn_block moves;
  moves.when = {
    work::created(shards_.held(x.shard), kv::relation::equal,
                  held != held_.end() ? held->second : revision{}),
    kv::comparison{
      kv::only(key), kv::compared::modified, kv::relation::equal, x.modified.value, {}}};
  if (mutated(mutant::turn_taken_unseen))
    moves.when.clear();
  if (next)
    moves.then.emplace_back(
      kv::put_step{key, shared_bytes{to_text(later.next)}, {}, false, false, false});
  else
    moves.then.emplace_back(kv::erase_step{kv::only(key), false});
  kv::txn_block adds; // Unless somebody has added a job of that name.
  adds.when = {work::created(waiting, kv::relation::equal, {})};
  adds.then = {
    kv::put_step{waiting,
                 shared_bytes{to_text(job_record{x.what.priority, 0, due, x.what.value})},
                 {},
                 false,
                 false,
                 false}};
  const auto number = static_cast<std::uint32_t>(to.blocks.size());
  moves.then.emplace_back(kv::block_step{number + 1});
  to.blocks.front().then.emplace_back(kv::block_step{number});
  to.blocks.push_back(std::move(moves));
  to.blocks.push_back(std::move(adds));
  asked.turns.push_back(std::move(later));
}

kv::txn_block queue_worker::record_of(const result_of_job& x, std::uint64_t wall_ms) {
  const auto claim = keys_.claim(x.of.shard, x.of.name);
  const auto waiting = keys_.waiting(x.of.shard, x.of.name);
  kv::txn_block out;
  if (!mutated(mutant::job_recorded_without_claim))
    out.when = {work::created(claim, kv::relation::equal, x.of.token)};
  out.then = {kv::erase_step{kv::only(claim), false}};
  if (x.outcome) {
    ++markers_.count;
    out.then.emplace_back(kv::erase_step{kv::only(waiting), false});
    out.then.emplace_back(kv::put_step{keys_.done(x.of.name), shared_bytes{*x.outcome},
                                       markers_.lease, false, false, false});
    return out;
  }
  auto again = x.of.what;
  if (++again.attempts >= how_.attempts_max) {
    const auto& why = x.outcome.error().message;
    out.then.emplace_back(kv::erase_step{kv::only(waiting), false});
    out.then.emplace_back(
      kv::put_step{keys_.failed(x.of.name),
                   shared_bytes{why.substr(0, why.find('\n')) + '\n' + to_text(again)},
                   {},
                   false,
                   false,
                   false});
    return out;
  }
  const auto doubled = how_.first_pause_ms << std::min<std::uint32_t>(again.attempts - 1, 20);
  const auto pause = std::min(doubled, how_.longest_pause_ms);
  again.due_ms = wall_ms + pause / 2 + rng_.below(pause / 2 + 1);
  out.then.emplace_back(
    kv::put_step{waiting, shared_bytes{to_text(again)}, {}, false, false, false});
  return out;
}

/// Where the claim isn't to be had, says who has it.
kv::txn_block queue_worker::claim_of(const std::string& name, const job& x) const {
  const auto claim = keys_.claim(x.shard, name);
  const auto held = held_.find(x.shard);
  kv::range_query look;
  look.keys = kv::only(claim);
  kv::txn_block out;
  out.when = {kv::comparison{kv::only(keys_.waiting(x.shard, name)),
                             kv::compared::modified,
                             kv::relation::equal,
                             x.modified.value,
                             {}},
              work::created(claim, kv::relation::equal, {})};
  if (visited_.count(x.shard) == 0) // Where it only helps, it contends with the holder.
    out.when.push_back(work::created(shards_.held(x.shard), kv::relation::equal,
                                     held != held_.end() ? held->second : revision{}));
  out.then = {kv::put_step{claim, shared_bytes{how_.process}, lease_, false, false, false}};
  if (mutated(mutant::job_leaves_when_claimed))
    out.then.emplace_back(kv::erase_step{out.when.front().keys, false});
  if (!mutated(mutant::unknown_claim_stays))
    out.otherwise = {look};
  return out;
}

// -- the cluster ----------------------------------------------------------------------------------

queue_worker::effects queue_worker::take_effects(std::uint64_t now_ms, std::uint64_t wall_ms) {
  effects out;
  wall_ms_ = wall_ms;
  wake_delayed(wall_ms);
  copies_.keep({0, copied::busy}, keys_.busy());
  visit_shards();
  if (!started_.empty())
    started_ms_ = now_ms;
  may_end_soon_ = !started_.empty() || (may_end_soon_ && now_ms == started_ms_);
  const bool may_ask = pace_.allows(now_ms) && lease_ && !exchange_ && !grant_ && !may_end_soon_;
  if (may_ask && wants_markers(now_ms)) {
    const auto marking_ms = how_.kept_ms / marking_share;
    markers_ = {lease_id{rng_.next() >> 1 | 1}, 0, now_ms + marking_ms};
    grant_ = next_id();
    out.requests.emplace_back(
      *grant_, work::request{kv::change{kv::lease_grant{markers_.lease, how_.kept_ms + marking_ms}},
                             work::never});
  }
  if (may_ask && !grant_)
    if (auto what = next_exchange(wall_ms))
      out.requests.emplace_back(exchange_->first,
                                work::request{kv::change{std::move(*what)}, work::never});
  auto copies = copies_.take_effects([this] { return kv::watch_id{++last_id_}; },
                                     reads_.allows(now_ms));
  for (auto& each : copies.reads) {
    const auto id = next_id();
    reading_.emplace(id, each.of);
    out.requests.emplace_back(id, work::request{std::move(each.what), work::never});
  }
  out.begun = std::move(copies.begun);
  out.ended = std::move(copies.ended);
  out.started = std::exchange(started_, {});
  out.lost = std::exchange(lost_, {});
  return out;
}

void queue_worker::answered(request_id which, work::answer what, std::uint64_t now_ms) {
  if (const auto read = reading_.find(which); read != reading_.end()) {
    const auto of = read->second;
    reading_.erase(read);
    if (what)
      reads_.succeeded();
    else
      reads_.failed(now_ms, what.error());
    return on_change(of, copies_.on_read(of, std::move(what)));
  }
  const auto done = work::change_in(std::move(what));
  if (done)
    pace_.succeeded();
  else
    pace_.failed(now_ms, done.error());
  if (grant_ == which) {
    grant_.reset();
    if (!done)
      markers_ = {};
    return;
  }
  if (!exchange_ || exchange_->first != which)
    return;
  auto asked = std::move(exchange_->second);
  exchange_.reset();
  if (done)
    return on_exchanged(std::move(asked), *done);
  if (done.error().code == errc::lease_unknown)
    markers_ = {};
  // Whether it took effect or not: the same again finds out.
  for (auto& each : asked.recorded)
    if (asked.by == lease_)
      results_.push_back(std::move(each));
    else
      give_up(each.of.name);
  for (const auto& each : asked.turns)
    if (const auto known = timers_.find(each.of); known != timers_.end())
      turns_.emplace(known->second.what.due_ms, each.of);
  for (const auto& [name, x] : asked.claimed) {
    if (asked.by == lease_)
      unclear_[name] = x.shard;
    give_up(name);
  }
}

void queue_worker::on_exchanged(exchange asked, const kv::change_result& done) {
  const auto& blocks = done.done.blocks;
  std::size_t step = 0;
  const auto next_block = [&]() -> const kv::block_done& {
    return blocks.at(std::get<kv::block_step>(blocks.front().steps.at(step++)).block);
  };
  for (const auto& each : asked.recorded) {
    const bool is_recorded = next_block().succeeded;
    if (!is_recorded || held_.count(each.of.shard) == 0) {
      give_up(each.of.name);
      continue;
    }
    settling_[each.of.shard].emplace(done.at, each.of.name);
    settle(each.of.shard);
  }
  for (const auto& name : asked.released) {
    static_cast<void>(next_block()); // Whether it was there or not, it isn't now.
    unclear_.erase(name);
  }
  for (const auto& each : asked.turns) {
    const bool is_over = next_block().succeeded; // Else somebody has changed the schedule.
    const auto known = timers_.find(each.of);
    if (!is_over || known == timers_.end() || known->second.modified >= done.at)
      continue;
    turns_.erase({known->second.what.due_ms, each.of});
    known->second.modified = done.at;
    known->second.what = each.next;
    if (each.next.due_ms != 0)
      turns_.emplace(each.next.due_ms, each.of);
  }
  if (asked.said_busy) {
    static_cast<void>(next_block());
    said_busy_ = *asked.said_busy;
  }
  for (const auto& [name, x] : asked.claimed)
    if (asked.by == lease_)
      on_claimed(name, x, next_block(), done.at);
    else
      give_up(name); // The claim is gone with its lease.
}

void queue_worker::on_claimed(const std::string& name, const job& x, const kv::block_done& done,
                              revision at) {
  unclear_.erase(name);
  if (done.succeeded)
    return start(name, x, at);
  const auto* found = done.steps.empty() ? nullptr : found_by(done.steps.front());
  if (found != nullptr && found->lease == lease_ && !works_on(name, found->created))
    return start(name, x, found->created); // By a request whose answer was lost.
  // The copies say why, as soon as they know.
  if (const auto known = jobs_.find(name); known != jobs_.end())
    known->second.due_ms = std::max(known->second.due_ms, wall_ms_ + refused_pause_ms);
  give_up(name);
}

void queue_worker::on_news(kv::watch_id which, client_side::watch_news what) {
  if (const auto news = copies_.on_news(which, std::move(what)))
    on_change(news->first, news->second);
}

std::uint64_t queue_worker::due_ms() const {
  auto out = work::never;
  if (pace_.not_before_ms() != 0)
    out = std::min(out, pace_.not_before_ms());
  if (reads_.not_before_ms() != 0)
    out = std::min(out, reads_.not_before_ms());
  if (may_end_soon_)
    out = std::min(out, started_ms_ + 1);
  return out;
}

std::uint64_t queue_worker::due_wall_ms() const {
  auto out = delayed_.empty() ? work::never : delayed_.begin()->first;
  const bool may_ask = lease_ && !exchange_ && !grant_ && !drains_ && !may_end_soon_
                       && pace_.not_before_ms() == 0;
  if (may_ask && !turns_.empty())
    out = std::min(out, turns_.begin()->first);
  if (may_ask && full_since_ms_ != 0 && said_busy_.empty())
    out = std::min(out, full_since_ms_ + patience_ms);
  return out;
}

} // namespace quorate::jobs
