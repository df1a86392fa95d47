#include "runtime/driver/solo_bootstrap.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/membership/plan.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace quorate::driver {

solo_bootstrap::solo_bootstrap(membership::provision_request request, const options& settings,
                               std::uint64_t now_ms)
  : address_(settings.address),
    request_(std::move(request)) {
  if (request_.cluster_name.empty())
    request_.cluster_name = settings.cluster_name;
  for (const auto& seed : settings.seeds)
    if (seed != address_)
      pending_seeds_.push_back(seed);
  discovery_deadline_ms_ = now_ms + (pending_seeds_.empty() ? 0 : settings.discovery_timeout_ms);
}

bool solo_bootstrap::on_probe(const std::string& address) {
  if (std::find(pending_seeds_.begin(), pending_seeds_.end(), address) != pending_seeds_.end())
    return false;
  pending_seeds_.push_back(address);
  return true;
}

/// If several nodes bootstrap concurrently, the node with the lowest address wins. A seed whose
/// reply comes from an address other than the configured one stays pending until the discovery
/// timeout.
solo_bootstrap::discovery_outcome solo_bootstrap::on_reply(const std::string& from,
                                                           const discover_reply& response) {
  if (response.cluster)
    return {decision::give_up,
            make_error(errc::peer_has_cluster,
                       from + " belongs to cluster " + response.cluster_name + " ("
                         + to_string(response.cluster)
                         + "): join that cluster, or remove the node from the seeds.")};
  if (!response.cluster_name.empty() && from < address_)
    return {decision::give_up,
            make_error(errc::peer_has_cluster, from + " is bootstrapping cluster "
                                                 + response.cluster_name
                                                 + " right now, and this node joins it.")};
  pending_seeds_.erase(std::remove(pending_seeds_.begin(), pending_seeds_.end(), from),
                       pending_seeds_.end());
  return {pending_seeds_.empty() ? decision::create_cluster : decision::wait, {}};
}

result<storage::write_batch> solo_bootstrap::make_first_entry_batch(
  const membership::cluster_identity& identity, const membership::initial_member& self) {
  auto change = membership::make_bootstrap_delta(identity, self, request_.policy);
  if (!change)
    return change.error();
  first_entry_.index = log_index{1};
  first_entry_.entry_term = quorate::term{1};
  first_entry_.kind = raft::entry_kind::membership;
  first_entry_.payload = shared_bytes{base::encode(*change)};
  first_entry_.config = std::make_shared<const raft::configuration>(change->config);
  initial_hard_state_ = {quorate::term{1}, {}, log_index{1}};
  is_writing_first_entry_ = true;
  storage::write_batch out;
  out.state = initial_hard_state_;
  out.entries = {first_entry_};
  return out;
}

} // namespace quorate::driver
