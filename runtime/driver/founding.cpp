#include "runtime/driver/founding.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/membership/plan.hpp"

#include <algorithm>
#include <memory>
#include <utility>

namespace quorate::driver {

founding::founding(membership::provision_request request, const options& from, std::uint64_t now_ms)
  : address_(from.address),
    request_(std::move(request)) {
  if (request_.cluster_name.empty())
    request_.cluster_name = from.cluster_name;
  for (const auto& seed : from.seeds)
    if (seed != address_)
      unanswered_.push_back(seed);
  decide_ms_ = now_ms + (unanswered_.empty() ? 0 : from.discover_ms);
}

bool founding::asked_by(const std::string& address) {
  if (std::find(unanswered_.begin(), unanswered_.end(), address) != unanswered_.end())
    return false;
  unanswered_.push_back(address);
  return true;
}

/// Of several nodes that found a cluster at the same time, the one with the lowest address does. A
/// seed that answers from another address is waited for until `is_due`.
founding::verdict founding::on_answer(const std::string& from, const discover_reply& answer) {
  if (answer.cluster)
    return {decision::give_up,
            make_error(errc::peer_has_cluster,
                       from + " belongs to cluster " + answer.cluster_name + " ("
                         + to_string(answer.cluster)
                         + "): join that cluster, or remove the node from the seeds.")};
  if (!answer.cluster_name.empty() && from < address_)
    return {decision::give_up, make_error(errc::peer_has_cluster,
                                          from + " is bootstrapping cluster " + answer.cluster_name
                                            + " right now, and this node joins it.")};
  unanswered_.erase(std::remove(unanswered_.begin(), unanswered_.end(), from), unanswered_.end());
  return {unanswered_.empty() ? decision::found : decision::wait, {}};
}

result<storage::write_batch> founding::begin(const membership::cluster_identity& identity,
                                             const membership::founder& self) {
  auto change = membership::make_provision(identity, self, request_.policy);
  if (!change)
    return change.error();
  first_.index = log_index{1};
  first_.entry_term = quorate::term{1};
  first_.kind = raft::entry_kind::membership;
  first_.payload = shared_bytes{base::encode(*change)};
  first_.config = std::make_shared<const raft::configuration>(change->config);
  state_ = {quorate::term{1}, {}, log_index{1}};
  writing_ = true;
  storage::write_batch out;
  out.state = state_;
  out.entries = {first_};
  return out;
}

} // namespace quorate::driver
