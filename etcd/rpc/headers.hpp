// The header of each response: which cluster and member it is from, and the store's revision.
#pragma once

#include "etcd/proto/rpc.pb.h"

#include <quorate/status.hpp>
#include <quorate/types.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <utility>

namespace quorate::etcd {

namespace pb = ::etcdserverpb;

/// Never zero for a cluster that has a fingerprint: etcd's clients take zero for "not set".
std::uint64_t etcd_cluster_id(const fingerprint& x) noexcept;

/// Etcd numbers its members by 64 bits, and programs expect long numbers. In hexadecimal, as
/// etcdctl shows and takes them, ours end with the node's: 100000003 is node 3.
constexpr std::uint64_t etcd_member_id(node_id x) noexcept {
  return x ? (std::uint64_t{1} << 32U) | x.value : 0;
}

/// What `member add` answers for a node that has no id yet: eight drawn digits behind a 2.
constexpr std::uint64_t provisional_member_id(std::uint32_t random_bits) noexcept {
  return (std::uint64_t{2} << 32U) | random_bits;
}

/// None, if no member has that number.
constexpr node_id node_of(std::uint64_t member) noexcept {
  return node_id{(member >> 32U) == 1 ? static_cast<std::uint32_t>(member) : 0};
}

/// Thread safety: all methods may be called from any thread.
class headers {
public:
  /// `current_term`: as that of `cluster`.
  explicit headers(std::function<term()> current_term = {})
    : current_term_(std::move(current_term)) {
    // nop
  }

  /// Takes over the cluster, the member and the term.
  void update(const node_status& status) noexcept;
  /// To be called with each revision that the store is known to have had.
  void note_revision(revision at) noexcept;

  /// The newest revision that is known here.
  revision newest() const noexcept {
    return revision{newest_.load(std::memory_order_relaxed)};
  }
  std::uint64_t member() const noexcept {
    return member_.load(std::memory_order_relaxed);
  }
  /// Whether all of it is known. A node without a log has no term before it joins.
  bool is_complete() const noexcept {
    return complete_.load(std::memory_order_relaxed);
  }

  void fill(pb::ResponseHeader& header, revision store_revision) const;
  /// The same, after `note_revision(at)`.
  void fill_and_record_revision(pb::ResponseHeader& to, revision at);
  /// For responses that belong to no revision of their own.
  void fill(pb::ResponseHeader& to) const {
    fill(to, newest());
  }

private:
  const std::function<term()> current_term_;
  std::atomic<std::uint64_t> cluster_{0};
  std::atomic<std::uint64_t> member_{0};
  std::atomic<std::uint64_t> term_{0};
  std::atomic<std::uint64_t> newest_{0};
  std::atomic<bool> complete_{false};
};

} // namespace quorate::etcd
