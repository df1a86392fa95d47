// The actor that keeps a process's part in shared work: `sharding::participant` and the queue
// workers, with a client and a clock.
#pragma once

#include "quorate/result.hpp"
#include "actors/framework/actor.hpp"
#include "actors/lease_signals.hpp"
#include "actors/signals.hpp"
#include "api/client_handle.hpp"
#include "api/jobs/queue_host.hpp"
#include "network/resolver.hpp" // Its numbers of messages come before this one.
#include "runtime/sharding/participant.hpp"

#include <caf/actor.hpp>
#include <caf/message_handler.hpp>

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <unordered_map>
#include <utility>
#include <vector>

namespace quorate::api {

/// What the actor knows of one set of shards that a user has joined. Its methods are called on a
/// thread of the actor system, and don't wait.
class shard_user {
public:
  virtual ~shard_user() = default;

  /// Calls the user, and then `returned`, which says whether the callback has thrown.
  virtual void call(const sharding::shard_call& what, std::function<void(bool)> returned) = 0;
  /// The process's lease, and until when what hangs on it is surely its own, as an
  /// `unstopped_time`.
  virtual void set_lease(lease_id lease, std::uint64_t valid_until_ms) = 0;
  /// Called each time that this changes: it takes part, or why not.
  virtual void set_state(const result<void>& takes_part) = 0;
  /// Callbacks that take too long.
  virtual void set_hanging(std::vector<std::uint32_t> shards) = 0;
  /// These shards have another holder than before; as of now, all holders are known.
  virtual void set_holders(
    std::vector<std::pair<std::uint32_t, std::optional<sharding::known_holder>>>) = 0;
  /// The process is to leave, and gives back all that it has: what is under way may end first.
  virtual void on_leaving() = 0;
  /// It has given back everything. The last call.
  virtual void on_drained() = 0;
};

// -- messages -------------------------------------------------------------------------------------

struct join_shards {
  sharding::shard_options how;
  std::shared_ptr<shard_user> user;
};

/// Answered by `on_drained`.
struct drain_shards {
  std::shared_ptr<shard_user> user;
};

/// Answered by `set_holders`, again and again.
struct follow_holders {
  std::shared_ptr<shard_user> user;
};

/// The process is there for others to see, until as many `end_presence` have come. `done` is called
/// when they see it, or when its name is taken.
struct begin_presence {
  std::string value;
  std::function<void(result<void>)> done;
};
struct end_presence {};

/// Gives back everything, and ends the lease. `done` is called then.
struct leave_work {
  std::function<void()> done;
};

struct work_answered {
  sharding::request_id id{};
  client_side::answer answer;
};

struct poll_answered {
  std::uint64_t worker = 0;
  jobs::queue_worker::request_id id{};
  client_side::answer answer;
};

struct work_watched {
  kv::watch_id id{};
  client_side::watch_news news;
};

struct shard_call_returned {
  sharding::set_id set{};
  std::uint32_t number = 0;
  bool failed = false;
};

// -- the actor ------------------------------------------------------------------------------------

class participant_actor final : public actors::event_actor {
public:
  /// `on_end` is called when it has ended.
  participant_actor(caf::actor_config& config, sharding::entry_options how, std::uint64_t seed,
                    std::shared_ptr<client_handle> by, std::function<void()> on_end);

  const char* name() const override;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  struct set_state {
    std::shared_ptr<shard_user> user;
    std::string name;
    std::optional<errc> said; ///< As in `shard_user::set_state`; `none`: it takes part.
    std::vector<std::uint32_t> hanging;
    bool is_leaving = false;
  };

  caf::message_handler queue_handlers();
  void flush_soon();
  void act();
  void send(sharding::request_id id, sharding::request what);
  void run_queue_workers();
  void watch(kv::watch_begin what);
  void call_user(const sharding::participant::user_call& x);
  void tell_lease(shard_user& to) const;
  error why_outside(const error& refused) const;
  void report(sharding::set_id id, set_state& x);
  void report_holders(sharding::set_id id, const std::vector<std::uint32_t>& moved);
  void join(join_shards x);
  void join_waiting();
  void drain(sharding::set_id id, set_state& x);
  void dismiss_waiting(const shard_user* user);
  void come_back();
  void report_presence();
  void leave_if_unneeded();
  void set_alarm();

  sharding::participant self_;
  queue_host queues_;
  const std::shared_ptr<client_handle> client_;
  std::function<void()> on_end_;
  std::map<sharding::set_id, set_state> sets_;
  std::vector<join_shards> waiting_; ///< The process is still leaving sets of these names.
  std::unordered_map<kv::watch_id, kv::watch_id> watches_; ///< Those of the participant, as the
                                                           ///< process knows them.
  std::size_t announcements_ = 0;
  std::vector<std::function<void(result<void>)>> on_present_;
  std::vector<std::function<void()>> on_left_;
  std::uint64_t alarm_ms_ = actors::never;
  bool leaves_ = false; ///< Nobody needs the process's entry.
  bool flushes_soon_ = false;
};

} // namespace quorate::api

QUORATE_MESSAGES_AFTER(resolver, shared_work)
QUORATE_MESSAGE(shared_work, quorate::api::join_shards)
QUORATE_MESSAGE(shared_work, quorate::api::drain_shards)
QUORATE_MESSAGE(shared_work, quorate::api::follow_holders)
QUORATE_MESSAGE(shared_work, quorate::api::begin_presence)
QUORATE_MESSAGE(shared_work, quorate::api::end_presence)
QUORATE_MESSAGE(shared_work, quorate::api::leave_work)
QUORATE_MESSAGE(shared_work, quorate::api::work_answered)
QUORATE_MESSAGE(shared_work, quorate::api::work_watched)
QUORATE_MESSAGE(shared_work, quorate::api::shard_call_returned)
QUORATE_MESSAGE(shared_work, quorate::api::join_queue)
QUORATE_MESSAGE(shared_work, quorate::api::drain_queue)
QUORATE_MESSAGE(shared_work, quorate::api::handlers_returned)
QUORATE_MESSAGE(shared_work, quorate::api::poll_answered)
QUORATE_MESSAGES_END(shared_work)
