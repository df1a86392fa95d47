// One node: runs a `driver::driver`.
#pragma once

#include "actors/framework/actor.hpp"
#include "actors/framework/lifetime/monitors.hpp"
#include "actors/framework/signals.hpp"
#include "actors/node/callers.hpp"
#include "actors/node/peers.hpp"
#include "actors/node/reply_batches.hpp"
#include "actors/node/subscription_signals.hpp"
#include "actors/process/process.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/driver/health/member_contacts.hpp"
#include "runtime/driver/health/notices.hpp"
#include "runtime/driver/health/slow_requests.hpp"
#include "runtime/driver/health/wait_reason.hpp"
#include "runtime/membership/controller.hpp"
#include "runtime/storage/reopen_policy.hpp"

#include <caf/actor_control_block.hpp>
#include <caf/response_promise.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace quorate::actors {

/// The arguments of a node actor.
struct node_setup {
  driver::options options;
  membership::controller_settings controller;
  disk storage;
  std::size_t storage_lane = 0;  ///< Disks of one lane are served one after the other.
  std::uint64_t seed = 0;        ///< For the random choices of this life.
  std::vector<caf::actor> tasks; ///< Get `leadership_changed` from the start on.
  std::shared_ptr<const shared_peer_state> network; ///< Where the node's identity is kept for
                                                    ///< connections. Null: the process has none.
  std::uint64_t slow_request_ms = 0;                ///< Slower requests are reported; 0: none.
  std::function<void(notice)> on_notice;            ///< Has to return at once; may be empty.
  bool in_memory = false;                           ///< Its data ends with the process.
  bool measures_memory = false;                     ///< The node has a real process of its own.
};

/// Feeds the driver with messages of the node's storage, the ticker, other nodes, the controller
/// and clients, and carries out its effects.
///
/// The first message also makes this actor send itself a `flush`. A mailbox is first in, first out,
/// so the `flush` comes after everything that waited, and the effects of all of it are taken at
/// once: a busy node works in batches, and an idle one answers immediately.
///
/// Each of the `client_requests` is answered once, together with all others that are ready at that
/// time. If the node ends before, the hub tells its clients. The process itself sends
/// `provision_request`, `joined_request` or `status_request` as CAF requests; each gets one
/// response, or an error if the node ends first (it may have taken effect all the same).
///
/// An exit message ends the node as if its process were killed: it sends nothing more, and its
/// connections close. `stop_node` ends it in order.
///
/// The sender of `attach_leader_task` gets `leadership_changed` whenever the node begins or ceases
/// to lead.
class node_actor : public event_actor {
public:
  node_actor(caf::actor_config& config, process shared, node_setup setup);

  const char* name() const override;

  /// Null until the storage is open. For tests, between two steps of the scheduler.
  const driver::driver* pure() const noexcept {
    return driver_.get();
  }

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  caf::behavior running();
  void start(store_opened& found);
  bool open(store_opened& found);
  void reopen_storage();
  void storage_reopened(store_opened& found);

  void on_tick();
  void report_resident_memory();
  void flush_soon();
  void act();
  void continue_soon();
  void set_round_alarm(std::uint64_t now_us);
  void on_round_alarm();

  void send_mail(node_mail mail);
  void follow_role();
  void stop(stop_node& x);
  void attach(caf::actor task);
  void notify_tasks();
  void publish_term();
  void publish_witness(const raft::read_witness& witness);
  void update_own_hello();
  void check_slow_requests(std::uint64_t now_ms);

  // -- what it says of itself (node_reports.cpp)
  void send_notices();
  node_status status() const;
  void add_replica_counters(std::vector<counter>& counters) const;
  node_diagnostics troubles() const;
  /// Why the node can't work at present; `none`: it works.
  error waits_for() const;

  // -- callers (node_callers.cpp)
  void handle(client_requests& requests);
  caf::response_promise handle(membership::provision_request what);
  caf::response_promise handle(membership::forced_provision_request what);
  caf::response_promise handle(ops::joined_request what);
  void answer(driver::reply reply, caf::actor_clock::time_point now);
  void record_latency(const waiting_caller& caller, caf::actor_clock::time_point now);
  void handle(watch_requests& requests);
  void send_watch_replies(std::vector<kv::watcher_update> news);
  void forget_watcher(caf::actor_id watcher);

  process process_;
  monitors monitors_;
  node_setup setup_;
  std::unique_ptr<driver::driver> driver_;
  storage::reopen_policy reopening_;
  error disk_waits_for_;         ///< Why the disk isn't written to, as in `storage::room_changed`.
  bool reopens_storage_ = false; ///< The node halted without its storage, and tries to open it
                                 ///< again.
  caf::actor controller_;
  bool flushes_soon_ = false;
  std::optional<std::uint64_t> continued_since_us_; ///< Each turn since has left work for the next.
  /// Only a node with real sockets paces its replication rounds and pauses long work for a poll.
  bool uses_sockets_ = false;
  std::optional<std::uint64_t> round_alarm_us_;
  std::uint64_t wants_tick_ms_; ///< As in the last `request_ticks`; 0: every tick.
  std::uint64_t ticked_ms_ = 0;
  membership::refusal_rate_limiter refusals_;
  std::unordered_map<std::string, caf::actor> peers_;
  callers callers_;
  driver::slow_requests slow_;
  std::uint64_t reads_ = 0; ///< Reads of the store by clients.
  base::latency_histogram read_latency_;
  base::latency_histogram write_latency_;
  driver::audit_trail audit_;
  driver::member_contacts contacts_;
  driver::wait_reason waits_;
  driver::notices notices_;
  std::uint64_t memory_measured_ms_ = 0;
  std::uint64_t requests_checked_ms_ = 0; ///< When slow requests were last looked for.
  std::uint64_t stood_still_ms_ = 0; ///< When the process last stood still: the requests in this
                                     ///< batch have waited since. 0: it didn't.
  std::vector<caf::actor> tasks_;
  quorate::term notified_term_{};
  raft::read_witness published_witness_;
  config_version reported_version_{}; ///< What `transitions_applied` last reported.
  std::optional<fingerprint> own_hello_cluster_;
  std::vector<stop_node> stops_;
  std::map<kv::watcher_id, caf::actor> watchers_; ///< By the id of the actor that watches.
  reply_batches replies_{64};                     ///< As many come at a time under load.
};

} // namespace quorate::actors
