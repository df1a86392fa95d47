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
  using news_handler = std::function<void(kv::watch_id, const client_side::watch_notification&)>;

  /// `draw` is its owner's.
  watch_connections(world& in, base::random& draw, news_handler told);

  /// What is asked of it takes effect with `work`.
  client_side::watch_client& client() noexcept {
    return watching_;
  }
  void work();
  void hang_up();

  void later(micros about, std::function<void()> what);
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
  void send(const std::string& to, const kv::watch_calls& calls);
  void connect(const std::string& to);
  void refuse(const std::string& from, const kv::watch_calls& calls);

  world& world_;
  base::random& draw_;
  news_handler told_;
  client_side::watch_client watching_;
  std::map<std::string, connection> connections_; ///< By address.
  kv::watch_id begins_{}; ///< By the word that was heard last; none: it said something else.
  std::uint64_t last_connection_ = 0;
  std::uint64_t wake_at_ms_ = ~std::uint64_t{0};
};

} // namespace quorate::sim
