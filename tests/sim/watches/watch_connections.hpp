// The production client's watches (runtime/client/watch_client), with a connection to each node
// that it has asked. Nodes stand still, and connections break at either end, so that begins, ends
// and answers overtake each other.
//
// Thread safety: none.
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

  /// `draw` is its owner's.
  watch_connections(world& in, base::random& rng, update_handler on_update);

  /// What is asked of it takes effect with `work`.
  client_side::watch_client& client() noexcept {
    return client_;
  }
  void run_effects();
  void break_connection();

  void run_later(micros about, std::function<void()> task);
  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

private:
  struct connection {
    kv::watcher_id id{};
    std::uint64_t number = 0;             ///< Of all that it has made.
    std::vector<kv::watch_id> attempts{}; ///< That were begun by it.
  };

  void wake();
  void send(const std::string& address, const kv::watch_calls& calls);
  void connect(const std::string& address);
  void refuse(const std::string& from, const kv::watch_calls& calls);

  world& world_;
  base::random& rng_;
  update_handler on_update_;
  client_side::watch_client client_;
  std::map<std::string, connection> connections_; ///< By address.
  kv::watch_id last_started_{}; ///< By the word that was heard last; none: it said something else.
  std::uint64_t last_connection_ = 0;
  std::uint64_t wake_at_ms_ = ~std::uint64_t{0};
};

} // namespace quorate::sim
