#include "api/leases/lease.hpp"

#include "quorate/client.hpp"
#include "api/answers.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate {

namespace {

/// Whoever ends its process at once would leave others waiting for the lease's time.
constexpr std::chrono::seconds patience_at_end{1};

} // namespace

lease::state::state(std::shared_ptr<client::state> of, on_lease_lost on_lost)
  : client_(std::move(of)),
    on_lost_(std::move(on_lost)),
    calls_(client_->handle().queue_for_user()) {
  // nop
}

void lease::state::begin(lease_id id, actors::lease_validity since) {
  {
    const std::lock_guard guard{mutex_};
    id_ = id;
    validity_ = since;
  }
  client_->handle().keep_lease(id, since, [self = weak_from_this()](const actors::lease_update& x) {
    const api::callback_scope scope{api::callback_kind::must_not_block}; // The last reference to
                                                                         // the lease may be dropped
                                                                         // here.
    if (const auto alive = self.lock())
      alive->handle(x);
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
std::chrono::milliseconds lease::state::left() const {
  const std::lock_guard guard{mutex_};
  return left_at(actors::boottime());
}

std::chrono::milliseconds lease::state::left_at(std::chrono::milliseconds now) const {
  using namespace std::chrono_literals;
  return over_ ? 0ms : std::max(validity_.since + validity_.ttl - now, 0ms);
}

// -- what it hears --------------------------------------------------------------------------------

void lease::state::handle(const actors::lease_update& what) {
  if (const auto* why = std::get_if<error>(&what))
    return lose(*why);
  {
    const std::lock_guard guard{mutex_};
    if (left_at(actors::boottime()).count() > 0) {
      validity_ = std::get<actors::lease_validity>(what);
      return;
    }
  }
  lose(make_error(errc::deadline_exceeded, "The lease expired before a keep-alive succeeded."));
}

void lease::state::lose(const error& why) {
  {
    const std::lock_guard guard{mutex_};
    gone_ |= why.code == errc::lease_unknown;
    if (std::exchange(over_, true))
      return;
    client_->handle().forget_lease(id_);
  }
  if (on_lost_)
    calls_->add_call([self = shared_from_this(), why] { self->on_lost_(why); });
}

// -- its end --------------------------------------------------------------------------------------

void lease::state::revoke(client::callback<void> done) {
  lease_id id;
  {
    const std::lock_guard guard{mutex_};
    over_ = true;
    if (!std::exchange(gone_, true))
      id = id_;
  }
  if (!id) {
    if (done)
      done({});
    return;
  }
  client_->handle().forget_lease(id);
  // The session stays open until this is answered.
  client{client_}.revoke(
    id, [of = client_, done = std::move(done)](const result<revision>& revoked) {
      const bool ended = revoked || revoked.error().code == errc::lease_unknown;
      if (done)
        done(ended ? result<void>{} : revoked.error());
    });
}

void lease::state::end() {
  if (actors::process_exit::is_forked_child())
    return;
  calls_->close();
  if (api::is_needed_by_others())
    return revoke({});
  auto ended = api::call_async<void>([this](auto done) { revoke(std::move(done)); });
  static_cast<void>(ended.wait_for(patience_at_end));
}

// -- the public class -----------------------------------------------------------------------------

lease::lease(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

lease::lease(lease&&) noexcept = default;

lease& lease::operator=(lease&& other) noexcept {
  if (this != &other) {
    if (const auto before = std::exchange(state_, std::move(other.state_)))
      before->end();
  }
  return *this;
}

lease::~lease() {
  if (state_)
    state_->end();
}

lease_id lease::id() const {
  return state_->id();
}

std::chrono::milliseconds lease::ttl() const {
  return state_->ttl();
}

std::chrono::milliseconds lease::left() const {
  return state_->left();
}

result<void> lease::revoke() {
  return api::call_and_wait<void>([this](auto done) { state_->revoke(std::move(done)); });
}

} // namespace quorate
