// Simulates an administrator who changes users, roles and permissions and toggles auth, and the
// affected users, who write, watch and read locally at every node, even during restarts.
//
// Thread safety: not thread-safe.
#pragma once

#include "tests/sim/clients/caller.hpp"
#include "tests/sim/clients/clients.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <string>

namespace quorate::sim {

class auth_user final : public caller {
public:
  auth_user(world& in, base::random rng, workload& shared) : caller(in, rng), workload_(shared) {
    // nop
  }

  void begin();
  void stop();

private:
  void send_next_auth_change();
  auth::change random_auth_change();
  principal random_user();
  std::string random_auth_key();
  void write_as_random_user(std::size_t leader);
  void read_at_every_node();
  void check_read_authorization(std::size_t node, log_index request_index, const principal& user,
                                const std::string& key, errc outcome);
  log_index replica_admission_index(const process& node) const;
  void start_random_watch();

  workload& workload_;
  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
  /// For each node's disk, the highest log index whose auth state the node has enforced on a read.
  /// Kept across restarts.
  std::map<storage_id, log_index> enforced_auth_index_;
  std::deque<kv::watcher_id> watchers_;
};

} // namespace quorate::sim
