#include "actors/client/client_handle.hpp"

#include "actors/framework/mail.hpp"
#include "actors/process/simulation_hooks.hpp"
#include "runtime/client/requests.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace quorate::api {

namespace {

simulation_hooks::write describe_write(const client_side::client_request& request) {
  if (const auto* put = std::get_if<kv::put>(&request))
    return {"put of ", put->key, put->pre.kind != kv::condition::none};
  if (const auto* erase = std::get_if<kv::erase>(&request))
    return {"erase of ", erase->key, erase->pre.kind != kv::condition::none};
  if (const auto* procedure = std::get_if<kv::procedure_invocation>(&request))
    return {"call of procedure ", procedure->name};
  const auto* transaction = std::get_if<kv::txn>(std::get_if<kv::change>(&request));
  if (transaction == nullptr)
    return {"write"};
  simulation_hooks::write out{"transaction"};
  bool is_conditional = false;
  for (const auto& block : transaction->blocks) {
    is_conditional |= !block.conditions.empty();
    for (const auto& step : block.then) {
      if (const auto* put = std::get_if<kv::put_step>(&step))
        return {"transaction on ", put->key, is_conditional};
      if (const auto* erase = std::get_if<kv::erase_step>(&step);
          erase != nullptr && out.key.empty())
        out = {"transaction that erases ", erase->keys.from, is_conditional};
    }
  }
  return out;
}

/// Lets the simulation inject a fault between a write and its reply.
void report_to_simulation(const client_side::client_request& request,
                          std::function<void(client_side::client_reply)>& done) {
  if (auto on_reply = active_simulation->begin_write(describe_write(request)))
    done = [on_reply = std::move(on_reply),
            deliver = std::move(done)](client_side::client_reply reply) {
      on_reply();
      deliver(std::move(reply));
    };
}

} // namespace

client_handle::client_handle(caf::actor clients, actors::client_id id,
                             std::shared_ptr<user_threads> callback_threads,
                             std::shared_ptr<const common_deadline> deadline)
  : connection_(std::make_shared<shared_connection>()) {
  connection_->clients_actor_ref = std::move(clients);
  connection_->id = id;
  connection_->callback_threads = std::move(callback_threads);
  connection_->deadline = std::move(deadline);
}

client_handle::client_handle(const client_handle& parent, principal requester, call_limits limits)
  : connection_(parent.connection_),
    identity_(std::move(requester)),
    limits_(std::move(limits)),
    owns_connection_(false) {
  // nop
}

/// Returns the timeout for a request that starts now.
std::uint64_t client_handle::request_timeout_ms() const {
  const auto left = std::min(
    {connection_->deadline->remaining(), time_until(limits_.until), limits_.each});
  return static_cast<std::uint64_t>(std::max<std::int64_t>(left.count(), 0));
}

/// Reports `shutting_down` on another thread, so that the callback never runs synchronously.
template <class Callback>
void client_handle::fail_with_shutting_down(Callback callback) const {
  connection_->callback_threads->run(work_kind::callback, [callback = std::move(callback)] {
    const callback_scope scope{callback_kind::must_not_block};
    callback(make_error(errc::shutting_down));
  });
}

void client_handle::submit(client_side::client_request request,
                           std::function<void(client_side::client_reply)> done,
                           std::uint64_t timeout_ms) {
  if (active_simulation != nullptr && client_side::is_write(request))
    report_to_simulation(request, done);
  {
    const std::lock_guard guard{connection_->mutex};
    if (connection_->clients_actor_ref)
      return actors::anon_send(connection_->clients_actor_ref,
                               actors::client_call{connection_->id, std::move(request),
                                                   std::move(done),
                                                   std::min(request_timeout_ms(), timeout_ms),
                                                   identity_, limits_.abandoned});
  }
  fail_with_shutting_down(std::move(done));
}

void client_handle::post_callback(std::function<void()> call) {
  const auto on_reply = [call = std::move(call)](const client_side::client_reply&) {
    const callback_scope scope{callback_kind::must_not_block};
    call();
  };
  {
    const std::lock_guard guard{connection_->mutex};
    if (connection_->clients_actor_ref) // Client 0 doesn't exist, so the actor replies immediately.
      return actors::anon_send(connection_->clients_actor_ref,
                               actors::client_call{actors::client_id{}, {}, on_reply});
  }
  fail_with_shutting_down(on_reply);
}

kv::watch_id client_handle::next_watch_id() {
  static std::atomic<std::uint64_t> last{0};
  return kv::watch_id{++last};
}

void client_handle::open_watch(kv::watch_begin request, bool progress,
                               std::function<void(client_side::watch_notification)> callback) {
  request.caller = identity_;
  {
    const std::lock_guard guard{connection_->mutex};
    if (connection_->clients_actor_ref)
      return actors::anon_send(connection_->clients_actor_ref,
                               actors::open_watch{connection_->id, std::move(request), progress,
                                                  std::move(callback), request_timeout_ms()});
  }
  fail_with_shutting_down(std::move(callback));
}

void client_handle::acknowledge_watch(kv::watch_id id) {
  const std::lock_guard guard{connection_->mutex};
  if (connection_->clients_actor_ref)
    actors::anon_send(connection_->clients_actor_ref, actors::acknowledge_watch{id});
}

void client_handle::request_watch_progress(kv::watch_id id, revision target_revision) {
  const std::lock_guard guard{connection_->mutex};
  if (connection_->clients_actor_ref)
    actors::anon_send(connection_->clients_actor_ref,
                      actors::request_watch_progress{id, target_revision});
}

void client_handle::close_watch(kv::watch_id id) {
  const std::lock_guard guard{connection_->mutex};
  if (connection_->clients_actor_ref)
    actors::anon_send(connection_->clients_actor_ref, actors::close_watch{id});
}

void client_handle::keep_lease_alive(lease_id id, actors::lease_validity validity,
                                     std::function<void(actors::lease_update)> callback) {
  {
    const std::lock_guard guard{connection_->mutex};
    if (connection_->clients_actor_ref)
      return actors::anon_send(
        connection_->clients_actor_ref,
        actors::keep_lease_alive{connection_->id, id, validity, std::move(callback)});
  }
  fail_with_shutting_down(std::move(callback));
}

void client_handle::stop_keep_alive(lease_id id) {
  const std::lock_guard guard{connection_->mutex};
  if (connection_->clients_actor_ref)
    actors::anon_send(connection_->clients_actor_ref, actors::stop_renewing_lease{id});
}

std::shared_ptr<callback_queue> client_handle::make_callback_queue(work_kind kind) const {
  return std::make_shared<callback_queue>(connection_->callback_threads, kind);
}

void client_handle::close() {
  if (!owns_connection_ || actors::process_exit::is_forked_child())
    return;
  const std::lock_guard guard{connection_->mutex};
  if (!connection_->clients_actor_ref)
    return;
  actors::anon_send(connection_->clients_actor_ref, actors::close_client{connection_->id});
  connection_->clients_actor_ref = nullptr;
}

bool client_handle::closed() const {
  const std::lock_guard guard{connection_->mutex};
  return !connection_->clients_actor_ref;
}

} // namespace quorate::api

bool quorate::install_simulation_hooks(const simulation_hooks& hooks) {
  api::active_simulation = &hooks;
  return !actors::process_exit::is_forked_child();
}
