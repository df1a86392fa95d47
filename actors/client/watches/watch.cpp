#include "actors/client/watches/watch.hpp"

#include "quorate/client.hpp"
#include "actors/client/records.hpp"
#include "actors/client/replies.hpp"
#include "actors/process/facade.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <utility>
#include <vector>

namespace quorate {

watch::state::state(std::shared_ptr<client::state> owner, on_watch_update on_update)
  : client_(std::move(owner)),
    id_(api::client_handle::next_watch_id()),
    on_update_(std::move(on_update)),
    callback_queue_(client_->handle().make_callback_queue()) {
  // nop
}

void watch::state::start(key_range keys, const watch_options& options,
                         std::function<void(result<revision>)> on_started) {
  on_started_ = std::move(on_started);
  reports_interruptions_ = options.interruptions;
  kv::watch_begin request;
  request.id = id_;
  request.keys = {std::move(keys.from), std::move(keys.to)};
  request.start_revision = options.from;
  request.include_previous = options.previous;
  request.include_puts = options.puts;
  request.include_deletions = options.erasures;
  // Capture a weak pointer, so that the callback doesn't keep the watch alive.
  client_->handle().open_watch(std::move(request), options.progress,
                               [self = weak_from_this()](client_side::watch_notification event) {
                                 const api::callback_scope scope{
                                   // The watch's last reference may be dropped here, where blocking
                                   // isn't allowed.
                                   api::callback_kind::must_not_block};
                                 if (const auto alive = self.lock())
                                   alive->on_notification(std::move(event));
                               });
}

void watch::state::report_started(const result<revision>& outcome) {
  std::function<void(result<revision>)> on_started;
  {
    const std::lock_guard guard{mutex_};
    on_started = std::exchange(on_started_, nullptr);
    if (outcome)
      start_revision_ = *outcome;
  }
  if (on_started)
    on_started(outcome);
}

void watch::state::cancel() {
  if (actors::process_exit::is_forked_child())
    return;
  on_watch_updates dropped; // Destroys the callback's captures after the lock is released.
  const std::lock_guard guard{mutex_};
  if (std::exchange(is_cancelled_, true))
    return;
  dropped = std::exchange(on_next_, nullptr);
  client_->handle().close_watch(id_);
  state_changed_.notify_all();
}

void watch::state::close() {
  cancel();
  callback_queue_->close();
}

revision watch::state::start_revision() const {
  const std::lock_guard guard{mutex_};
  return start_revision_;
}

// -- incoming events ------------------------------------------------------------------------------

void watch::state::on_notification(client_side::watch_notification event) {
  if (const auto* started = std::get_if<client_side::watch_started>(&event)) {
    report_started(started->start_revision);
  } else if (auto* batch = std::get_if<kv::watch_batch>(&event)) {
    on_batch(std::move(*batch));
  } else if (const auto* progress = std::get_if<client_side::watch_progress>(&event)) {
    enqueue_updates({{revision{progress->next_revision.value - 1}, {}, true}}, false);
  } else if (const auto* service = std::get_if<client_side::watch_availability>(&event)) {
    if (reports_interruptions_)
      enqueue_updates({{revision{std::max<std::uint64_t>(service->next_revision.value, 1) - 1},
                        {},
                        true,
                        !service->is_available}},
                      false);
  } else {
    on_error(std::get<error>(event));
  }
}

/// Groups the batch's events into one update per revision.
void watch::state::on_batch(kv::watch_batch batch) {
  std::vector<watch_update> updates;
  for (auto& each : batch.events) {
    if (updates.empty() || each.current.mod_revision != updates.back().at)
      updates.push_back({each.current.mod_revision, {}, true});
    updates.back().events.push_back(api::to_public(std::move(each)));
  }
  updates.back().complete = batch.is_revision_complete;
  enqueue_updates(std::move(updates), true);
}

void watch::state::on_error(const error& reason) {
  {
    const std::lock_guard guard{mutex_};
    failure_ = reason;
    state_changed_.notify_all();
  }
  report_started(reason);
  if (on_update_)
    enqueue_user_callback(reason);
  deliver_updates();
}

void watch::state::enqueue_updates(std::vector<watch_update> updates, bool needs_ack) {
  if (on_update_) {
    for (auto& each : updates)
      enqueue_user_callback(std::move(each));
    if (needs_ack)
      callback_queue_->add_job(
        [self = shared_from_this()] { self->client_->handle().acknowledge_watch(self->id_); });
    return;
  }
  {
    const std::lock_guard guard{mutex_};
    // A newer progress update replaces an older one.
    if (updates.front().events.empty() && !buffered_updates_.empty()
        && buffered_updates_.back().events.empty())
      buffered_updates_.pop_back();
    std::move(updates.begin(), updates.end(), std::back_inserter(buffered_updates_));
    ack_pending_ |= needs_ack;
    state_changed_.notify_all();
  }
  deliver_updates();
}

void watch::state::enqueue_user_callback(result<watch_update> x) {
  callback_queue_->add_callback(
    [self = shared_from_this(), x = std::move(x)] { self->on_update_(x); });
}

// -- consuming updates ----------------------------------------------------------------------------

result<std::optional<watch_update>> watch::state::next(
  std::optional<std::chrono::milliseconds> wait) {
  if (on_update_)
    return make_error(errc::invalid_argument, "This watch delivers its updates to its callback.");
  if (auto may = api::check_may_block(); !may)
    return may.error();
  std::unique_lock lock{mutex_};
  const auto ready = [this] { return has_update_or_ended(); };
  if (!wait)
    state_changed_.wait(lock, ready);
  else if (!state_changed_.wait_for(lock, clamp_timeout(*wait), ready))
    return std::optional<watch_update>{};
  if (buffered_updates_.empty())
    return failure_.code != errc::none ? failure_ : make_error(errc::shutting_down);
  std::optional out{std::move(buffered_updates_.front())};
  buffered_updates_.pop_front();
  if (buffered_updates_.empty() && std::exchange(ack_pending_, false))
    client_->handle().acknowledge_watch(id_);
  return out;
}

void watch::state::next(on_watch_updates on_update) {
  const auto refuse = [&](const char* text) {
    client_->handle().post_callback(
      [calls = callback_queue_, on_update = std::move(on_update), text] {
        calls->invoke_unless_closed(api::callback_kind::must_not_block,
                                    [&] { on_update(make_error(errc::invalid_argument, text)); });
      });
  };
  if (on_update_)
    return refuse("This watch delivers its updates to its callback.");
  {
    const std::lock_guard guard{mutex_};
    if (!on_next_)
      on_next_.swap(on_update);
  }
  if (on_update)
    return refuse("Another caller is already waiting for this watch's next update.");
  bool ready = false;
  {
    const std::lock_guard guard{mutex_};
    ready = has_update_or_ended();
  }
  if (ready)
    client_->handle().post_callback([self = shared_from_this()] { self->deliver_updates(); });
}

bool watch::state::has_update_or_ended() const {
  return !buffered_updates_.empty() || failure_.code != errc::none || is_cancelled_;
}

void watch::state::deliver_updates() {
  on_watch_updates on_update;
  std::vector<watch_update> updates;
  error failure;
  {
    const std::lock_guard guard{mutex_};
    if (!on_next_ || !has_update_or_ended())
      return;
    on_update = std::exchange(on_next_, nullptr);
    failure = failure_;
    updates.assign(std::move_iterator{buffered_updates_.begin()},
                   std::move_iterator{buffered_updates_.end()});
    buffered_updates_.clear();
    if (std::exchange(ack_pending_, false))
      client_->handle().acknowledge_watch(id_);
  }
  callback_queue_->invoke_unless_closed(api::callback_kind::must_not_block, [&] {
    const auto once = std::exchange(on_update, nullptr);
    if (updates.empty())
      once(std::move(failure));
    else
      once(std::move(updates));
  });
}

void watch::state::request_progress(revision reached) {
  client_->handle().request_watch_progress(id_, reached);
}

// -- the public class -----------------------------------------------------------------------------

watch::watch(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

watch::watch(watch&&) noexcept = default;

watch& watch::operator=(watch&& other) noexcept {
  if (this != &other) {
    if (const auto before = std::exchange(state_, std::move(other.state_)))
      before->close();
  }
  return *this;
}

watch::~watch() {
  if (state_)
    state_->close();
}

revision watch::from() const {
  return state_->start_revision();
}

result<watch_update> watch::next() {
  auto found = state_->next(std::nullopt);
  return found ? result<watch_update>{std::move(**found)} : found.error();
}

result<std::optional<watch_update>> watch::next(std::chrono::milliseconds wait) {
  return state_->next(wait);
}

void watch::next(on_watch_updates on_update) {
  state_->next(std::move(on_update));
}

void watch::request_progress(revision reached) {
  state_->request_progress(reached);
}

// -- internal watches -----------------------------------------------------------------------------

namespace api {

internal_watch::internal_watch(std::shared_ptr<client::state> owner, key_range keys,
                               const watch_options& options, on_watch_update on_update)
  : state_(std::make_shared<watch::state>(std::move(owner), std::move(on_update))) {
  state_->start(std::move(keys), options, {});
}

internal_watch& internal_watch::operator=(internal_watch&& other) noexcept {
  if (this != &other)
    if (const auto before = std::exchange(state_, std::move(other.state_)))
      before->cancel();
  return *this;
}

internal_watch::~internal_watch() {
  if (state_)
    state_->cancel();
}

} // namespace api

// -- client methods -------------------------------------------------------------------------------

quorate::watch client::watch(key_range keys, watch_options options, on_watch_update on_update) {
  auto opened = std::make_shared<quorate::watch::state>(state_, std::move(on_update));
  opened->start(std::move(keys), options, {});
  return quorate::watch{std::move(opened)};
}

void client::watch(key_range keys, watch_options options, callback<quorate::watch> on_started) {
  auto opened = std::make_shared<quorate::watch::state>(state_, on_watch_update{});
  opened->start(std::move(keys), options,
                [done = std::move(on_started), opened](const result<revision>& from) {
                  quorate::watch made{opened};
                  if (done)
                    api::invoke_user_callback(api::callback_kind::must_not_block, [&] {
                      if (from)
                        done(std::move(made));
                      else
                        done(from.error());
                    });
                });
}

std::future<result<quorate::watch>> client::async_watch(key_range keys, watch_options options) {
  return api::call_async<quorate::watch>(
    [&](auto done) { watch(std::move(keys), options, callback<quorate::watch>{std::move(done)}); });
}

result<quorate::watch> client::watch(key_range keys, watch_options options) {
  if (auto may = api::check_may_block(); !may)
    return may.error();
  return async_watch(std::move(keys), options).get();
}

} // namespace quorate
