// Users of the production client's watches (runtime/client/watch_client): what they are told,
// compared with the log. Nodes stand still, and connections break at either end, so that begins,
// ends and answers overtake each other.
//
// Thread safety: none.
#pragma once

#include "messages/watch.hpp"
#include "runtime/base/random.hpp"
#include "runtime/client/watch_client.hpp"
#include "runtime/kv/watches.hpp"
#include "tests/sim/clients.hpp"
#include "tests/sim/expected_events.hpp"
#include "tests/sim/world.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <vector>

namespace quorate::sim {

class watch_user {
public:
  watch_user(world& in, base::random draw, const workload& shared);

  void begin();
  /// It goes on watching, but changes its mind no more.
  void calm_down() {
    calm_ = true;
  }
  /// Nothing is left that it has to be told.
  bool is_up_to_date() const;

private:
  struct watch {
    kv::watch_begin what;
    expected_events events;
    revision at_least{}; ///< It begins behind this one, unless it says where.
    revision asked{};    ///< It wants to know when it has come so far.
    bool begun = false;
    bool served = true; ///< Unless it was told otherwise.
  };
  struct connection {
    kv::watcher_id id{};
    std::uint64_t number = 0;             ///< Of all that it has made.
    std::vector<kv::watch_id> attempts{}; ///< That were begun by it.
  };

  void add_watch(kv::watch_begin what);
  void change_mind();
  void later(micros about, std::function<void()> what);

  void work();
  void wake();
  void send(const std::string& to, const kv::watch_calls& calls);
  void connect(const std::string& to);
  void refuse(const std::string& from, const kv::watch_calls& calls);
  void hang_up();

  void on(kv::watch_id id, const client_side::watch_started& said);
  void on(kv::watch_id id, const kv::watch_batch& said);
  void on(kv::watch_id id, const client_side::watch_progress& said);
  void on(kv::watch_id id, const client_side::watch_service& said);
  void on(kv::watch_id id, const error& said);

  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

  world& world_;
  base::random draw_;
  const workload& shared_;
  client_side::watch_client watching_;
  std::map<kv::watch_id, watch> all_;
  std::map<std::string, connection> connections_; ///< By address.
  kv::watch_id begins_{}; ///< By the word that was heard last; none: it said something else.
  std::uint64_t last_id_ = 0;
  std::uint64_t last_connection_ = 0;
  std::uint64_t wake_at_ms_ = ~std::uint64_t{0};
  bool calm_ = false;
};

} // namespace quorate::sim
