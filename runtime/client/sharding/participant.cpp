#include "runtime/client/sharding/participant.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sharding {

participant::participant(entry_options how, base::random rng) : entry_(std::move(how), rng) {
  // nop
}

participant::shard_set::shard_set(const shard_options& options, const std::string& process)
  : how(options),
    holder(options, process),
    assigned(holder.assigned_keys()),
    rank(shard_keys{options.name}.members(), options.weight > 0) {
  // nop
}

// -- of its user ----------------------------------------------------------------------------------

/// It hears of the end of its lease first: whoever stood still would begin what others have by now.
shard_holder& participant::present_holder(shard_set& of, std::uint64_t now_ms) {
  of.holder.on_lease(entry_.lease(now_ms), entry_.name_now(now_ms), now_ms);
  return of.holder;
}

const shard_holder* participant::find(set_id which) const {
  const auto found = sets_.find(which);
  return found != sets_.end() ? &found->second.holder : nullptr;
}

void participant::follow_holders(set_id which) {
  const auto found = sets_.find(which);
  if (found == sets_.end() || found->second.held)
    return;
  auto& x = found->second;
  x.held.emplace(shard_keys{x.how.name}.held_and_members());
  x.holders.emplace(x.how.name, x.how.count);
}

const known_holders* participant::holders(set_id which) const {
  const auto found = sets_.find(which);
  const bool is_known = found != sets_.end() && found->second.held && found->second.held->at();
  return is_known ? &*found->second.holders : nullptr;
}

void participant::note_holders(set_id id, shard_set& x,
                               const std::vector<client_side::range_copy::change>& news) {
  if (x.held->at())
    moved_.emplace_back(id, x.holders->on_change(news));
}

void participant::returned(set_id which, std::uint32_t number, bool failed, std::uint64_t now_ms) {
  if (const auto found = sets_.find(which); found != sets_.end())
    present_holder(found->second, now_ms).returned(number, failed, now_ms);
}

// -- of the cluster -------------------------------------------------------------------------------

void participant::answered(request_id which, answer what, std::uint64_t now_ms) {
  const auto found = requests_.find(which);
  if (found == requests_.end())
    return;
  const auto by = found->second;
  requests_.erase(found);
  if (by.which == part::entry)
    return entry_.answered(std::move(what), now_ms);
  const auto set = sets_.find(by.set);
  if (set == sets_.end())
    return;
  auto& x = set->second;
  if (by.which == part::holder)
    present_holder(x, now_ms).answered(std::move(what), now_ms);
  else if (by.which == part::seniority)
    x.rank.answered(std::move(what), now_ms);
  else if (by.which == part::planner && x.planner)
    x.planner->answered(std::move(what), now_ms);
  else if (by.which == part::assigned || by.which == part::plan || by.which == part::holders)
    on_read(by.set, x, by.which, std::move(what), now_ms);
  if (by.which == part::holder && x.holder.has_diverged())
    entry_.lose_lease();
}

void participant::on_read(set_id id, shard_set& x, part which, answer what, std::uint64_t now_ms) {
  if (what)
    x.reads.succeeded();
  else
    x.reads.failed(now_ms);
  if (which == part::assigned) {
    if (what && x.assigned.at())
      x.holder.verify_ownership();
    const auto news = x.assigned.on_read(std::move(what));
    present_holder(x, now_ms).on_assigned(news, x.assigned.at(), now_ms);
    return;
  }
  if (which == part::holders)
    return note_holders(id, x, x.held->on_read(std::move(what)));
  const auto news = x.plan->on_read(std::move(what));
  if (x.plan->at())
    x.planner->on_change(news, x.plan->at(), now_ms);
}

void participant::on_news(kv::watch_id which, client_side::watch_news what, std::uint64_t now_ms) {
  const auto found = watches_.find(which);
  const auto set = found != watches_.end() ? sets_.find(found->second.set) : sets_.end();
  if (set == sets_.end())
    return;
  auto& x = set->second;
  const auto by = found->second.which;
  const auto found_set = found->second.set;
  if (std::holds_alternative<error>(what))
    watches_.erase(found);
  if (by == part::seniority)
    return x.rank.on_news(what);
  if (by == part::assigned) {
    const auto news = x.assigned.on_news(std::move(what));
    return present_holder(x, now_ms).on_assigned(news, x.assigned.at(), now_ms);
  }
  if (by == part::holders)
    return note_holders(found_set, x, x.held->on_news(std::move(what)));
  const auto news = x.plan->on_news(std::move(what));
  x.planner->on_change(news, x.plan->at(), now_ms);
}

// -- effects --------------------------------------------------------------------------------------

participant::effects participant::take_effects(std::uint64_t now_ms) {
  effects out;
  out.moved = std::exchange(moved_, {});
  for (auto next = sets_.begin(); next != sets_.end();) {
    auto& [id, set] = *next;
    register_set(set, now_ms);
    if (set.registered == registration::accepted)
      work_on(id, set, out, now_ms);
    report_status(id, set, out);
    next = set.is_closed && set.holder.is_drained() ? sets_.erase(next) : std::next(next);
  }
  if (needs_lease())
    entry_.come_back();
  else
    entry_.leave();
  ask({{}, part::entry}, entry_.next_request(now_ms), out);
  for (auto next = watches_.begin(); next != watches_.end();) {
    const auto known = next++;
    if (sets_.count(known->second.set) != 0)
      continue;
    out.ended.push_back(known->first);
    watches_.erase(known);
  }
  return out;
}

void participant::ask(address by, std::optional<request> what, effects& out) {
  if (!what)
    return;
  const request_id id{++last_id_};
  requests_.emplace(id, by);
  out.requests.emplace_back(id, std::move(*what));
}

void participant::work_on(set_id id, shard_set& x, effects& out, std::uint64_t now_ms) {
  auto& holder = present_holder(x, now_ms);
  report_departures(id, x, out);
  follow_rank(id, x);
  if (x.planner)
    ask({id, part::planner}, x.planner->next_request(now_ms), out);
  holder.stay_until_planned(x.rank.is_first()
                            && !x.planner->has_planned(holder.free_since(), now_ms));
  ask({id, part::holder}, holder.next_request(now_ms), out);
  for (const auto& each : holder.take_calls())
    out.calls.push_back({id, each});
  ask({id, part::seniority}, x.rank.next_request(now_ms), out);
  read_copies(id, x, out, now_ms);
  keep_watch({id, part::assigned}, x.watches_assigned, &x.assigned, out);
  for (std::size_t i = 0; i < x.watches_rank.size(); ++i)
    keep_watch({id, part::seniority}, x.watches_rank[i], x.rank.watched(i), out);
  keep_watch({id, part::plan}, x.watches_plan, x.plan ? &*x.plan : nullptr, out);
  keep_watch({id, part::holders}, x.watches_held, x.held ? &*x.held : nullptr, out);
}

/// The coordinator and the standbys have a planner, which restarts when their role changes.
void participant::follow_rank(set_id id, shard_set& x) {
  x.rank.on_joined(x.holder.joined());
  const bool plans = x.rank.is_first() || x.rank.is_standby();
  if (x.planner ? plans && x.planner->is_standby() == x.rank.is_standby() : !plans)
    return;
  x.planner.reset();
  x.plan.reset();
  for (auto next = requests_.begin(); next != requests_.end();) {
    const auto by = next->second;
    const bool is_outdated = by.set == id && (by.which == part::planner || by.which == part::plan);
    next = is_outdated ? requests_.erase(next) : std::next(next);
  }
  if (!plans)
    return;
  x.planner.emplace(x.how.name, x.how.count, entry_.name(), x.holder.joined(), x.rank.is_standby());
  x.plan.emplace(x.planner->keys());
}

void participant::read_copies(set_id id, shard_set& x, effects& out, std::uint64_t now_ms) {
  if (!x.reads.allows(now_ms))
    return;
  if (x.holder.joined() && x.assigned.wants_read())
    ask({id, part::assigned}, request{x.assigned.next_read(), never}, out);
  if (x.plan && x.plan->wants_read())
    ask({id, part::plan}, request{x.plan->next_read(), never}, out);
  if (x.held && x.held->wants_read())
    ask({id, part::holders}, request{x.held->next_read(), never}, out);
}

/// Ends the present watch if another one is wanted, or none.
template <class Part>
void participant::keep_watch(address of, watch& present, const Part* wanted, effects& out) {
  const auto number = wanted != nullptr ? wanted->wanted_watch() : 0;
  if (number == present.number)
    return;
  if (watches_.erase(present.id) != 0)
    out.ended.push_back(present.id);
  present = {number, {}};
  if (number == 0)
    return;
  present.id = kv::watch_id{++last_id_};
  watches_.emplace(present.id, of);
  out.begun.push_back(wanted->watch_request());
  out.begun.back().id = present.id;
}

std::uint64_t participant::due_ms() const {
  auto out = entry_.due_ms();
  for (const auto& [id, x] : sets_) {
    if (x.registered != registration::accepted)
      continue;
    out = std::min({out, x.holder.due_ms(), x.rank.due_ms()});
    if (x.planner)
      out = std::min(out, x.planner->due_ms());
    if (x.reads.not_before_ms() != 0)
      out = std::min(out, x.reads.not_before_ms());
  }
  return out;
}

} // namespace quorate::sharding
