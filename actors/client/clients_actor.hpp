// Runs the `client_side::caller`s of all clients of a process.
#pragma once

#include "actors/client/lease_signals.hpp"
#include "actors/framework/actor.hpp"
#include "actors/framework/signals.hpp"
#include "actors/process/process.hpp"
#include "runtime/client/caller.hpp"
#include "runtime/client/keep_alive_scheduler.hpp"
#include "runtime/client/watch_client.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace quorate::actors {

/// Takes calls of users (`open_client`, `client_call`, `close_client`) and sends them to nodes as
/// `client_requests`. Their `client_replies` end in the users' callbacks. The hub says which nodes
/// there are.
///
/// One actor serves many clients, because messages and wake-ups are what a small request costs most
/// (docs/internals/adr/0009). It works in batches like a node: a `flush` to itself comes after all
/// that waited; then the requests of all clients to one node travel in one message.
///
/// The watches of all clients (`open_watch`, `acknowledge_watch`, `request_watch_progress`,
/// `close_watch`) share one `watch_client`, which gets their events by `watch_replies`. Their
/// leases (`keep_lease_alive`, `stop_renewing_lease`) are kept alive together, too, by requests of
/// one of the clients.
///
/// `close_client` answers the client's pending calls (`shutting_down`, or `outcome_unknown` for a
/// write that was sent) and ends its watches and leases. `dismissed` ends the actor, after all
/// messages before it.
class clients_actor : public event_actor {
public:
  clients_actor(caf::actor_config& config, process shared);

  const char* name() const override;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  struct client_state {
    client_side::caller caller;
    std::uint64_t next_call = 1;
    std::unordered_map<client_side::call_id, std::function<void(client_side::client_reply)>>
      callbacks;
    std::uint64_t due_ms = 0; ///< As in `due_`; 0: nothing is due.
    bool touched = false;
  };

  void open(open_client& x);
  void close(client_id which);
  void handle(client_call& call);
  void handle(client_replies& replies);
  void on_peer_closed(const std::string& address);

  void submit(client_id which, client_state& x, client_side::client_request what,
              std::function<void(client_side::client_reply)> answered,
              client_side::submit_options terms = {});

  void open(open_watch& x);
  void notify_watchers(std::vector<std::pair<kv::watch_id, client_side::watch_notification>> news);
  void send_watch_requests();

  void keep_alive(keep_lease_alive& x);
  void forget(lease_id which);
  void end_lease(lease_id which, const error& why);
  void renew_leases();
  void handle_renewal(const std::vector<lease_id>& ids, std::chrono::milliseconds asked,
                      const client_side::client_reply& answer);

  void touch(client_id which, client_state& x);
  void wake();
  void flush_soon();
  void act();
  void act_for(client_id id, client_state& client);
  void finish(client_state& x, std::vector<client_side::finished_call> calls);
  void send_requests();
  void schedule(client_id which, client_state& x);
  void set_alarm();

  std::uint64_t now_ms() const {
    return process_.now_ms(clock());
  }

  struct watch_callback {
    client_id client{};
    std::function<void(client_side::watch_notification)> callback;
  };

  struct kept_lease {
    client_id client{};
    std::function<void(lease_update)> callback;
  };

  process process_;
  client_side::keep_alive_scheduler renewals_;
  std::unordered_map<lease_id, kept_lease> leases_;
  client_side::watch_client watch_client_;
  std::unordered_map<kv::watch_id, watch_callback> watches_;
  std::unordered_map<client_id, client_state> clients_;
  std::vector<client_id> touched_; ///< Clients whose caller may have effects to take.
  std::vector<std::string> addresses_;
  std::string own_; ///< The node of this process, as in `nodes_changed`.
  std::map<std::string, client_requests> outbox_; ///< Requests for the next `flush`, by address.
  std::unordered_map<std::string, caf::actor> peers_;
  std::set<std::pair<std::uint64_t, client_id>> due_;
  std::optional<std::uint64_t> alarm_ms_; ///< When the earliest pending alarm is due.
  bool flushes_soon_ = false;
};

} // namespace quorate::actors
