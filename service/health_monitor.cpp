#include "service/health_monitor.hpp"

#include <quorate/internal/health_facts.hpp>
#include <quorate/internal/node_health.hpp>

#include <ctime>
#include <future>
#include <utility>

namespace quorate::service {

namespace {

constexpr std::chrono::seconds application_facts_timeout{5};
constexpr std::chrono::milliseconds recent_health_wait{200};
/// How much older than `age_max` a sample of `recent` may be.
constexpr std::chrono::seconds recent_health_extra_age{10};
constexpr std::size_t queried_replicas_max = 32;

bool is_working_replica(const node_record& node, const result<node_status>& reply) {
  return reply && reply->id == node.id && reply->halted.code == errc::none && !disk_hangs(*reply)
         && condition_of(*reply) == replica_condition::ready;
}

health_sample make_health_sample(health_facts facts, node_certificates local) {
  facts.certificates.insert(facts.certificates.begin(), std::move(local));
  facts.now_s = static_cast<std::int64_t>(std::time(nullptr));
  auto findings = assess_health(facts);
  return {std::move(findings), std::move(facts.certificates)};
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
  const node_certificates certificates{local.name, {certificates_of(local), {}}};
  const auto unknown = [&](errc code, const char* cause) {
    return std::make_shared<const health_sample>(
      make_health_sample(unknown_health_facts(make_error(code, cause)), certificates));
  };
  if (!local.leader)
    return unknown(errc::no_leader, "There is no leader.");
  {
    const std::lock_guard guard{mutex_};
    local_ = {local.id, certificates};
  }
  auto found = sampler_.get(age_max_, wait);
  if (!*found)
    found = sampler_.newest(fallback_age_max);
  return found ? sample{found, &**found}
               : unknown(errc::deadline_exceeded, "The check hasn't finished yet.");
}

health_sample health_monitor::collect() {
  auto local = [this] {
    const std::lock_guard guard{mutex_};
    return local_;
  }();
  auto facts = read_cluster_facts(local.id);
  previous_ = facts.application;
  return make_health_sample(std::move(facts), std::move(local.certificates));
}

health_facts health_monitor::read_cluster_facts(node_id self) {
  auto page = sources_.members->find_nodes({});
  if (!page)
    return unknown_health_facts(page.error());
  std::vector<std::pair<node_record, std::future<result<node_status>>>> replies;
  for (const auto& row : page->nodes.rows)
    if (sources_.status_of && row.record.id != self && !row.record.lost
        && replies.size() < queried_replicas_max)
      replies.emplace_back(row.record,
                           std::async(std::launch::async, sources_.status_of, row.record));
  health_facts facts;
  facts.application = read_application_facts(*sources_.store, application_facts_timeout, previous_);
  for (auto& [node, pending] : replies) {
    const auto reply = pending.get();
    facts.certificates.push_back(certificates_of(node, reply));
    if (!is_working_replica(node, reply))
      facts.voters_down.push_back(node.id);
  }
  facts.nodes = std::move(page->nodes);
  return facts;
}

} // namespace quorate::service
