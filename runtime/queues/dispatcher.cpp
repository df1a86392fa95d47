#include "runtime/queues/dispatcher.hpp"

#include "runtime/kv/lease_ids.hpp"

#include <iterator>
#include <utility>

namespace quorate::queues {

namespace {

/// Maximum number of job results per lease. It is limited because a lease's expiry erases all its
/// keys in one log entry.
constexpr std::size_t keys_per_result_lease_max = 10'000;
/// A result lease accepts new keys for the retention time divided by this number. Its TTL exceeds
/// the retention by that same window, so the last key is also kept for the full retention.
constexpr std::uint64_t result_lease_window_divisor = 10;
constexpr std::uint64_t worker_sweep_interval_ms = 1'000;
/// Limits the time spent on searching a nearly full store for results to drop.
constexpr std::uint64_t result_drop_interval_ms = 20;
/// If the wall clock moves back by more than this, it counts as a clock correction instead of
/// jitter.
constexpr std::uint64_t clock_jitter_tolerance_ms = 1'000;
/// The work of visiting a queue, in addition to one unit for each of the queue's workers.
constexpr std::size_t work_per_queue = 10;

} // namespace

dispatcher::dispatcher(dispatcher_options options, base::random rng, const leader_state& leader)
  : options_(std::move(options)),
    rng_(rng),
    key_feed_(leader.store),
    scan_started_ms_(leader.now_ms) {
  // nop
}

queue_dispatcher& dispatcher::get_queue_and_mark_changed(const std::string& name) {
  changed_queues_.insert(name);
  return queues_.try_emplace(name, name, options_.time_zones, replies_).first->second;
}

// -- polls ----------------------------------------------------------------------------------------

void dispatcher::handle_poll(membership::request_token token, kv::poll_request request,
                             const leader_state& leader) {
  const auto refuse = [&](error reason) { replies_.push_back({token, std::move(reason)}); };
  // The worker has seen a later revision, so there must be a newer leader.
  if (leader.store.current_revision() < request.last_received_token)
    return refuse(make_error(errc::no_leader));
  if (leader.store.leases().find(request.lease) == nullptr)
    return refuse(make_error(errc::lease_unknown));
  if (leader.store.leases().size() >= limits::leases_max && !request.results.empty())
    return refuse(make_error(errc::too_many_leases)); // Completed jobs need a lease.
  if (worker_count_ >= limits::queue_workers_max && request.last_received_token == revision{})
    return refuse(make_error(errc::overloaded, "The leader tracks at most 100,000 workers."));
  auto& polled = get_queue_and_mark_changed(request.queue);
  worker_count_ -= polled.worker_count();
  polled.add_poll(token, std::move(request), leader.now_ms);
  worker_count_ += polled.worker_count();
}

void dispatcher::fail_open_polls(const error& reason) {
  for (auto& [name, each] : queues_)
    each.fail_open_polls(reason);
}

// -- the index ------------------------------------------------------------------------------------

key_feed::key_receiver dispatcher::make_index_updater(const leader_state& leader) {
  return [this, &leader](const parsed_key& key, const kv::key_version& now,
                         const kv::key_version* before) {
    get_queue_and_mark_changed(key.queue).state().on_key_changed(key, now, before, leader);
  };
}

void dispatcher::update_index(const leader_state& leader) {
  // A dispatcher entry changes up to four keys per job, so allow four events for each key of the
  // step limit.
  constexpr std::size_t events_per_key = 4;
  if (key_feed_.feed_events(leader.store, events_per_key * options_.indexed_keys_per_step,
                            make_index_updater(leader)))
    return;
  key_feed_ = key_feed{leader.store};
  scan_started_ms_ = leader.now_ms;
  for (auto& [name, each] : queues_)
    each.state() = queue_state{name, options_.time_zones};
}

// -- steps ----------------------------------------------------------------------------------------

bool dispatcher::has_work(const kv::store& store) const {
  return !replies_.empty()
         || (!store.has_unfinished_txn()
             && (!changed_queues_.empty() || !queues_in_round_.empty() || tick_pass_
                 || !key_feed_.is_caught_up(store)));
}

void dispatcher::step(const leader_state& leader, const propose_function& propose) {
  if (leader.store.has_unfinished_txn())
    return;
  update_index(leader);
  if (!key_feed_.is_scan_complete()) {
    key_feed_.scan(leader.store, options_.indexed_keys_per_step, make_index_updater(leader));
    if (key_feed_.is_scan_complete())
      index_build_ms_ = leader.now_ms - scan_started_ms_;
  }
  if (!tick_pass_ && last_tick_ms_ != leader.now_ms)
    start_tick(leader);
  if (tick_pass_)
    continue_tick(leader);
  drop_results(leader, propose);
  if (!key_feed_.is_caught_up(leader.store))
    return;
  for (; !unapplied_entries_.empty() && unapplied_entries_.front().first <= leader.applied_index;
       unapplied_entries_.pop_front())
    changed_queues_.insert(std::move(unapplied_entries_.front().second));
  if (queues_in_round_.empty())
    queues_in_round_.swap(changed_queues_);
  for (std::size_t work = 0; work < work_per_step_max && !queues_in_round_.empty();)
    work += step_queue(queues_in_round_.extract(queues_in_round_.begin()).value(), leader, propose);
}

void dispatcher::start_tick(const leader_state& leader) {
  last_tick_ms_ = leader.now_ms;
  const bool clock_was_set_back = leader.wall_ms + clock_jitter_tolerance_ms
                                  < std::exchange(last_tick_wall_ms_, leader.wall_ms);
  const bool sweeps = leader.now_ms - last_worker_sweep_ms_ >= worker_sweep_interval_ms;
  if (sweeps) {
    last_worker_sweep_ms_ = leader.now_ms;
    for (auto next = result_leases_.begin(); next != result_leases_.end();)
      next = leader.now_ms >= next->second.usable_until_ms ? result_leases_.erase(next)
                                                           : std::next(next);
  }
  tick_pass_ = tick_pass{{}, clock_was_set_back, sweeps};
}

void dispatcher::continue_tick(const leader_state& leader) {
  const bool sweeps = tick_pass_->sweeps_workers;
  auto next = queues_.lower_bound(tick_pass_->next_queue);
  for (std::size_t work = 0; work < work_per_step_max && next != queues_.end();) {
    auto& [name, entry] = *next;
    work += work_per_queue + entry.worker_count();
    if (tick_pass_->rechecks_schedules)
      entry.state().recheck_schedules();
    if (sweeps) {
      worker_count_ -= entry.worker_count();
      entry.remove_dead_workers(leader.store);
      worker_count_ += entry.worker_count();
    }
    if (!key_feed_.is_caught_up(leader.store))
      entry.expire_polls(leader.now_ms);
    else if (entry.needs_step(leader))
      changed_queues_.insert(name);
    next = sweeps && entry.empty() ? queues_.erase(next) : std::next(next);
  }
  if (next == queues_.end())
    tick_pass_.reset();
  else
    tick_pass_->next_queue = next->first;
}

void dispatcher::drop_results(const leader_state& leader, const propose_function& propose) {
  if (leader.excess_memory_bytes == 0 || leader.now_ms < next_drop_ms_
      || leader.applied_index < last_drop_index_)
    return;
  next_drop_ms_ = leader.now_ms + result_drop_interval_ms;
  txn_builder batch;
  const auto count = result_dropper_.drop_results(leader.store, leader.excess_memory_bytes,
                                                  options_.indexed_keys_per_step, batch);
  if (count == 0)
    return;
  if (const auto index = propose({{}, {std::move(batch).build()}})) {
    last_drop_index_ = *index;
    dropped_result_count_ += count;
  }
}

dispatcher::result_lease& dispatcher::current_result_lease(std::uint64_t retention_ms,
                                                           const leader_state& leader) {
  auto& out = result_leases_[retention_ms];
  const bool was_revoked = out.grant_index <= leader.applied_index
                           && leader.store.leases().find(out.id) == nullptr;
  if (!out.grant_index || was_revoked || out.attached_key_count >= keys_per_result_lease_max
      || leader.now_ms >= out.usable_until_ms)
    out = {kv::random_lease_id(rng_.next()),
           {},
           0,
           leader.now_ms + retention_ms / result_lease_window_divisor};
  return out;
}

std::size_t dispatcher::step_queue(const std::string& name, const leader_state& leader,
                                   const propose_function& propose) {
  const auto found = queues_.find(name);
  if (found == queues_.end())
    return work_per_queue;
  auto& stepped = found->second;
  const auto own_retention_ms = stepped.state().result_retention_ms();
  const auto retention_ms = own_retention_ms == 0
                              ? options_.result_retention_ms
                              : std::max(own_retention_ms, limits::lease_ttl_ms_min);
  auto& lease = current_result_lease(retention_ms, leader);
  dispatch_entry entry{leader, lease.id};
  stepped.build_log_entry(leader, rng_, entry);
  kv::dispatch changes{{}, entry.take_transactions()};
  const bool grants = entry.completed_job_count() != 0 && !lease.grant_index;
  if (grants)
    changes.completed_jobs_lease = {lease.id,
                                    retention_ms + retention_ms / result_lease_window_divisor};
  const auto index = changes.transactions.empty() ? result<log_index>{log_index{}}
                                                  : propose(std::move(changes));
  if (index && *index) {
    unapplied_entries_.emplace_back(*index, name);
    lease.attached_key_count += entry.completed_job_count();
    if (grants)
      lease.grant_index = *index;
  }
  stepped.on_proposed(index, leader.wall_ms);
  stepped.send_replies(leader);
  // If the proposal was refused, the next tick retries instead.
  if (index && stepped.has_pending_work(leader))
    changed_queues_.insert(name);
  return work_per_queue + stepped.worker_count() + entry.work();
}

// -- observers ------------------------------------------------------------------------------------

result<kv::queue_list_reply> dispatcher::list_queues(
  const std::string& from, const leader_state& leader,
  const std::function<bool(const queue_keys&)>& may_read) const {
  if (!key_feed_.is_scan_complete())
    return make_error(errc::no_leader, "The leader is still indexing the queues.");
  kv::queue_list_reply out;
  for (auto next = queues_.lower_bound(from); next != queues_.end(); ++next) {
    const auto& [name, each] = *next;
    if (!may_read(each.state().keys()))
      continue;
    auto summary = each.summary(leader);
    if (each.state().empty() && summary.worker_count == 0)
      continue;
    if (out.queues.size() == limits::queues_per_page_max) {
      out.next_start_name = name;
      break;
    }
    summary.name = name;
    out.queues.push_back(std::move(summary));
    if (const auto count = each.state().postponed().count_overdue(leader.now_ms); count != 0) {
      out.postponed_counts.resize(out.queues.size());
      out.postponed_counts.back() = count;
    }
  }
  return out;
}

void dispatcher::add_oldest_claims(kv::queue_list_reply& page, std::uint64_t count,
                                   std::uint64_t wall_ms) const {
  constexpr std::uint64_t count_max = 1'000;
  count = std::min(count, count_max);
  if (count == 0)
    return;
  std::multimap<revision, kv::claim_age> oldest;
  for (const auto& queue : page.queues)
    for (const auto& [job, claim] : queues_.at(queue.name).state().index().claims()) {
      if (oldest.size() == count && claim.token >= oldest.rbegin()->first)
        continue;
      oldest.emplace(claim.token,
                     kv::claim_age{queue.name, job, wall_ms - std::min(wall_ms, claim.since_ms)});
      if (oldest.size() > count)
        oldest.erase(std::prev(oldest.end()));
    }
  for (auto& [token, claim] : oldest)
    page.oldest_claims.push_back(std::move(claim));
}

std::uint64_t dispatcher::index_memory_bytes() const noexcept {
  std::uint64_t out = 0;
  for (const auto& [name, each] : queues_)
    out += each.state().index().memory_bytes();
  return out;
}

} // namespace quorate::queues
