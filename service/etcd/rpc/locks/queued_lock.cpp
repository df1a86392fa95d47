#include "service/etcd/rpc/locks/queued_lock.hpp"

#include "service/etcd/rpc/auth/stream_users.hpp"
#include "service/etcd/rpc/texts.hpp"

#include <chrono>
#include <utility>

namespace quorate::etcd {

namespace {

constexpr std::chrono::seconds default_lease_ttl{60};

/// etcd reports this error with the status code UNKNOWN.
outcome session_expired_error() {
  return {status_code::unknown, "mutex: session is expired"};
}

} // namespace

queued_lock::queued_lock(client store, lock_request request, granted_callback on_granted)
  : client_(std::move(store)),
    request_(std::move(request)),
    on_granted_(std::move(on_granted)) {
  // nop
}

void queued_lock::start() {
  if (request_.lease)
    return join_lock_queue(request_.lease);
  client_.grant(default_lease_ttl, {},
                [self = shared_from_this()](const result<lease_state>& granted) {
                  if (granted)
                    self->join_lock_queue(granted->id);
                  else
                    self->on_granted_(stream_failure_outcome(granted.error()), {});
                });
}

void queued_lock::join_lock_queue(lease_id lease) {
  lock_options options;
  options.value = request_.value;
  options.lease = lease;
  const std::lock_guard guard{mutex_};
  if (released_)
    return;
  grant_.lease = lease;
  lock_.emplace(client_.lock(request_.name, std::move(options),
                             [self = weak_from_this()](const result<fencing_token>& held) {
                               if (const auto alive = self.lock())
                                 alive->on_acquired(held);
                             }));
}

/// Reads the key to obtain the store revision for the response header.
void queued_lock::on_acquired(const result<fencing_token>& held) {
  if (!held) {
    const auto& failure = held.error();
    return on_granted_(failure.code == errc::key_absent ? session_expired_error()
                                                        : stream_failure_outcome(failure),
                       {});
  }
  std::string key;
  {
    const std::lock_guard guard{mutex_};
    if (released_)
      return;
    key = grant_.key = lock_->still_held().keys.from;
    grant_.create_revision = revision{held->value};
  }
  range_options options;
  options.keys_only = true;
  client_.range(only(std::move(key)), options,
                [self = shared_from_this()](const result<range_result>& found) {
                  self->on_lock_key_read(found);
                });
}

void queued_lock::on_lock_key_read(const result<range_result>& found) {
  lock_grant grant;
  {
    const std::lock_guard guard{mutex_};
    if (released_)
      return;
    if (found)
      grant_.store_revision = found->at;
    grant = grant_;
  }
  if (!found)
    return on_granted_(stream_failure_outcome(found.error()), {});
  const bool is_held = !found->entries.empty()
                       && found->entries.front().created == grant.create_revision;
  on_granted_(is_held ? outcome{} : session_expired_error(), grant);
}

std::optional<quorate::lock> queued_lock::extract_lock_handle() {
  const std::lock_guard guard{mutex_};
  released_ = true;
  return std::exchange(lock_, std::nullopt);
}

void queued_lock::detach() {
  if (auto held = extract_lock_handle())
    held->detach();
}

/// Destroys the lock handle, whose destructor erases the lock's key.
void queued_lock::release() {
  static_cast<void>(extract_lock_handle());
}

} // namespace quorate::etcd
