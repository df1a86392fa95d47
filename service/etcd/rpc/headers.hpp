// Fills response headers with the cluster id, member id, term and store revision.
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

/// Derives etcd's cluster id. A valid fingerprint never yields zero, which clients treat as unset.
std::uint64_t etcd_cluster_id(const fingerprint& x) noexcept;

/// Derives etcd's 64-bit member id, which tools expect to be large. In etcdctl's hexadecimal
/// notation it ends with the node id: 100000003 is node 3.
constexpr std::uint64_t etcd_member_id(node_id x) noexcept {
  return x ? (std::uint64_t{1} << 32U) | x.value : 0;
}

/// Returns the member id that `member add` reports before the node has an id: a 2 followed by eight
/// random hex digits.
constexpr std::uint64_t provisional_member_id(std::uint32_t random_bits) noexcept {
  return (std::uint64_t{2} << 32U) | random_bits;
}

/// Inverse of `etcd_member_id`. Returns zero for any other id.
constexpr node_id node_id_of_member(std::uint64_t member) noexcept {
  return node_id{(member >> 32U) == 1 ? static_cast<std::uint32_t>(member) : 0};
}

/// Thread safety: all methods may be called from any thread.
class headers {
public:
  /// `current_term` optionally returns the local node's Raft term without blocking.
  explicit headers(std::function<term()> current_term = {})
    : current_term_(std::move(current_term)) {
    // nop
  }

  /// Updates the cluster id, member id and term from `status`.
  void update(const node_status& status) noexcept;
  /// Records a revision that the store has reached.
  void record_revision(revision at) noexcept;

  /// Returns the newest store revision that this endpoint has seen.
  revision newest_revision() const noexcept {
    return revision{newest_revision_.load(std::memory_order_relaxed)};
  }
  std::uint64_t member_id() const noexcept {
    return member_id_.load(std::memory_order_relaxed);
  }
  /// Returns whether the cluster id, member id and term are all known. A node without a log has no
  /// term before it joins.
  bool has_ids_and_term() const noexcept {
    return has_ids_and_term_.load(std::memory_order_relaxed);
  }

  void fill(pb::ResponseHeader& header, revision store_revision) const;
  /// Fills the header with revision `at`, and records that the store has reached that revision.
  void fill_and_record_revision(pb::ResponseHeader& to, revision at);
  /// Fills the header with the newest known revision.
  void fill(pb::ResponseHeader& to) const {
    fill(to, newest_revision());
  }

private:
  const std::function<term()> current_term_;
  std::atomic<std::uint64_t> cluster_id_{0};
  std::atomic<std::uint64_t> member_id_{0};
  std::atomic<std::uint64_t> polled_term_{0};
  std::atomic<std::uint64_t> newest_revision_{0};
  std::atomic<bool> has_ids_and_term_{false};
};

} // namespace quorate::etcd
