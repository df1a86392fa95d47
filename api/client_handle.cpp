#include "api/client_handle.hpp"

#include "actors/framework/mail.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <atomic>
#include <cstdint>

namespace quorate::api {

client_handle::client_handle(caf::actor clients, actors::client_id id,
                             std::shared_ptr<user_threads> users,
                             std::shared_ptr<const common_deadline> deadline)
  : line_(std::make_shared<line>()) {
  line_->clients = std::move(clients);
  line_->id = id;
  line_->users = std::move(users);
  line_->deadline = std::move(deadline);
}

client_handle::client_handle(const client_handle& first, principal who, call_limits limits)
  : line_(first.line_),
    who_(std::move(who)),
    limits_(std::move(limits)),
    owns_line_(false) {
  // nop
}

/// How long a call may take that begins now.
std::uint64_t client_handle::left_ms() const {
  const auto left = std::min({line_->deadline->left(), time_until(limits_.until), limits_.each});
  return static_cast<std::uint64_t>(std::max<std::int64_t>(left.count(), 0));
}

/// Answers on another thread, as the actor would, so that no callback runs within the call.
template <class Callback>
void client_handle::refuse(Callback callback) const {
  line_->users->run([callback = std::move(callback)] {
    const callback_scope scope{callback_kind::must_not_block};
    callback(make_error(errc::shutting_down));
  });
}

void client_handle::submit(client_side::client_request what,
                           std::function<void(client_side::client_reply)> done,
                           std::uint64_t at_most_ms) {
  {
    const std::lock_guard guard{line_->mutex};
    if (line_->clients)
      return actors::anon_send(line_->clients,
                               actors::client_call{line_->id, std::move(what), std::move(done),
                                                   std::min(left_ms(), at_most_ms), who_,
                                                   limits_.abandoned});
  }
  refuse(std::move(done));
}

void client_handle::call_soon(std::function<void()> call) {
  const auto answered = [call = std::move(call)](const client_side::client_reply&) {
    const callback_scope scope{callback_kind::must_not_block};
    call();
  };
  {
    const std::lock_guard guard{line_->mutex};
    if (line_->clients) // The actor doesn't know a client 0, and answers such calls at once.
      return actors::anon_send(line_->clients,
                               actors::client_call{actors::client_id{}, {}, answered});
  }
  refuse(answered);
}

kv::watch_id client_handle::next_watch_id() {
  static std::atomic<std::uint64_t> last{0};
  return kv::watch_id{++last};
}

void client_handle::open_watch(kv::watch_begin what, bool progress,
                               std::function<void(client_side::watch_notification)> callback) {
  what.by = who_;
  {
    const std::lock_guard guard{line_->mutex};
    if (line_->clients)
      return actors::anon_send(
        line_->clients,
        actors::open_watch{line_->id, std::move(what), progress, std::move(callback), left_ms()});
  }
  refuse(std::move(callback));
}

void client_handle::acknowledge_watch(kv::watch_id which) {
  const std::lock_guard guard{line_->mutex};
  if (line_->clients)
    actors::anon_send(line_->clients, actors::acknowledge_watch{which});
}

void client_handle::request_watch_progress(kv::watch_id which, revision reached) {
  const std::lock_guard guard{line_->mutex};
  if (line_->clients)
    actors::anon_send(line_->clients, actors::request_watch_progress{which, reached});
}

void client_handle::close_watch(kv::watch_id which) {
  const std::lock_guard guard{line_->mutex};
  if (line_->clients)
    actors::anon_send(line_->clients, actors::close_watch{which});
}

void client_handle::keep_lease(lease_id which, actors::lease_validity since,
                               std::function<void(actors::lease_update)> callback) {
  {
    const std::lock_guard guard{line_->mutex};
    if (line_->clients)
      return actors::anon_send(
        line_->clients, actors::keep_lease_alive{line_->id, which, since, std::move(callback)});
  }
  refuse(std::move(callback));
}

void client_handle::forget_lease(lease_id which) {
  const std::lock_guard guard{line_->mutex};
  if (line_->clients)
    actors::anon_send(line_->clients, actors::stop_renewing_lease{which});
}

std::shared_ptr<call_queue> client_handle::queue_for_user() const {
  return std::make_shared<call_queue>(line_->users);
}

void client_handle::close() {
  if (!owns_line_ || actors::process_exit::is_forked_child())
    return;
  const std::lock_guard guard{line_->mutex};
  if (!line_->clients)
    return;
  actors::anon_send(line_->clients, actors::close_client{line_->id});
  line_->clients = nullptr;
}

bool client_handle::closed() const {
  const std::lock_guard guard{line_->mutex};
  return !line_->clients;
}

} // namespace quorate::api
