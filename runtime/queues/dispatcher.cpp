#include "runtime/queues/dispatcher.hpp"

#include "runtime/kv/lease_ids.hpp"

#include <iterator>
#include <utility>

namespace quorate::queues {

namespace {

/// The expiry of a lease erases all its keys in one entry.
constexpr std::size_t keys_per_done_lease_max = 10'000;
/// A lease accepts keys for the retention divided by this number, and its TTL is extended by the
/// same time.
constexpr std::uint64_t done_lease_window_divisor = 10;
constexpr std::uint64_t sweep_interval_ms = 1'000;
/// A larger step of the wall clock into the past is a correction, not jitter.
constexpr std::uint64_t clock_step_ms_min = 1'000;

} // namespace

dispatcher::dispatcher(dispatcher_options options, base::random rng, const leader_state& leader)
  : options_(std::move(options)),
    rng_(rng),
    feed_(leader.store),
    scan_started_ms_(leader.now_ms) {
  // nop
}

queue_dispatcher& dispatcher::queue(const std::string& name) {
  changed_.insert(name);
  return queues_.try_emplace(name, name, options_.zones, replies_).first->second;
}

// -- polls ----------------------------------------------------------------------------------------

void dispatcher::poll(membership::request_token token, kv::poll_request request,
                      const leader_state& leader) {
  const auto refuse = [&](error reason) { replies_.push_back({token, std::move(reason)}); };
  if (leader.store.current_revision() < request.received) // A newer leader has answered this
                                                          // worker.
    return refuse(make_error(errc::no_leader));
  if (leader.store.leases().find(request.lease) == nullptr)
    return refuse(make_error(errc::lease_unknown));
  if (leader.store.leases().size() >= limits::leases_max && !request.results.empty())
    return refuse(make_error(errc::too_many_leases)); // Completed jobs need a lease.
  if (known_workers_ >= limits::queue_workers_max && request.received == revision{})
    return refuse(make_error(errc::overloaded, "The leader tracks at most 100,000 workers."));
  auto& polled = queue(request.queue);
  known_workers_ -= polled.known_workers();
  polled.add_poll(token, std::move(request), leader.now_ms);
  known_workers_ += polled.known_workers();
}

void dispatcher::refuse_polls(const error& reason) {
  for (auto& [name, each] : queues_)
    each.refuse_polls(reason);
}

// -- the index ------------------------------------------------------------------------------------

key_feed::receiver dispatcher::receiver(const leader_state& leader) {
  return [this, &leader](const parsed_key& key, const kv::key_version& now,
                         const kv::key_version* before) {
    queue(key.queue).state().update(key, now, before, leader);
  };
}

void dispatcher::index_changes(const leader_state& leader) {
  // An entry of the dispatcher changes up to four keys of each job.
  constexpr std::size_t events_per_key = 4;
  if (feed_.feed_events(leader.store, events_per_key * options_.keys_per_step, receiver(leader)))
    return;
  feed_ = key_feed{leader.store};
  scan_started_ms_ = leader.now_ms;
  for (auto& [name, each] : queues_)
    each.state() = queue_state{name, options_.zones};
}

// -- steps ----------------------------------------------------------------------------------------

bool dispatcher::has_work(const kv::store& store) const {
  return !replies_.empty()
         || (!store.is_erase_in_progress() && (!changed_.empty() || !feed_.is_current(store)));
}

void dispatcher::step(const leader_state& leader, const proposer& propose) {
  if (leader.store.is_erase_in_progress())
    return;
  index_changes(leader);
  if (!feed_.has_scanned()) {
    feed_.scan(leader.store, options_.keys_per_step, receiver(leader));
    if (feed_.has_scanned())
      index_build_ms_ = leader.now_ms - scan_started_ms_;
  }
  if (std::exchange(ticked_ms_, leader.now_ms) != leader.now_ms)
    tick(leader);
  if (!feed_.is_current(leader.store))
    return;
  for (; !in_flight_.empty() && in_flight_.front().first <= leader.applied; in_flight_.pop_front())
    changed_.insert(std::move(in_flight_.front().second));
  for (const auto& name : std::exchange(changed_, {}))
    step_queue(name, leader, propose);
}

void dispatcher::tick(const leader_state& leader) {
  const bool clock_was_set_back = leader.wall_ms + clock_step_ms_min
                                  < std::exchange(ticked_wall_ms_, leader.wall_ms);
  const bool sweeps = leader.now_ms - swept_ms_ >= sweep_interval_ms;
  if (sweeps)
    swept_ms_ = leader.now_ms;
  for (auto next = queues_.begin(); next != queues_.end();) {
    auto& [name, entry] = *next;
    if (clock_was_set_back)
      entry.state().recheck_schedules();
    if (sweeps) {
      known_workers_ -= entry.known_workers();
      entry.remove_dead_workers(leader.store);
      known_workers_ += entry.known_workers();
    }
    if (!feed_.is_current(leader.store))
      entry.expire_polls(leader.now_ms);
    else if (entry.is_due(leader))
      changed_.insert(name);
    next = sweeps && entry.empty() ? queues_.erase(next) : std::next(next);
  }
}

void dispatcher::renew_done_lease(const leader_state& leader) {
  const bool was_revoked = done_lease_.granted_at <= leader.applied
                           && leader.store.leases().find(done_lease_.id) == nullptr;
  if (!done_lease_.granted_at || was_revoked || done_lease_.keys >= keys_per_done_lease_max
      || leader.now_ms >= done_lease_.usable_until_ms)
    done_lease_ = {kv::random_lease_id(rng_.next()),
                   {},
                   0,
                   leader.now_ms + options_.done_retention_ms / done_lease_window_divisor};
}

void dispatcher::step_queue(const std::string& name, const leader_state& leader,
                            const proposer& propose) {
  const auto found = queues_.find(name);
  if (found == queues_.end())
    return;
  auto& stepped = found->second;
  renew_done_lease(leader);
  dispatch_entry entry{leader, done_lease_.id};
  stepped.plan(leader, rng_, entry);
  kv::dispatch changes{{}, entry.take_transactions()};
  const bool grants = entry.completed() != 0 && !done_lease_.granted_at;
  if (grants)
    changes.done_lease = {done_lease_.id,
                          options_.done_retention_ms
                            + options_.done_retention_ms / done_lease_window_divisor};
  const auto index = changes.transactions.empty() ? result<log_index>{log_index{}}
                                                  : propose(std::move(changes));
  if (index && *index) {
    in_flight_.emplace_back(*index, name);
    done_lease_.keys += entry.completed();
    if (grants)
      done_lease_.granted_at = *index;
  }
  stepped.on_proposed(index, leader.wall_ms);
  stepped.send_replies(leader);
  if (index && stepped.has_backlog(leader)) // After a refusal, the next tick tries again.
    changed_.insert(name);
}

// -- observers ------------------------------------------------------------------------------------

result<kv::queue_list_reply> dispatcher::list(
  const std::string& from, const leader_state& leader,
  const std::function<bool(const queue_keys&)>& may_read) const {
  if (!feed_.has_scanned())
    return make_error(errc::no_leader, "The leader is still indexing the queues.");
  kv::queue_list_reply out;
  for (auto next = queues_.lower_bound(from); next != queues_.end(); ++next) {
    const auto& [name, each] = *next;
    if (!may_read(each.state().keys()))
      continue;
    auto summary = each.summary(leader);
    if (each.state().empty() && summary.workers == 0)
      continue;
    if (out.queues.size() == limits::queues_per_page_max) {
      out.next = name;
      break;
    }
    summary.name = name;
    out.queues.push_back(std::move(summary));
  }
  return out;
}

std::uint64_t dispatcher::index_bytes() const noexcept {
  std::uint64_t out = 0;
  for (const auto& [name, each] : queues_)
    out += each.state().index().memory_bytes();
  return out;
}

} // namespace quorate::queues
