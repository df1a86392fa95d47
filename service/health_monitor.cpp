#include "service/health_monitor.hpp"

#include "platform/threads.hpp"

#include <quorate/internal/health_facts.hpp>

#include <ctime>
#include <future>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::chrono::seconds application_facts_timeout{5};
constexpr std::chrono::milliseconds recent_health_wait{200};
/// How much older than `age_max` a sample of `recent` may be.
constexpr std::chrono::seconds recent_health_extra_age{10};

health_sample make_health_sample(health_facts facts, const node_status& local,
                                 replica_reports replicas = {}) {
  facts.certificates.insert(facts.certificates.begin(), {local.name, {certificates_of(local), {}}});
  facts.now_s = static_cast<std::int64_t>(std::time(nullptr));
  auto findings = assess_health(facts);
  return {std::move(findings), std::move(facts.certificates), std::move(replicas.statuses)};
}

} // namespace

health_monitor::health_monitor(const service_sources& sources, std::chrono::milliseconds age_max,
                               std::chrono::milliseconds timeout)
  : sources_(sources),
    age_max_(age_max),
    timeout_(timeout),
    sampler_([this] { return result<health_sample>{collect()}; }, {}) {
  // nop
}

health_monitor::sample health_monitor::current(const node_status& local) {
  return get(local, timeout_ + health_confirmation_time, age_max_);
}

health_monitor::sample health_monitor::recent(const node_status& local) {
  return get(local, recent_health_wait, age_max_ + recent_health_extra_age);
}

health_monitor::sample health_monitor::get(const node_status& local, std::chrono::milliseconds wait,
                                           std::chrono::milliseconds fallback_age_max) {
  const auto unknown = [&](errc code, const char* cause) {
    return std::make_shared<const health_sample>(
      make_health_sample(unknown_health_facts(make_error(code, cause)), local));
  };
  if (!local.leader)
    return unknown(errc::no_leader, "There is no leader.");
  {
    const std::lock_guard guard{mutex_};
    local_ = local;
  }
  auto found = sampler_.get(age_max_, wait);
  if (!*found)
    found = sampler_.newest(fallback_age_max);
  return found ? sample{found, &**found}
               : unknown(errc::deadline_exceeded, "The check hasn't finished yet.");
}

health_sample health_monitor::collect() {
  const auto local = [this] {
    const std::lock_guard guard{mutex_};
    return local_;
  }();
  auto page = sources_.members->find_nodes({});
  if (!page) {
    previous_ = {};
    return make_health_sample(unknown_health_facts(page.error()), local);
  }
  std::vector<std::pair<node_id, std::future<result<node_status>>>> pending;
  for (const auto& row : page->nodes.rows)
    if (sources_.status_of && row.record.id != local.id && !row.record.lost
        && pending.size() < queried_replicas_max)
      pending.emplace_back(row.record.id,
                           platform::call_on_new_thread("q.status", [this, node = row.record] {
                             return sources_.status_of(node);
                           }));
  previous_ = read_application_facts(*sources_.store, application_facts_timeout, previous_);
  replica_reports replicas;
  for (auto& [node, reply] : pending)
    replicas.statuses.emplace(node, reply.get());
  auto certificates = certificates_of_replicas(page->nodes, replicas);
  replicas.statuses.emplace(local.id, local);
  auto members_down = assess_replicas(page->nodes, replicas).members_down;
  return make_health_sample(
    {previous_, std::move(page->nodes), std::move(members_down), std::move(certificates)}, local,
    std::move(replicas));
}

replica_reports health_sample::reports_with(const node_status& local,
                                            std::optional<health_report> probe) const {
  replica_reports out{statuses, std::move(probe)};
  // A member that has stored the probe has returned since this sample.
  if (out.probe)
    for (const auto& member : out.probe->nodes)
      if (const auto found = out.statuses.find(member.node);
          member.written && found != out.statuses.end() && !found->second)
        out.statuses.erase(found);
  out.statuses.insert_or_assign(local.id, local);
  return out;
}

} // namespace quorate::service
