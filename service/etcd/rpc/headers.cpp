#include "service/etcd/rpc/headers.hpp"

#include <algorithm>

namespace quorate::etcd {

std::uint64_t etcd_cluster_id(const fingerprint& x) noexcept {
  if (!x)
    return 0;
  const auto mixed = x.high ^ x.low;
  return mixed != 0 ? mixed : x.high;
}

void headers::update(const node_status& status) noexcept {
  if (status.cluster)
    cluster_id_.store(etcd_cluster_id(status.cluster), std::memory_order_relaxed);
  if (status.id)
    member_id_.store(etcd_member_id(status.id), std::memory_order_relaxed);
  if (status.current_term)
    polled_term_.store(status.current_term.value, std::memory_order_relaxed);
  record_revision(status.store);
  has_ids_and_term_.store(status.cluster && status.id && status.current_term,
                          std::memory_order_relaxed);
}

void headers::record_revision(revision at) noexcept {
  auto before = newest_revision_.load(std::memory_order_relaxed);
  while (before < at.value
         && !newest_revision_.compare_exchange_weak(before, at.value, std::memory_order_relaxed)) {}
}

void headers::fill(pb::ResponseHeader& header, revision store_revision) const {
  header.set_cluster_id(cluster_id_.load(std::memory_order_relaxed));
  header.set_member_id(member_id());
  header.set_raft_term(std::max(polled_term_.load(std::memory_order_relaxed),
                                current_term_ ? current_term_().value : 0));
  header.set_revision(static_cast<std::int64_t>(store_revision.value));
}

void headers::fill_and_record_revision(pb::ResponseHeader& to, revision at) {
  record_revision(at);
  fill(to, at);
}

} // namespace quorate::etcd
