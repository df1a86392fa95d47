#include "runtime/queues/queue_index.hpp"

#include "runtime/base/debug_check.hpp"
#include "runtime/queues/records.hpp"

#include <algorithm>
#include <tuple>

namespace quorate::queues {

bool queue_index::by_priority::operator()(const entry* a, const entry* b) const noexcept {
  return std::tie(b->second.priority, a->second.create_revision, a->second.position, a->first)
         < std::tie(a->second.priority, b->second.create_revision, b->second.position, b->first);
}

bool queue_index::by_due_time::operator()(const entry* a, const entry* b) const noexcept {
  return std::tie(a->second.due_ms, a->first) < std::tie(b->second.due_ms, b->first);
}

// -- changes of the store -------------------------------------------------------------------------

void queue_index::on_job_changed(const std::string& name, const kv::key_version& now,
                                 std::uint64_t wall_ms) {
  const auto record = now ? parse_job_record(now.value.view()) : std::nullopt;
  auto found = jobs_.lower_bound(name);
  const bool is_known = found != jobs_.end() && found->first == name;
  if (is_known)
    dequeue_job(*found);
  if (!record) {
    if (is_known) {
      total_name_bytes_ -= name.size();
      jobs_.erase(found);
    }
    return check_invariants();
  }
  if (!is_known) {
    total_name_bytes_ += name.size();
    found = jobs_.emplace_hint(found, name, job{});
  }
  auto& changed = found->second;
  changed.create_revision = now.create_revision;
  changed.priority = record->priority;
  changed.position = record->position;
  changed.has_delay = record->due_ms != 0;
  changed.due_ms = changed.has_delay ? record->due_ms : wall_ms;
  enqueue_job(*found, wall_ms);
  check_invariants();
}

void queue_index::on_claim_changed(const std::string& name, const kv::key_version& now,
                                   std::uint64_t wall_ms) {
  if (const auto old = claims_.find(name); old != claims_.end()) {
    const auto of_lease = claims_by_lease_.find(old->second.lease);
    of_lease->second.erase({old->second.token, old->first});
    if (of_lease->second.empty())
      claims_by_lease_.erase(of_lease);
    claims_.erase(old);
  }
  if (now) {
    const auto added = claims_.emplace(name, claim{now.lease, now.create_revision, wall_ms}).first;
    claims_by_lease_[now.lease].emplace(now.create_revision, added->first);
  }
  if (const auto found = jobs_.find(name); found != jobs_.end()) {
    dequeue_job(*found);
    enqueue_job(*found, wall_ms);
  }
  check_invariants();
}

void queue_index::on_failed_job_changed(const std::string& name, const kv::key_version& now) {
  if (!now)
    total_name_bytes_ -= failed_job_names_.erase(name) * name.size();
  else if (failed_job_names_.insert(name).second)
    total_name_bytes_ += name.size();
}

void queue_index::enqueue_job(entry& listed, std::uint64_t wall_ms) {
  auto& [name, indexed_job] = listed;
  QUORATE_CHECK(indexed_job.state == job_state::not_queued, "job", name);
  if (indexed_job.is_reserved || claims_.count(name) != 0)
    return;
  if (indexed_job.has_delay && indexed_job.due_ms > wall_ms) {
    indexed_job.state = job_state::delayed;
    delayed_jobs_.insert(&listed);
    return;
  }
  indexed_job.state = job_state::ready;
  ready_jobs_.insert(ready_jobs_.end(), &listed); // New jobs usually belong at the end.
  ++ready_count_by_second_[indexed_job.due_ms / 1'000];
}

void queue_index::dequeue_job(entry& listed) {
  const auto state = std::exchange(listed.second.state, job_state::not_queued);
  if (state == job_state::delayed)
    delayed_jobs_.erase(&listed);
  if (state != job_state::ready && state != job_state::postponed)
    return;
  (state == job_state::ready ? ready_jobs_ : postponed_jobs_).erase(&listed);
  const auto second = ready_count_by_second_.find(listed.second.due_ms / 1'000);
  if (--second->second == 0)
    ready_count_by_second_.erase(second);
}

// -- dispatching ----------------------------------------------------------------------------------

bool queue_index::is_delayed_job_due(std::uint64_t wall_ms) const noexcept {
  return !delayed_jobs_.empty() && (*delayed_jobs_.begin())->second.due_ms <= wall_ms;
}

std::size_t queue_index::make_due_jobs_ready(std::uint64_t wall_ms, std::size_t count_max) {
  std::size_t count = 0;
  for (; count < count_max && is_delayed_job_due(wall_ms); ++count) {
    auto& woken = **delayed_jobs_.begin();
    dequeue_job(woken);
    enqueue_job(woken, wall_ms);
  }
  return count;
}

const std::string* queue_index::next_ready_job() const noexcept {
  return ready_jobs_.empty() ? nullptr : &(*ready_jobs_.begin())->first;
}

void queue_index::postpone_job(const std::string& name) {
  auto& listed = *jobs_.find(name);
  if (listed.second.state != job_state::ready)
    return;
  listed.second.state = job_state::postponed;
  postponed_jobs_.insert(ready_jobs_.extract(&listed));
  check_invariants();
}

const std::string* queue_index::next_postponed_job() const noexcept {
  return postponed_jobs_.empty() ? nullptr : &(*postponed_jobs_.begin())->first;
}

void queue_index::set_job_reserved(const std::string& name, bool is_reserved,
                                   std::uint64_t wall_ms) {
  const auto found = jobs_.find(name);
  if (found == jobs_.end())
    return;
  dequeue_job(*found);
  found->second.is_reserved = is_reserved;
  enqueue_job(*found, wall_ms);
  check_invariants();
}

// -- observers ------------------------------------------------------------------------------------

const queue_index::claim_set& queue_index::claims_of(lease_id lease) const {
  static const claim_set none;
  const auto found = claims_by_lease_.find(lease);
  return found != claims_by_lease_.end() ? found->second : none;
}

const queue_index::claim* queue_index::find_claim(const std::string& name) const {
  const auto found = claims_.find(name);
  return found != claims_.end() ? &found->second : nullptr;
}

std::size_t queue_index::count_claims_after(lease_id lease, revision token) const {
  const auto& claims = claims_of(lease);
  std::size_t out = 0;
  for (auto next = claims.rbegin(); next != claims.rend() && next->first > token; ++next)
    ++out;
  return out;
}

void queue_index::sort_by_start_order(std::vector<kv::assigned_job>& assigned) const {
  std::map<const entry*, kv::assigned_job, by_priority> sorted;
  for (auto& each : assigned) {
    const auto found = jobs_.find(each.claim.name);
    QUORATE_CHECK(found != jobs_.end(), "job", each.claim.name);
    sorted.emplace(&*found, std::move(each));
  }
  assigned.clear();
  for (auto& [listed, each] : sorted)
    assigned.push_back(std::move(each));
}

bool queue_index::has_claim(const kv::job_claim& reported_claim, lease_id lease) const {
  const auto* found = find_claim(reported_claim.name);
  return found != nullptr && found->token == reported_claim.claim_token && found->lease == lease;
}

bool queue_index::has_job_from_schedule(const std::string& schedule) const {
  // A schedule's jobs are named `NAME@TIME`, and all digits sort from '0' to just before ':'.
  const auto first = jobs_.lower_bound(schedule + "@0");
  return first != jobs_.end() && first->first < schedule + "@:";
}

void queue_index::summarize(kv::queue_summary& summary, std::uint64_t wall_ms) const {
  summary.ready_jobs = ready_jobs_.size() + postponed_jobs_.size();
  summary.delayed_jobs = delayed_jobs_.size();
  summary.running_jobs = jobs_.size() - summary.ready_jobs - delayed_jobs_.size();
  summary.failed_jobs = failed_job_names_.size();
  if (!ready_count_by_second_.empty()) {
    const auto wall_s = wall_ms / 1'000;
    summary.oldest_ready_ms = (wall_s - std::min(wall_s, ready_count_by_second_.begin()->first))
                              * 1'000;
  }
}

std::uint64_t queue_index::memory_bytes() const noexcept {
  // Two tree nodes per job: one in `jobs_`, and one in the ready or delayed set.
  constexpr std::uint64_t job_bytes = 144;
  constexpr std::uint64_t claim_bytes = 160;
  constexpr std::uint64_t failed_bytes = 80;
  return jobs_.size() * job_bytes + claims_.size() * claim_bytes
         + failed_job_names_.size() * failed_bytes + total_name_bytes_;
}

// -- invariants -----------------------------------------------------------------------------------

void queue_index::check_invariants() {
  if (!base::should_scan_invariants(jobs_.size() + claims_.size() + failed_job_names_.size()))
    return;
  std::uint64_t name_bytes = 0;
  std::size_t queued = 0;
  std::map<std::uint64_t, std::size_t> ready_by_second;
  for (auto& listed : jobs_) {
    const auto& name = listed.first;
    const auto state = listed.second.state;
    const bool is_taken = listed.second.is_reserved || claims_.count(name) != 0;
    // A claimed or reserved job is never dispatched, and no other job is forgotten.
    QUORATE_CHECK(is_taken == (state == job_state::not_queued), "job", name);
    QUORATE_CHECK((ready_jobs_.count(&listed) != 0) == (state == job_state::ready), "job", name);
    QUORATE_CHECK((postponed_jobs_.count(&listed) != 0) == (state == job_state::postponed), name);
    QUORATE_CHECK((delayed_jobs_.count(&listed) != 0) == (state == job_state::delayed), name);
    if (state == job_state::ready || state == job_state::postponed)
      ++ready_by_second[listed.second.due_ms / 1'000];
    queued += is_taken ? 0 : 1;
    name_bytes += name.size();
  }
  QUORATE_CHECK(queued == ready_jobs_.size() + postponed_jobs_.size() + delayed_jobs_.size(),
                "queued", queued);
  QUORATE_CHECK(ready_by_second == ready_count_by_second_, "ready", ready_jobs_.size());
  for (const auto& name : failed_job_names_)
    name_bytes += name.size();
  QUORATE_CHECK(name_bytes == total_name_bytes_, name_bytes, "counted", total_name_bytes_);
  std::size_t claims = 0;
  for (const auto& [lease, of_lease] : claims_by_lease_) {
    QUORATE_CHECK(!of_lease.empty(), "lease", lease.value);
    for (const auto& [token, name] : of_lease)
      QUORATE_CHECK(has_claim({std::string{name}, token}, lease), "job", name);
    claims += of_lease.size();
  }
  QUORATE_CHECK(claims == claims_.size(), claims, "of", claims_.size());
}

} // namespace quorate::queues
