#include "actors/client/leases/lease.hpp"

#include "quorate/client.hpp"
#include "actors/client/replies.hpp"
#include "actors/process/simulation_hooks.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate {

lease::state::state(std::shared_ptr<client::state> owner, on_lease_lost on_lost)
  : client_(std::move(owner)),
    on_lost_(std::move(on_lost)),
    callback_queue_(client_->handle().make_callback_queue()) {
  // nop
}

void lease::state::start_keep_alive(lease_id id, actors::lease_validity since) {
  {
    const std::lock_guard guard{mutex_};
    id_ = id;
    validity_ = since;
  }
  client_->sharding().leases().add(id, weak_from_this());
  client_->handle().keep_lease_alive(
    id, since, [self = weak_from_this()](const actors::lease_update& update) {
      // The lease's last reference may be dropped here, and its destructor must not block this
      // thread.
      const api::callback_scope scope{api::callback_kind::must_not_block};
      if (const auto alive = self.lock())
        alive->on_keep_alive_result(update);
    });
}

lease_id lease::state::id() const {
  const std::lock_guard guard{mutex_};
  return id_;
}

std::chrono::milliseconds lease::state::ttl() const {
  const std::lock_guard guard{mutex_};
  return validity_.ttl;
}

/// Reads the clock under the lock, so that the lease is never valid again after it was lost.
std::chrono::milliseconds lease::state::remaining_ttl() const {
  const std::lock_guard guard{mutex_};
  return remaining_ttl_at(actors::boottime());
}

std::chrono::milliseconds lease::state::remaining_ttl_at(std::chrono::milliseconds now) const {
  using namespace std::chrono_literals;
  return is_lost_or_revoked_ ? 0ms : std::max(validity_.renewal_sent_at + validity_.ttl - now, 0ms);
}

// -- keep-alive results ---------------------------------------------------------------------------

void lease::state::on_keep_alive_result(const actors::lease_update& update) {
  if (const auto* reason = std::get_if<error>(&update))
    return mark_lost(*reason);
  {
    const std::lock_guard guard{mutex_};
    if (remaining_ttl_at(actors::boottime()).count() > 0) {
      validity_ = std::get<actors::lease_validity>(update);
      return;
    }
  }
  mark_lost(
    make_error(errc::deadline_exceeded, "The lease expired before a keep-alive succeeded."));
}

void lease::state::mark_lost(const error& reason) {
  {
    const std::lock_guard guard{mutex_};
    if (std::exchange(is_lost_or_revoked_, true))
      return;
    client_->handle().stop_keep_alive(id_);
  }
  if (on_lost_)
    callback_queue_->add_callback([self = shared_from_this(), reason] { self->on_lost_(reason); });
}

// -- revocation -----------------------------------------------------------------------------------

void lease::state::revoke(client::callback<void> done) {
  lease_id id;
  {
    const std::lock_guard guard{mutex_};
    is_lost_or_revoked_ = true;
    if (!*is_revoked_)
      id = id_;
  }
  if (!id) {
    if (done)
      done({});
    return;
  }
  client_->handle().stop_keep_alive(id);
  // The capture keeps the session open until the reply arrives.
  client{client_}.revoke(id, [owner = client_, is_revoked = is_revoked_,
                              done = std::move(done)](const result<revision>& revoked) {
    const bool ended = revoked || revoked.error().code == errc::lease_unknown;
    if (ended)
      *is_revoked = true;
    if (done)
      done(ended ? result<void>{} : revoked.error());
  });
}

void lease::state::close() {
  if (actors::process_exit::is_forked_child())
    return;
  callback_queue_->close();
  client_->sharding().leases().remove(id());
  if (api::is_nonblocking_thread())
    return revoke({});
  client_->sharding().leases().await_revocation(
    api::call_async<void>([this](auto done) { revoke(std::move(done)); }));
}

// -- the public class -----------------------------------------------------------------------------

lease::lease(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

lease::lease(lease&&) noexcept = default;

lease& lease::operator=(lease&& other) noexcept {
  if (this != &other) {
    if (const auto before = std::exchange(state_, std::move(other.state_)))
      before->close();
  }
  return *this;
}

lease::~lease() {
  if (state_)
    state_->close();
}

lease_id lease::id() const {
  return state_->id();
}

std::chrono::milliseconds lease::ttl() const {
  return state_->ttl();
}

std::chrono::milliseconds lease::remaining() const {
  const auto remaining = state_->remaining_ttl();
  api::report_ownership_check("check of a lease", remaining.count() > 0);
  return remaining;
}

result<void> lease::revoke() {
  return api::call_and_wait<void>([this](auto done) { state_->revoke(std::move(done)); });
}

} // namespace quorate
