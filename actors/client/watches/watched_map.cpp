#include "quorate/watched_map.hpp"

#include "actors/client/records.hpp"
#include "actors/client/replies.hpp"
#include "actors/process/callbacks/callback_queue.hpp"
#include "runtime/base/backoff.hpp"
#include "runtime/client/range_cache.hpp"

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <utility>
#include <vector>

namespace quorate {

/// Connects a `range_cache` to a client. After `start`, only jobs on `callbacks_` modify the cache.
class watched_map::state : public std::enable_shared_from_this<watched_map::state> {
public:
  state(client store, key_range keys, on_change callback)
    : client_(std::move(store)),
      on_change_(std::move(callback)),
      callbacks_(handle().make_callback_queue()),
      cache_({std::move(keys.from), std::move(keys.to)}) {
    // nop
  }

  result<void> start() {
    read_all_pages();
    if (cache_.needs_read())
      return cache_.failure();
    open_watch();
    return {};
  }

  void stop() {
    if (actors::process_exit::is_forked_child())
      return;
    with_lock([this] { is_stopped_ = true; });
    cache_changed_.notify_all();
    handle().close_watch(watch_id_);
    callbacks_->close();
  }

  std::optional<key_value> get(const std::string& key) const {
    return with_lock([&] {
      const auto found = cache_.records().find(key);
      return found != cache_.records().end() ? std::optional{api::to_public(found->second)}
                                             : std::nullopt;
    });
  }
  entries entries_with_prefix(const std::string& prefix = {}) const {
    return with_lock([&] {
      entries out;
      for (auto next = cache_.records().lower_bound(prefix);
           next != cache_.records().end() && next->first.compare(0, prefix.size(), prefix) == 0;
           ++next)
        out.emplace_hint(out.end(), next->first, api::to_public(next->second));
      return out;
    });
  }
  revision current_revision() const {
    return with_lock([this] { return cache_.current_revision(); });
  }
  result<void> check_up_to_date() const {
    return with_lock(
      [this] { return is_stopped_ ? make_error(errc::shutting_down) : cache_.failure(); });
  }

  result<void> wait_for(revision at, std::chrono::milliseconds timeout) const {
    return wait_until([this, at] { return cache_.current_revision() >= at; }, timeout);
  }
  result<revision> wait_for_change(revision after, std::chrono::milliseconds timeout) const {
    revision seen{};
    const auto changed = wait_until([&] { return (seen = last_change_revision_) > after; },
                                    timeout);
    return changed ? result<revision>{seen} : changed.error();
  }

private:
  api::client_handle& handle() const {
    return client::state::handle_of(client_);
  }

  template <class Function>
  std::invoke_result_t<Function> with_lock(Function function) const {
    const std::lock_guard guard{mutex_};
    return function();
  }

  /// Waits until `condition`, which is evaluated under the lock, returns true.
  template <class Condition>
  result<void> wait_until(Condition condition, std::chrono::milliseconds timeout) const {
    if (auto may = api::check_may_block(); !may)
      return may;
    std::unique_lock lock{mutex_};
    const bool in_time = cache_changed_.wait_for(lock, clamp_timeout(timeout), [&] {
      return condition() || cache_.has_failed_permanently() || is_stopped_;
    });
    if (condition())
      return {};
    if (is_stopped_)
      return make_error(errc::shutting_down);
    const auto& failure = cache_.failure();
    if (in_time || failure.code == errc::none)
      return in_time ? failure : make_error(errc::deadline_exceeded);
    return make_error(errc::deadline_exceeded, "The cache is stale: " + to_string(failure));
  }

  /// Applies an event to the cache, and notifies the user unless this is the initial read.
  template <class Event>
  void update_cache(Event event) {
    std::vector<std::string> keys;
    const bool was_loaded = static_cast<bool>(cache_.current_revision());
    with_lock([&] {
      for (auto& each : event())
        keys.push_back(std::move(each.key));
      if (!keys.empty())
        last_change_revision_ = cache_.current_revision();
    });
    cache_changed_.notify_all();
    if (on_change_ && was_loaded && !keys.empty())
      callbacks_->invoke_unless_closed(api::callback_kind::may_block, [&] {
        on_change_(watched_map{shared_from_this(), false}, keys);
      });
  }

  /// Reads the key range into the cache page by page, and stops at the first failed request.
  void read_all_pages() {
    for (bool succeeded = true; succeeded && cache_.needs_read();) {
      auto page = api::call_and_wait<kv::range_reply>(
        [this](client::callback<kv::range_reply> done) {
          handle().submit(
            cache_.next_read_request(),
            api::make_reply_callback(std::move(done), api::extract_reply<kv::range_reply>));
        });
      succeeded = static_cast<bool>(page);
      update_cache([&] {
        return cache_.on_read_reply(
          page ? result<kv::store_reply>{kv::store_reply{std::move(*page)}} : page.error());
      });
    }
  }

  void open_watch() {
    auto request = cache_.watch_request();
    const auto id = watch_id_ = request.id = api::client_handle::next_watch_id();
    handle().open_watch(
      std::move(request), true,
      [weak = weak_from_this(), calls = callbacks_](client_side::watch_notification event) {
        calls->add_job([weak, pending = std::move(event)]() mutable {
          if (const auto self = weak.lock())
            self->on_watch_event(std::move(pending));
        });
      });
    if (with_lock([this] { return is_stopped_; }))
      handle().close_watch(id);
  }

  void on_watch_event(client_side::watch_notification event) {
    const bool is_batch = std::holds_alternative<kv::watch_batch>(event);
    for (auto& part : client_side::split_by_revision(std::move(event)))
      update_cache([&] { return cache_.on_watch_event(std::move(part)); });
    if (is_batch)
      handle().acknowledge_watch(watch_id_);
    if (cache_.needs_read())
      reload();
  }

  /// Retries until the keys are read, the error is permanent, or the map is destroyed.
  void reload() {
    constexpr base::backoff retries{20, 1'000};
    for (auto delay_ms = retries.initial_delay_ms; cache_.needs_read();
         delay_ms = retries.next_delay_ms(delay_ms)) {
      const auto slept = wait_until([] { return false; }, std::chrono::milliseconds{delay_ms});
      if (slept.error().code != errc::deadline_exceeded)
        return;
      read_all_pages();
    }
    open_watch();
  }

  const client client_;
  const on_change on_change_;
  const std::shared_ptr<api::callback_queue> callbacks_;
  std::atomic<kv::watch_id> watch_id_{};

  mutable std::mutex mutex_; ///< Guards the members below, which other threads read.
  mutable std::condition_variable cache_changed_;
  client_side::range_cache cache_;
  revision last_change_revision_{};
  bool is_stopped_ = false;
};

watched_map::watched_map(std::shared_ptr<state> from, bool owns)
  : state_(std::move(from)),
    owns_state_(owns) {
  // nop
}

result<watched_map> watched_map::start(client from, key_range keys, on_change callback) {
  if (auto may = api::check_may_block(); !may)
    return may.error();
  auto made = std::make_shared<state>(std::move(from), std::move(keys), std::move(callback));
  if (auto there = made->start(); !there)
    return there.error();
  return watched_map{std::move(made), true};
}

watched_map::watched_map(watched_map&&) noexcept = default;

watched_map& watched_map::operator=(watched_map&& other) noexcept {
  if (this != &other) {
    const auto before = std::exchange(state_, std::move(other.state_));
    if (std::exchange(owns_state_, other.owns_state_) && before)
      before->stop();
  }
  return *this;
}

watched_map::~watched_map() {
  if (state_ && owns_state_)
    state_->stop();
}

std::optional<key_value> watched_map::get(const std::string& key) const {
  return state_->get(key);
}

watched_map::entries watched_map::all() const {
  return state_->entries_with_prefix();
}

watched_map::entries watched_map::all(const std::string& prefix) const {
  return state_->entries_with_prefix(prefix);
}

result<revision> watched_map::wait_for_change(revision after,
                                              std::chrono::milliseconds wait) const {
  return state_->wait_for_change(after, wait);
}

revision watched_map::at() const {
  return state_->current_revision();
}

result<void> watched_map::is_current() const {
  return state_->check_up_to_date();
}

result<void> watched_map::wait_for(revision at, std::chrono::milliseconds wait) const {
  return state_->wait_for(at, wait);
}

} // namespace quorate
