// Lets a service's own code, such as its operations, hooks and workers, call its durable entities.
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
#include <vector>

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

  /// Returns a client of the cluster's store and queues. Throws in a `testing::durable_world`.
  quorate::client client() const;

  /// Like `durable_entities::request`, for any set that the service hosts or connects to. Errors:
  /// also `invalid_argument` for another set; `unreachable` until the service has joined its sets.
  template <class Message, class... Listed>
  result<reply_to<Message>> request(const entity_ref<Listed...>& receiver, const Message& message,
                                    const request_options& options = {}) const {
    detail::require_listed<Message, Listed...>();
    return std::move(
      request_all(entity_set<void, Message>{receiver.set}, {receiver.key}, message, options)
        .front());
  }
  /// Calls `done` with the reply instead of blocking. `done` must not block.
  template <class Message, class... Listed>
  void request(const entity_ref<Listed...>& receiver, const Message& message,
               const request_options& options,
               quorate::client::callback<reply_to<Message>> done) const {
    detail::require_listed<Message, Listed...>();
    send(receiver.set, receiver.key, detail::request_type_of<Message>(),
         detail::write_message(message), options, detail::decoding<Message>(std::move(done)));
  }
  /// Sends the message to each of these entities at once, and returns their outcomes in that order.
  template <class Message, class State, class... Listed>
  std::vector<result<reply_to<Message>>> request_all(const entity_set<State, Listed...>& set,
                                                     const std::vector<std::string>& keys,
                                                     const Message& message,
                                                     const request_options& options = {}) const {
    detail::require_listed<Message, Listed...>();
    return detail::read_replies<reply_to<Message>>(send_to_all(
      set.name, keys, detail::request_type_of<Message>(), detail::write_message(message), options));
  }

  /// Like `durable_entities::list`, for an index of any of those sets.
  template <class Key>
  result<index_page<Key>> list(const index_range<Key>& range,
                               const page_options& options = {}) const {
    return detail::read_index_page<Key>(list_entries(range.bounds, options));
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
  friend class operation_call;

  /// The part of an `event_reader` that doesn't depend on its types.
  struct wait_control {
    decltype(request_options::on_wait) on_wait;
    std::function<void()> stop;
    std::function<result<void>()> check_open;
  };

  void send(std::string_view set, std::string key, const detail::request_type& type,
            result<std::string> message, const request_options& options,
            quorate::client::callback<std::string> done) const;
  std::vector<result<std::string>> send_to_all(std::string_view set,
                                               const std::vector<std::string>& keys,
                                               const detail::request_type& type,
                                               const result<std::string>& message,
                                               const request_options& options) const;
  result<detail::index_entries> list_entries(const detail::index_bounds& range,
                                             const page_options& options) const;
  wait_control open_wait() const;
  void post_failure(error failure, std::function<void(error)> done) const;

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
