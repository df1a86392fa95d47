// Runs the production `watch_client` over simulated connections. Nodes pause and connections break
// on either side, so that watch starts, cancellations and replies are reordered.
//
// Thread safety: not thread-safe.
#pragma once

#include "messages/watch.hpp"
#include "runtime/base/random.hpp"
#include "runtime/client/watch_client.hpp"
#include "runtime/kv/watches.hpp"
#include "tests/sim/cluster/world.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace quorate::sim {

class watch_connections {
public:
  using update_handler = std::function<void(kv::watch_id, const client_side::watch_notification&)>;

  /// Keeps a reference to `rng`, which must outlive this object.
  watch_connections(world& in, base::random& rng, update_handler on_update);

  /// Call `perform_client_effects` after using the returned client.
  client_side::watch_client& client() noexcept {
    return client_;
  }
  void perform_client_effects();
  void break_connection();

  void run_later(micros about, std::function<void()> task);
  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

private:
  struct connection {
    kv::watcher_id id{};
    std::uint64_t number = 0;                      ///< Unique among this client's connections.
    std::vector<kv::watch_id> watch_attempt_ids{}; ///< Watch attempts started on this connection.
  };

  void on_wakeup_timer();
  void send(const std::string& address, const kv::watch_request_batch& calls);
  void connect(const std::string& address);
  void fail_watches_as_unreachable(const std::string& from, const kv::watch_request_batch& calls);

  world& world_;
  base::random& rng_;
  update_handler on_update_;
  client_side::watch_client client_;
  std::map<std::string, connection> connections_; ///< By address.
  /// If the last received message confirmed the start of a watch, that watch's id; otherwise zero.
  kv::watch_id last_started_watch_{};
  std::uint64_t last_connection_number_ = 0;
  std::uint64_t wake_at_ms_ = ~std::uint64_t{0};
};

} // namespace quorate::sim
