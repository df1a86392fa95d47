#include "quorate/watched_map.hpp"

#include "api/answers.hpp"
#include "api/callbacks/call_queue.hpp"
#include "api/records.hpp"
#include "runtime/base/backoff.hpp"
#include "runtime/client/range_copy.hpp"

#include <atomic>
#include <condition_variable>
#include <mutex>
#include <utility>
#include <vector>

namespace quorate {

/// Connects a `range_copy` to a client. After `start`, only the jobs of `calls_` change the copy.
class watched_map::state : public std::enable_shared_from_this<watched_map::state> {
public:
  state(client store, key_range keys, on_change callback)
    : client_(std::move(store)),
      callback_(std::move(callback)),
      calls_(handle().queue_for_user()),
      copy_({std::move(keys.from), std::move(keys.to)}) {
    // nop
  }

  result<void> start() {
    read();
    if (copy_.needs_read())
      return copy_.failure();
    open_watch();
    return {};
  }

  void end() {
    if (actors::process_exit::is_forked_child())
      return;
    locked([this] { ended_ = true; });
    changed_.notify_all();
    handle().close_watch(watch_);
    calls_->close();
  }

  std::optional<key_value> get(const std::string& key) const {
    return locked([&] {
      const auto found = copy_.records().find(key);
      return found != copy_.records().end() ? std::optional{api::to_public(found->second)}
                                            : std::nullopt;
    });
  }
  entries all(const std::string& prefix = {}) const {
    return locked([&] {
      entries out;
      for (auto next = copy_.records().lower_bound(prefix);
           next != copy_.records().end() && next->first.compare(0, prefix.size(), prefix) == 0;
           ++next)
        out.emplace_hint(out.end(), next->first, api::to_public(next->second));
      return out;
    });
  }
  revision at() const {
    return locked([this] { return copy_.current_revision(); });
  }
  result<void> is_current() const {
    return locked([this] { return ended_ ? make_error(errc::shutting_down) : copy_.failure(); });
  }

  result<void> wait_for(revision at, std::chrono::milliseconds timeout) const {
    return wait_until([this, at] { return copy_.current_revision() >= at; }, timeout);
  }
  result<revision> wait_for_change(revision after, std::chrono::milliseconds timeout) const {
    revision seen{};
    const auto changed = wait_until([&] { return (seen = last_change_) > after; }, timeout);
    return changed ? result<revision>{seen} : changed.error();
  }

private:
  api::client_handle& handle() const {
    return client::state::handle_of(client_);
  }

  template <class Function>
  std::invoke_result_t<Function> locked(Function function) const {
    const std::lock_guard guard{mutex_};
    return function();
  }

  /// `condition` is called under the lock.
  template <class Condition>
  result<void> wait_until(Condition condition, std::chrono::milliseconds timeout) const {
    if (auto may = api::may_wait(); !may)
      return may;
    std::unique_lock lock{mutex_};
    const bool in_time = changed_.wait_for(lock, countable(timeout), [&] {
      return condition() || copy_.has_failed_permanently() || ended_;
    });
    if (condition())
      return {};
    if (ended_)
      return make_error(errc::shutting_down);
    const auto& failure = copy_.failure();
    if (in_time || failure.code == errc::none)
      return in_time ? failure : make_error(errc::deadline_exceeded);
    return make_error(errc::deadline_exceeded, "The cache is stale: " + to_string(failure));
  }

  /// Applies an event to the copy, and notifies the user, except of the first read.
  template <class Event>
  void update(Event event) {
    std::vector<std::string> keys;
    const bool was_loaded = static_cast<bool>(copy_.current_revision());
    locked([&] {
      for (auto& each : event())
        keys.push_back(std::move(each.key));
      if (!keys.empty())
        last_change_ = copy_.current_revision();
    });
    changed_.notify_all();
    if (callback_ && was_loaded && !keys.empty())
      calls_->call(api::callback_kind::may_block, [&] {
        callback_(watched_map{shared_from_this(), false}, keys);
      });
  }

  /// Reads all pages, or until a request fails.
  void read() {
    for (bool succeeded = true; succeeded && copy_.needs_read();) {
      auto page = api::call_and_wait<kv::range_reply>(
        [this](client::callback<kv::range_reply> done) {
          handle().submit(copy_.next_read(),
                          api::answer_callback(std::move(done), api::reply_in<kv::range_reply>));
        });
      succeeded = static_cast<bool>(page);
      update([&] {
        return copy_.on_read(page ? result<kv::store_reply>{kv::store_reply{std::move(*page)}}
                                  : page.error());
      });
    }
  }

  void open_watch() {
    auto request = copy_.watch_request();
    const auto id = watch_ = request.id = api::client_handle::next_watch_id();
    handle().open_watch(
      std::move(request), true,
      [weak = weak_from_this(), calls = calls_](client_side::watch_notification news) {
        calls->add([weak, news = std::move(news)]() mutable {
          if (const auto self = weak.lock())
            self->on_news(std::move(news));
        });
      });
    if (locked([this] { return ended_; }))
      handle().close_watch(id);
  }

  void on_news(client_side::watch_notification news) {
    const bool is_batch = std::holds_alternative<kv::watch_batch>(news);
    for (auto& part : client_side::split_by_revision(std::move(news)))
      update([&] { return copy_.on_watch_event(std::move(part)); });
    if (is_batch)
      handle().acknowledge_watch(watch_);
    if (copy_.needs_read())
      reload();
  }

  /// Retries until the keys are read, the error is permanent, or the map is destroyed.
  void reload() {
    constexpr base::backoff retries{20, 1'000};
    for (auto delay_ms = retries.first_ms; copy_.needs_read(); delay_ms = retries.next(delay_ms)) {
      const auto slept = wait_until([] { return false; }, std::chrono::milliseconds{delay_ms});
      if (slept.error().code != errc::deadline_exceeded)
        return;
      read();
    }
    open_watch();
  }

  const client client_;
  const on_change callback_;
  const std::shared_ptr<api::call_queue> calls_;
  std::atomic<kv::watch_id> watch_{};

  mutable std::mutex mutex_; ///< Guards what follows against readers on other threads.
  mutable std::condition_variable changed_;
  client_side::range_cache copy_;
  revision last_change_{};
  bool ended_ = false;
};

watched_map::watched_map(std::shared_ptr<state> from, bool owns)
  : state_(std::move(from)),
    owns_(owns) {
  // nop
}

result<watched_map> watched_map::start(client from, key_range keys, on_change callback) {
  if (auto may = api::may_wait(); !may)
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
    if (std::exchange(owns_, other.owns_) && before)
      before->end();
  }
  return *this;
}

watched_map::~watched_map() {
  if (state_ && owns_)
    state_->end();
}

std::optional<key_value> watched_map::get(const std::string& key) const {
  return state_->get(key);
}

watched_map::entries watched_map::all() const {
  return state_->all();
}

watched_map::entries watched_map::all(const std::string& prefix) const {
  return state_->all(prefix);
}

result<revision> watched_map::wait_for_change(revision after,
                                              std::chrono::milliseconds wait) const {
  return state_->wait_for_change(after, wait);
}

revision watched_map::at() const {
  return state_->at();
}

result<void> watched_map::is_current() const {
  return state_->is_current();
}

result<void> watched_map::wait_for(revision at, std::chrono::milliseconds wait) const {
  return state_->wait_for(at, wait);
}

} // namespace quorate
