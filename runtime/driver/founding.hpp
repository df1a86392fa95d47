// How an unprovisioned node founds a cluster of which it is the first member: it asks its seeds
// whether they belong to one, and if none does, writes the first entry, which it commits alone.
//
// Thread safety: none. Complexity: O(seeds) for each event.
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
    create_cluster, ///< No seed has a cluster: the first entry is to be written.
    give_up,        ///< Another node founds one or has one, says `why`.
  };

  struct outcome {
    decision action = decision::wait;
    error reason;
  };

  solo_bootstrap(membership::provision_request request, const options& settings,
                 std::uint64_t now_ms);

  // -- the seeds ----------------------------------------------------------------------------------

  /// Those that haven't said that they have no cluster. They are asked with each tick: one that
  /// starts together with this node hears the second question.
  const std::vector<std::string>& pending_seeds() const noexcept {
    return pending_seeds_;
  }
  /// A node there asks the same. Returns whether it has to be asked back, because it may be
  /// founding a cluster, too, or have one.
  bool on_probe(const std::string& address);
  outcome on_reply(const std::string& from, const discover_reply& response);
  /// The seeds have had their time.
  bool is_due(std::uint64_t now_ms) const noexcept {
    return now_ms >= deadline_ms_;
  }

  // -- the first entry ----------------------------------------------------------------------------

  const std::string& cluster_name() const noexcept {
    return request_.cluster_name;
  }
  /// Makes the entry, for a write that the caller numbers. Errors: those of `make_provision`.
  result<storage::write_batch> make_first_write(const membership::cluster_identity& identity,
                                                const membership::initial_member& self);
  void set_write_sequence(storage::write_sequence sequence) noexcept {
    sequence_ = sequence;
  }
  bool is_writing() const noexcept {
    return writing_;
  }
  storage::write_sequence sequence() const noexcept {
    return sequence_;
  }
  /// The log that begins with the entry, once that is durable.
  const raft::entry& first_entry() const noexcept {
    return first_entry_;
  }
  const storage::hard_state& state() const noexcept {
    return state_;
  }

  // -- who wants it -------------------------------------------------------------------------------

  void add_caller(request_token token) {
    callers_.push_back(token);
  }
  const std::vector<request_token>& callers() const noexcept {
    return callers_;
  }

private:
  std::string address_; ///< This node's.
  membership::provision_request request_;
  std::vector<request_token> callers_;
  std::uint64_t deadline_ms_;
  std::vector<std::string> pending_seeds_;
  bool writing_ = false;
  storage::write_sequence sequence_{};
  raft::entry first_entry_;
  storage::hard_state state_;
};

} // namespace quorate::driver
