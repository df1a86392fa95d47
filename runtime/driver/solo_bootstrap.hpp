// Bootstraps a cluster with this node as its only member. The node probes its seeds, and if none of
// them has a cluster, writes the first log entry and commits it alone.
//
// Thread safety: not thread-safe. Complexity: O(seeds) for each event.
#pragma once

#include "quorate/result.hpp"
#include "messages/membership.hpp"
#include "messages/node.hpp"
#include "messages/storage.hpp"
#include "runtime/driver/effects.hpp"
#include "runtime/driver/options.hpp"

#include <cstdint>
#include <string>
#include <vector>

namespace quorate::driver {

class solo_bootstrap {
public:
  enum class decision {
    wait,
    create_cluster, ///< No seed has a cluster: write the first entry.
    give_up,        ///< Another node has a cluster, or is bootstrapping one.
  };

  struct discovery_outcome {
    decision action = decision::wait;
    error reason;
  };

  solo_bootstrap(membership::provision_request request, const options& settings,
                 std::uint64_t now_ms);

  // -- the seeds ----------------------------------------------------------------------------------

  /// Returns the seeds that haven't replied yet. They are probed on every tick, because a seed that
  /// starts together with this node may miss the first probe.
  const std::vector<std::string>& pending_seeds() const noexcept {
    return pending_seeds_;
  }
  /// Handles a probe from another node, which may be bootstrapping too or have a cluster. Returns
  /// whether this node must probe it in return.
  bool on_probe(const std::string& address);
  discovery_outcome on_reply(const std::string& from, const discover_reply& response);
  /// Returns whether the wait for the seeds has timed out.
  bool has_discovery_timed_out(std::uint64_t now_ms) const noexcept {
    return now_ms >= discovery_deadline_ms_;
  }

  // -- the first entry ----------------------------------------------------------------------------

  const std::string& cluster_name() const noexcept {
    return request_.cluster_name;
  }
  /// Builds the write batch with the first entry; the caller assigns its sequence number. Errors:
  /// see `make_bootstrap_delta`.
  result<storage::write_batch> make_first_entry_batch(const membership::cluster_identity& identity,
                                                      const membership::initial_member& self);
  void set_write_sequence(storage::write_sequence sequence) noexcept {
    write_sequence_ = sequence;
  }
  bool is_writing_first_entry() const noexcept {
    return is_writing_first_entry_;
  }
  storage::write_sequence write_sequence() const noexcept {
    return write_sequence_;
  }
  /// The entry and hard state with which the replica starts once the write is durable.
  const raft::entry& first_entry() const noexcept {
    return first_entry_;
  }
  const storage::hard_state& initial_hard_state() const noexcept {
    return initial_hard_state_;
  }

  // -- waiting requests ---------------------------------------------------------------------------

  void add_waiting_request(request_token token) {
    waiting_requests_.push_back(token);
  }
  const std::vector<request_token>& waiting_requests() const noexcept {
    return waiting_requests_;
  }

private:
  std::string address_; ///< The local node's address.
  membership::provision_request request_;
  std::vector<request_token> waiting_requests_;
  std::uint64_t discovery_deadline_ms_;
  std::vector<std::string> pending_seeds_;
  bool is_writing_first_entry_ = false;
  storage::write_sequence write_sequence_{};
  raft::entry first_entry_;
  storage::hard_state initial_hard_state_;
};

} // namespace quorate::driver
