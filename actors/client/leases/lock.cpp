#include "actors/client/leases/lock.hpp"

#include "quorate/internal/locks.hpp"
#include "actors/client/leases/lease.hpp"
#include "actors/client/records.hpp"
#include "actors/client/replies.hpp"
#include "actors/process/simulation_hooks.hpp"

#include <limits>
#include <utility>
#include <variant>

namespace quorate {

namespace {

/// Returns whether to retry a lock request, which is idempotent. No backoff is needed, because
/// these errors follow a timeout.
bool is_retryable(errc reason) {
  return reason == errc::deadline_exceeded || reason == errc::outcome_unknown;
}

} // namespace

lock::state::state(std::shared_ptr<client::state> owner, std::string name, lock_options options)
  : client_(std::move(owner)),
    name_(std::move(name)),
    options_(std::move(options)),
    callback_queue_(client_->handle().make_callback_queue()),
    supplied_lease_(client_->sharding().leases().find(options_.lease)) {
  // nop
}

// -- acquisition ----------------------------------------------------------------------------------

void lock::state::acquire(on_lock_held held) {
  {
    const std::lock_guard guard{mutex_};
    resources_.on_held = std::move(held);
  }
  if (options_.lease)
    return join_lock_queue(options_.lease);
  client{client_}.lease(
    options_.ttl,
    [self = weak_from_this()](const error& reason) {
      if (const auto alive = self.lock())
        alive->fail(reason);
    },
    [self = shared_from_this()](result<quorate::lease> x) {
      self->on_lease_granted(std::move(x));
    });
}

void lock::state::acquire_with_user_callback(on_lock_held held) {
  acquire([calls = callback_queue_, held = std::move(held)](const result<fencing_token>& x) {
    if (held)
      calls->add_callback([held, x] { held(x); });
  });
}

void lock::state::on_lease_granted(result<quorate::lease> granted) {
  if (!granted)
    return fail(granted.error());
  const auto id = granted->id();
  {
    const std::lock_guard guard{mutex_};
    if (is_closed_)
      return;
    resources_.lease.emplace(std::move(granted).value());
  }
  join_lock_queue(id);
}

void lock::state::join_lock_queue(lease_id lease) {
  {
    const std::lock_guard guard{mutex_};
    if (is_closed_)
      return;
    queue_entry_.emplace(name_, lease);
  }
  enqueue_or_find_predecessor();
}

void lock::state::enqueue_or_find_predecessor() {
  client_side::client_request call;
  {
    const std::lock_guard guard{mutex_};
    if (is_closed_)
      return;
    is_creating_key_ = !queue_entry_->create_revision();
    if (!is_creating_key_)
      call = kv::store_request{
        kv::range_request{queue_entry_->predecessor_query(), kv::consistency::linearizable}};
    else
      call = kv::change{queue_entry_->make_enqueue_txn(shared_bytes{options_.value})};
  }
  client_->handle().submit(std::move(call), [self = shared_from_this()](
                                              const client_side::client_reply& x) {
    api::invoke_user_callback(api::callback_kind::must_not_block, [&] { self->on_store_reply(x); });
  });
}

void lock::state::on_store_reply(const client_side::client_reply& reply) {
  std::unique_lock guard{mutex_};
  const auto next = apply_reply(reply);
  const bool was_creating_key = std::exchange(is_creating_key_, false);
  if (was_creating_key && !next && next.error().code == errc::outcome_unknown)
    is_key_in_doubt_ = true;
  const bool was_closed = is_closed_;
  guard.unlock();
  key_request_completed_.notify_all();
  if (was_creating_key && was_closed)
    erase_key_in_background();
  else if (next)
    run_acquisition_step(*next);
  else if (is_retryable(next.error().code) && !is_try_lock_)
    enqueue_or_find_predecessor();
  else
    fail(next.error());
}

result<client_side::lock_queue_entry::next_step> lock::state::apply_reply(
  const client_side::client_reply& reply) {
  if (const auto* failure = std::get_if<error>(&reply))
    return *failure;
  const auto* store = std::get_if<kv::store_reply>(&reply);
  if (const auto* found = std::get_if<kv::range_reply>(store))
    return queue_entry_->on_reply(found->range, found->store_revision);
  const auto* entered = std::get_if<kv::change_result>(store);
  if (entered == nullptr)
    return unexpected_reply_error();
  if (entered->outcome != errc::none)
    return make_error(entered->outcome);
  return queue_entry_->on_reply(entered->results, entered->at_revision);
}

void lock::state::run_acquisition_step(const client_side::lock_queue_entry::next_step& step) {
  using entry = client_side::lock_queue_entry;
  if (const auto* grant = std::get_if<entry::lock_grant>(&step))
    return on_acquired(grant->watch_from_revision);
  if (const auto* before = std::get_if<entry::predecessor>(&step)) {
    if (!is_try_lock_)
      return watch_key(before->key, before->watch_from_revision);
    was_contended_ = true;
    return fail(make_error(errc::deadline_exceeded, "Another client holds the lock."));
  }
  if (std::holds_alternative<entry::query_again>(step))
    return enqueue_or_find_predecessor();
  fail(make_error(errc::key_absent, "The lock's key was deleted, or its lease expired."));
}

/// Called when the lock is granted, and again whenever its watch was interrupted.
void lock::state::on_acquired(revision from) {
  std::string key;
  on_lock_held held;
  fencing_token token;
  {
    const std::lock_guard guard{mutex_};
    if (is_closed_)
      return;
    key = queue_entry_->key();
    token = token_ = fencing_token{queue_entry_->create_revision().value};
    held = std::exchange(resources_.on_held, nullptr);
  }
  watch_key(key, from);
  if (held)
    held(token);
}

// -- watching keys --------------------------------------------------------------------------------

/// Watches this key in place of the previous one.
void lock::state::watch_key(const std::string& key, revision from) {
  std::uint64_t number = 0;
  {
    const std::lock_guard guard{mutex_};
    if (is_closed_)
      return;
    number = ++watch_generation_;
  }
  watch_options options;
  options.from = from;
  options.puts = false;
  std::optional opened{api::internal_watch{
    client_, only(key), options, [self = weak_from_this(), number](const result<watch_update>& x) {
      if (const auto alive = self.lock())
        alive->on_watch_update(x, number);
    }}};
  const std::lock_guard guard{mutex_};
  // The new watch may already have fired and been replaced.
  if (!is_closed_ && number == watch_generation_)
    std::swap(resources_.watch, opened);
}

void lock::state::on_watch_update(const result<watch_update>& update, std::uint64_t generation) {
  bool holds = false;
  {
    const std::lock_guard guard{mutex_};
    if (is_closed_ || generation != watch_generation_)
      return;
    holds = static_cast<bool>(token_);
  }
  if (!update && update.error().code != errc::compacted && !is_retryable(update.error().code))
    return fail(update.error());
  if (update && update->events.empty())
    return;
  if (update && holds)
    return fail(make_error(errc::key_absent, "The lock's key was deleted."));
  enqueue_or_find_predecessor();
}

// -- release --------------------------------------------------------------------------------------

std::optional<lock::state::resources> lock::state::take_resources() {
  const std::lock_guard guard{mutex_};
  if (std::exchange(is_closed_, true))
    return std::nullopt;
  return std::exchange(resources_, {});
}

void lock::state::fail(const error& reason) {
  const auto last = take_resources();
  if (!last)
    return;
  if (reason.code != errc::key_absent)
    erase_key_in_background();
  if (last->on_held)
    last->on_held(reason);
  else if (options_.on_lost)
    callback_queue_->add_callback(
      [self = shared_from_this(), reason] { self->options_.on_lost(reason); });
}

/// Revokes the lease only after all callbacks have returned, so that no callback runs while another
/// client holds the lock.
void lock::state::close() {
  if (actors::process_exit::is_forked_child())
    return;
  const auto last = take_resources();
  callback_queue_->close();
  if (last)
    erase_key_in_background();
}

/// Succeeds only on the cluster's confirmation. A lock that was lost, or whose earlier release
/// failed, may still have its key.
result<void> lock::state::release() {
  auto last = take_resources();
  if (auto may = api::check_may_block(); !may) {
    if (last)
      erase_key_in_background();
    const std::lock_guard guard{mutex_};
    return is_released_ ? result<void>{} : may.error();
  }
  auto released = last && last->lease ? last->lease->revoke() : erase_key_and_wait();
  const std::lock_guard guard{mutex_};
  is_released_ = is_released_ || released;
  return released;
}

void lock::state::detach() {
  {
    const std::lock_guard guard{mutex_};
    is_detached_ = options_.lease && token_;
  }
  close();
}

std::optional<txn> lock::state::make_erase_txn() const {
  const std::lock_guard guard{mutex_};
  const auto created = queue_entry_ ? queue_entry_->create_revision() : revision{};
  if (is_released_ || is_detached_ || is_creating_key_ || !(created || is_key_in_doubt_))
    return std::nullopt;
  const auto key = only(queue_entry_->key());
  txn out;
  if (created)
    out.when = {{key, compared_field::created, relation::equal, created.value, {}}};
  out.then = {erase_request{key}};
  return out;
}

/// Does nothing while the key is being created; `on_store_reply` deletes the key in that case.
void lock::state::erase_key_in_background() {
  // The capture keeps the session open until the reply arrives.
  if (auto erase = options_.lease ? make_erase_txn() : std::nullopt)
    client{client_}.run(std::move(*erase), [owner = client_](const result<txn_result>&) {});
}

result<void> lock::state::erase_key_and_wait() {
  {
    const auto timeout = clamp_timeout(client_->sharding().options().request_timeout);
    std::unique_lock guard{mutex_};
    if (!key_request_completed_.wait_for(guard, timeout, [this] { return !is_creating_key_; }))
      return make_error(errc::deadline_exceeded, "The lock's key is still being created.");
  }
  auto erase = make_erase_txn();
  if (!erase)
    return {};
  const auto erased = client{client_}.run(std::move(*erase));
  return erased ? result<void>{} : erased.error();
}

// -- operations on a held lock --------------------------------------------------------------------

bool lock::state::is_held() const {
  const std::lock_guard guard{mutex_};
  if (!token_ || is_closed_)
    return false;
  if (resources_.lease)
    return resources_.lease->remaining().count() > 0;
  return supplied_lease_ == nullptr || supplied_lease_->remaining_ttl().count() > 0;
}

fencing_token lock::state::token() const {
  const std::lock_guard guard{mutex_};
  return token_;
}

/// Returns a comparison that is true while the lock is held. If the lock was never held, the
/// comparison uses an impossible revision and always fails.
comparison lock::state::still_held_comparison() const {
  const std::lock_guard guard{mutex_};
  const auto number = token_ ? token_.value : std::numeric_limits<std::uint64_t>::max();
  return {only(queue_entry_ ? queue_entry_->key() : name_),
          compared_field::created,
          relation::equal,
          number,
          {}};
}

result<revision> lock::state::publish_value(std::string value) const {
  txn change;
  change.when = {still_held_comparison()};
  put_request put;
  put.key = change.when.front().keys.from;
  put.value = std::move(value);
  put.keep_lease = true;
  change.then = {std::move(put)};
  const auto done = client{client_}.run(std::move(change));
  if (!done)
    return done.error();
  return done->succeeded ? result<revision>{done->at} : make_error(errc::precondition_failed);
}

// -- the public class -----------------------------------------------------------------------------

lock::lock(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

lock::lock(lock&&) noexcept = default;

lock& lock::operator=(lock&& other) noexcept {
  if (this != &other) {
    if (const auto before = std::exchange(state_, std::move(other.state_)))
      before->close();
  }
  return *this;
}

lock::~lock() {
  if (state_)
    state_->close();
}

bool lock::held() const {
  return api::report_ownership_check("call of lock::held", state_->is_held());
}

fencing_token lock::token() const {
  return state_->token();
}

comparison lock::still_held() const {
  return state_->still_held_comparison();
}

result<revision> lock::announce(std::string value) {
  return state_->publish_value(std::move(value));
}

result<void> lock::release() {
  return state_->release();
}

void lock::detach() {
  if (const auto ended = std::exchange(state_, nullptr))
    ended->detach();
}

bool is_key_of_lock(std::string_view key, std::string_view name) {
  const auto prefix = client_side::lock_queue_prefix(name);
  return key.substr(0, prefix.size()) == prefix && client_side::is_lock_queue_key(key, prefix);
}

// -- client methods -------------------------------------------------------------------------------

quorate::lock client::lock(std::string name, lock_options options, on_lock_held held) {
  auto pending = std::make_shared<quorate::lock::state>(state_, std::move(name),
                                                        std::move(options));
  pending->acquire_with_user_callback(std::move(held));
  return quorate::lock{std::move(pending)};
}

result<std::optional<quorate::lock>> client::try_lock(std::string name, lock_options options) {
  if (auto may = api::check_may_block(); !may)
    return may.error();
  auto pending = std::make_shared<quorate::lock::state>(state_, std::move(name),
                                                        std::move(options));
  pending->set_try_lock_mode();
  quorate::lock out{pending};
  const auto token = api::call_async<fencing_token>([&](auto done) {
                       pending->acquire(std::move(done));
                     }).get();
  if (token)
    return std::optional{std::move(out)};
  if (pending->was_contended())
    return std::optional<quorate::lock>{};
  return token.error();
}

result<quorate::lock> client::lock(std::string name, lock_options options) {
  if (options.wait.count() <= 0) {
    auto tried = try_lock(std::move(name), std::move(options));
    if (!tried)
      return tried.error();
    if (!*tried)
      return make_error(errc::deadline_exceeded, "Another client holds the lock.");
    return std::move(**tried);
  }
  if (auto may = api::check_may_block(); !may)
    return may.error();
  const auto wait = clamp_timeout(options.wait);
  auto pending = std::make_shared<quorate::lock::state>(state_, std::move(name),
                                                        std::move(options));
  quorate::lock out{pending};
  auto held = api::call_async<fencing_token>([&](auto done) { pending->acquire(std::move(done)); });
  if (held.wait_for(wait) != std::future_status::ready)
    return make_error(errc::deadline_exceeded,
                      "Another client holds the lock, or is ahead in its queue.");
  const auto token = held.get();
  return token ? result<quorate::lock>{std::move(out)} : token.error();
}

} // namespace quorate
