// Lets a service's own code, such as its RPC handlers and its workers, call its durable entities.
#pragma once

#include <quorate/client.hpp>
#include <quorate/durable.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>

namespace quorate::service {

template <class Message>
class event_reader;

/// @cond
error unordered_events_error(); // Internal.
/// @endcond

/// Copies are cheap, and may outlive the service; their calls then fail with `shutting_down`.
///
/// Thread safety: all methods may be called from any thread.
class service_client {
public:
  class state;
  explicit service_client(std::shared_ptr<state> implementation) noexcept
    : state_(std::move(implementation)) {
    // nop
  }

  /// Returns a client of the cluster's store and queues.
  quorate::client client() const;

  /// Like `durable_entities::request`, for any set that the service hosts or connects to. Errors:
  /// also `invalid_argument` for another set; `unreachable` until the service has joined its sets.
  template <class Message, class... Listed>
  result<reply_to<Message>> request(const entity_ref<Listed...>& receiver, const Message& message,
                                    const request_options& options = {}) const {
    const auto set = find(receiver.set);
    return set ? (*set)->request(receiver, message, options) : set.error();
  }
  /// Calls `done` with the reply instead of blocking. `done` must not block.
  template <class Message, class... Listed>
  void request(const entity_ref<Listed...>& receiver, const Message& message,
               const request_options& options,
               quorate::client::callback<reply_to<Message>> done) const {
    if (const auto set = find(receiver.set))
      (*set)->request(receiver, message, options, std::move(done));
    else
      post_failure(set.error(), std::move(done));
  }

  /// Returns a reader of a `durable_behavior::stream`, which starts after the cursor in `first`.
  /// See `request_options::caller`.
  template <class Message, class... Listed>
  event_reader<Message> follow(const entity_ref<Listed...>& source, Message first,
                               std::string caller = {}) const {
    detail::require_listed<Message, Listed...>();
    return event_reader<Message>{*this, std::string{source.set}, source.key, std::move(first),
                                 std::move(caller)};
  }

private:
  template <class Message>
  friend class event_reader;

  /// The part of an `event_reader` that doesn't depend on its types.
  struct wait_control {
    decltype(request_options::on_wait) on_wait;
    std::function<void()> stop;
    std::function<result<void>()> check_open;
  };

  result<const durable_entities*> find(std::string_view set) const;
  wait_control open_wait() const;
  template <class Callback>
  void post_failure(error failure, Callback done) const {
    if (done)
      detail::post_failure(client(), std::move(failure), std::move(done));
  }

  std::shared_ptr<state> state_;
};

/// Reads an entity's events in order and without gaps, also across hand-offs and crashes. It reads
/// only on request, so a slow consumer holds one batch.
///
/// Thread safety: one `next` at a time; `cancel` may be called from any thread.
template <class Message>
class event_reader {
public:
  using batch = reply_to<Message>;

  event_reader(const event_reader&) = delete;
  event_reader& operator=(const event_reader&) = delete;
  event_reader(event_reader&&) noexcept = default;
  /// Calls `cancel`. A pending callback still runs.
  ~event_reader() {
    if (position_ != nullptr)
      cancel();
  }

  /// Waits for the next events. An empty batch ends the stream. An error doesn't move the cursor.
  /// Errors: `not_ready` if no event came within `timeout`; `shutting_down` once the service drains
  /// or the reader is cancelled; those of `service_client::request`.
  result<batch> next(std::chrono::milliseconds timeout = {}) {
    if (const auto open = position_->wait.check_open(); !open)
      return open.error();
    return position_->advance(service_.request(source(), position_->message, options(timeout)));
  }
  /// Calls `done` instead of blocking. `done` must not block, and may call `next` again.
  void next(std::chrono::milliseconds timeout, client::callback<batch> done) {
    if (const auto open = position_->wait.check_open(); !open)
      return service_.post_failure(open.error(), std::move(done));
    service_.request(source(), position_->message, options(timeout),
                     [shared = position_, callback = std::move(done)](result<batch> events) {
                       callback(shared->advance(std::move(events)));
                     });
  }

  /// Ends the current wait, and makes all later reads fail.
  void cancel() const {
    position_->wait.stop();
  }

private:
  friend class service_client;

  struct position {
    service_client::wait_control wait;
    Message message;

    result<batch> advance(result<batch> events) {
      if (!events) {
        const auto open = wait.check_open();
        return open ? events.error() : open.error();
      }
      std::uint64_t cursor = std::invoke(&Message::cursor, message);
      for (const auto& each : *events)
        if (std::exchange(cursor, each.first) >= each.first)
          return unordered_events_error();
      if constexpr (std::is_member_object_pointer_v<decltype(&Message::cursor)>)
        message.cursor = cursor;
      else
        message.set_cursor(cursor);
      return events;
    }
  };

  event_reader(const service_client& service, std::string set, std::string key, Message first,
               std::string caller)
    : service_(service),
      set_(std::move(set)),
      key_(std::move(key)),
      caller_(std::move(caller)),
      position_(std::make_shared<position>(position{service.open_wait(), std::move(first)})) {
    // nop
  }

  entity_ref<Message> source() const {
    return {set_, key_};
  }
  request_options options(std::chrono::milliseconds timeout) const {
    return {{}, timeout, {}, true, position_->wait.on_wait, false, {}, caller_};
  }

  service_client service_;
  std::string set_;
  std::string key_;
  std::string caller_;
  std::shared_ptr<position> position_;
};

} // namespace quorate::service
