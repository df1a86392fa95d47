// A client's watches, pure: where each of them is served, how far it has come, and where it goes on
// when its node can't.
//
// Requests of users and messages of nodes in, messages to nodes and news for users out. A watch
// reports every change of its keys once and in order, whichever nodes serve it; or `compacted`, if
// it begins too late.
//
// Each attempt has an id of its own, by which the node knows the watch. A message about an earlier
// attempt may arrive after the next one has begun, even at the same node, and must not be taken for
// one about that.
//
// Thread safety: none; one owner. Complexity: O(log watches) an event, O(watches there) for a mark
// or a node that is gone.
#pragma once

#include "quorate/result.hpp"
#include "messages/watch.hpp"
#include "runtime/base/random.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::client_side {

/// The watch has begun, and reports everything from that revision on.
struct watch_started {
  revision from{};
};

/// All changes before that revision have been reported.
struct watch_progress {
  revision next{};
};

/// No node serves the watch at present, so its user may miss changes; or one does again.
struct watch_availability {
  bool is_available = false;
  revision next{}; ///< All changes before it were reported. Zero: the watch has never begun.
};

/// What the user of a watch gets. An error is the last one: with `compacted`, its `at` is the
/// revision to go on with.
using watch_notification = std::variant<watch_started, kv::watch_batch, watch_progress,
                                        watch_availability, error>;

struct watch_client_options {
  std::vector<std::string> nodes; ///< Addresses where the cluster may be found.
  std::string local_node;         ///< The node of this process, which is asked first; empty: none.
  std::uint64_t deadline_ms = 10'000; ///< Until the watch has begun.
  std::uint64_t attempt_ms_max = 3'000;
  std::uint64_t backoff_ms_min = 20;
  std::uint64_t backoff_ms_max = 1'000;
};

class watch_client {
public:
  watch_client(watch_client_options from, base::random rng);

  // -- requests of users: each watch has an id that no other has ----------------------------------

  /// `progress`: report it without being asked. `deadline_ms`: until the watch has begun; none:
  /// that of the options.
  void start(kv::watch_begin request, bool progress, std::uint64_t now_ms,
             std::optional<std::uint64_t> deadline_ms = std::nullopt);
  /// The user has processed the last batch, and is ready for the next.
  void acknowledge(kv::watch_id id);
  void cancel(kv::watch_id id);
  /// Reports `watch_progress` once, as soon as all changes up to that revision were reported.
  void request_progress(kv::watch_id id, revision reached);

  // -- nodes and time: messages name watches by the ids in `effects::calls` -----------------------

  void received(const std::string& from, kv::watch_notification message, std::uint64_t now_ms);
  void on_disconnect(const std::string& address, std::uint64_t now_ms);
  /// Watches that had no node to ask begin at once.
  void nodes_changed(std::vector<std::string> addresses, std::string local_node,
                     std::uint64_t now_ms);
  void tick(std::uint64_t now_ms);
  std::optional<std::uint64_t> next_due_ms() const;

  // -- effects ------------------------------------------------------------------------------------

  struct effects {
    std::map<std::string, kv::watch_calls> calls; ///< By the node's address.
    std::vector<std::pair<kv::watch_id, watch_notification>> notifications; ///< By the ids that
                                                                            ///< users chose.
  };
  effects take_effects();

private:
  struct watch {
    kv::watch_begin request; ///< `from` is where it goes on; zero before it has begun.
    std::string node;        ///< The node that serves it, or is asked to; empty: none.
    kv::watch_id attempt;    ///< The id by which that node knows it.
    std::uint64_t attempts = 0;
    bool is_confirmed = false;   ///< The node at `at` has confirmed it.
    bool ack_pending = false;    ///< The node waits for that of its last batch.
    bool start_reported = false; ///< The user has got `watch_started`.
    bool interrupted = false;    ///< The user has got `watch_service{false}`.
    bool wants_progress = false;
    revision progress_target{}; ///< The user gets `watch_progress` once the watch is there.
    bool user_is_busy = false;  ///< The user hasn't acknowledged its last batch.
    std::optional<kv::watch_batch> next_batch; ///< Another node has sent it meanwhile.
    std::size_t events_reported = 0; ///< Events of the revision `what.from` that the user has got.
    std::size_t events_to_skip = 0;  ///< Those of them that this node repeats.
    std::uint64_t start_deadline_ms = 0; ///< The deadline; zero: none any more.
    std::uint64_t due_ms = 0;
    std::uint64_t backoff_ms = 0;
    std::string leader; ///< Named by the last node that couldn't serve it; empty: by none.
  };
  using map = std::map<kv::watch_id, watch>;

  void start_attempt(watch& watched, std::uint64_t now_ms);
  void retry(watch& watched, std::uint64_t now_ms);
  void schedule(watch& watched, std::uint64_t due_ms);
  void send(const std::string& to, kv::watch_request message);
  void remove(map::iterator entry);

  void on(const std::string& from, const kv::watch_begun& begun);
  void on(const std::string& from, kv::watch_batch batch);
  void on(const std::string& from, const kv::watch_mark& mark);
  void on(const std::string& from, const kv::watch_ended& cancelled, std::uint64_t now_ms);
  void deliver(watch& watched, kv::watch_batch batch);
  bool report_progress(watch& watched);
  watch* find_attempt(const std::string& at, kv::watch_id attempt);
  watch* find_or_cancel_attempt(const std::string& from, kv::watch_id attempt);
  void acknowledge_to_node(watch& watched);

  watch_client_options options_;
  base::random rng_;
  map watches_;
  std::set<std::pair<std::uint64_t, kv::watch_id>> due_;
  std::map<std::string, std::set<kv::watch_id>> watches_by_node_; ///< By the node that serves them.
  std::string last_server_; ///< Has begun a watch last, and failed none since; empty: none.
  effects effects_;
};

} // namespace quorate::client_side
