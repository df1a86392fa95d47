#include "etcd/rpc/headers.hpp"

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
    cluster_.store(etcd_cluster_id(status.cluster), std::memory_order_relaxed);
  if (status.id)
    member_.store(etcd_member_id(status.id), std::memory_order_relaxed);
  if (status.current_term)
    term_.store(status.current_term.value, std::memory_order_relaxed);
  note_revision(status.store);
  complete_.store(status.cluster && status.id && status.current_term, std::memory_order_relaxed);
}

void headers::note_revision(revision at) noexcept {
  auto before = newest_.load(std::memory_order_relaxed);
  while (before < at.value
         && !newest_.compare_exchange_weak(before, at.value, std::memory_order_relaxed)) {}
}

void headers::fill(pb::ResponseHeader& header, revision store_revision) const {
  header.set_cluster_id(cluster_.load(std::memory_order_relaxed));
  header.set_member_id(member());
  header.set_raft_term(
    std::max(term_.load(std::memory_order_relaxed), current_term_ ? current_term_().value : 0));
  header.set_revision(static_cast<std::int64_t>(store_revision.value));
}

void headers::fill_and_record_revision(pb::ResponseHeader& to, revision at) {
  note_revision(at);
  fill(to, at);
}

} // namespace quorate::etcd
