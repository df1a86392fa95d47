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
  auth_user(world& in, base::random rng, workload& shared) : caller(in, rng), shared_(shared) {
    // nop
  }

  void begin();
  void stop();

private:
  void administer();
  auth::change random_change();
  principal random_user();
  std::string random_auth_key();
  void write(std::size_t leader);
  void read_everywhere();
  void check_read(std::size_t node, log_index request_index, const principal& user,
                  const std::string& key, errc outcome);
  log_index admission_of(const process& node) const;
  void watch();

  workload& shared_;
  kv::session_id session_{};
  std::uint64_t sequence_ = 0;
  /// For each disk, the highest log index that has authorized a read, across restarts.
  std::map<storage_id, log_index> enforced_;
  std::deque<kv::watcher_id> watchers_;
};

} // namespace quorate::sim
