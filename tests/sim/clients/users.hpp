// Users of the production client (runtime/client): puts of values that nobody else puts, calls of
// procedures, and what their answers claim, compared with the log. Some reach one node only, which
// forwards the rest.
//
// Thread safety: none.
#pragma once

#include "messages/kv.hpp"
#include "runtime/base/random.hpp"
#include "runtime/client/caller.hpp"
#include "tests/sim/clients/clients.hpp"
#include "tests/sim/cluster/world.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

namespace quorate::sim {

class user {
public:
  user(world& in, base::random draw, workload& shared, std::string name);

  void begin();
  /// It waits for its answers, and asks nothing new.
  void stop() {
    stopped_ = true;
  }

private:
  struct asked {
    std::string key;
    std::string value;    ///< Empty: a read.
    bool is_call = false; ///< Then `value` is its input.
    revision at_least{};
    std::uint64_t deadline_ms = 0;
  };

  void next();
  void call_procedures();
  void wake();
  void work();
  using hears = std::function<void(client_side::reply_content)>;

  void send(const client_side::outgoing_request& request);
  void send_within_reach(const client_side::outgoing_request& request, const hears& then);
  void forward(const std::string& to, const world::question& what, const hears& then);
  void ask(std::size_t node, const world::question& what, const hears& then);
  bool reaches(const std::string& address) const;
  void finished(const client_side::finished_call& call);
  void put_finished(const asked& what, const client_side::client_reply& answer);
  void call_finished(const asked& what, const client_side::client_reply& answer);
  bool may_have_happened(const asked& what, const error& refusal) const;
  void read_finished(const asked& what, const client_side::client_reply& answer);
  std::uint64_t now_ms() const {
    return world_.now() / 1'000;
  }

  world& world_;
  base::random draw_;
  workload& shared_;
  std::string name_;
  client_side::caller_options options_;
  client_side::caller caller_;
  std::size_t reached_ = SIZE_MAX; ///< The only node to which it can connect; the maximum: all.
  std::uint64_t next_call_ = 1;
  std::uint64_t wake_at_ms_ = ~std::uint64_t{0};
  std::map<client_side::call_id, asked> calls_;
  bool stopped_ = false;
};

} // namespace quorate::sim
