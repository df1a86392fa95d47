#include "quorate/watched_map.hpp"

#include "api/facade.hpp"
#include "api/user_calls.hpp"
#include "api/watches/watch.hpp"
#include "runtime/base/tables/error_table.hpp"

#include <algorithm>
#include <condition_variable>
#include <mutex>
#include <utility>
#include <vector>

namespace quorate {

/// Shared by the user and the callbacks that are under way.
class watched_map::state : public std::enable_shared_from_this<watched_map::state> {
public:
  state(client from, key_range keys, on_change callback)
    : client_(std::move(from)),
      keys_(std::move(keys)),
      callback_(std::move(callback)),
      calls_(client::state::handle_of(client_).queue_for_user()) {
    // nop
  }

  /// Reads all keys, and waits until that is done.
  result<void> read() {
    auto found = client_.range(keys_);
    if (!found)
      return found.error();
    begin(std::move(found).value());
    return {};
  }

  void end() {
    if (actors::process_exit::lacks_threads())
      return;
    std::optional<api::own_watch> last;
    {
      const std::lock_guard guard{mutex_};
      ended_ = true;
      std::swap(last, watch_);
      news_.notify_all();
    }
    calls_->close();
  }

  std::optional<key_value> get(const std::string& key) const {
    const std::lock_guard guard{mutex_};
    const auto found = all_.find(key);
    return found != all_.end() ? std::optional{found->second} : std::nullopt;
  }
  entries all() const {
    const std::lock_guard guard{mutex_};
    return all_;
  }
  entries all(const std::string& prefix) const {
    const std::lock_guard guard{mutex_};
    const auto keys = quorate::prefix(prefix);
    const auto end = keys.to.empty() ? all_.end() : all_.lower_bound(keys.to);
    return {all_.lower_bound(prefix), end};
  }
  revision at() const {
    const std::lock_guard guard{mutex_};
    return at_;
  }

  result<void> wait_for(revision at, std::chrono::milliseconds wait) const {
    return wait_until([this, at] { return at_ >= at; }, wait);
  }

  result<revision> wait_for_change(revision after, std::chrono::milliseconds wait) const {
    const auto changed = wait_until([this, after] { return changed_ > after; }, wait);
    const std::lock_guard guard{mutex_};
    return changed ? result<revision>{changed_} : changed.error();
  }

  /// `is_so` is called under the lock.
  template <class Condition>
  result<void> wait_until(Condition is_so, std::chrono::milliseconds wait) const {
    if (auto may = api::may_wait(); !may)
      return may;
    std::unique_lock lock{mutex_};
    const bool in_time = news_.wait_for(lock, countable(wait),
                                        [&] { return is_so() || is_over_ || ended_; });
    if (is_so())
      return {};
    if (ended_)
      return make_error(errc::shutting_down);
    if (in_time || failure_.code == errc::none)
      return in_time ? failure_ : make_error(errc::deadline_exceeded);
    return make_error(errc::deadline_exceeded, "The cache is stale: " + to_string(failure_));
  }

  result<void> is_current() const {
    const std::lock_guard guard{mutex_};
    if (ended_)
      return make_error(errc::shutting_down);
    return failure_;
  }

private:
  /// Replaces the copy by what was read, and watches the keys from then on.
  void begin(range_result found) {
    std::vector<std::string> changed;
    watch_options options;
    options.from = revision{found.at.value + 1};
    options.progress = true;
    options.interruptions = true;
    entries next;
    for (auto& each : found.entries)
      next.emplace(each.key, std::move(each));
    {
      const std::lock_guard guard{mutex_};
      for (const auto& [key, has] : next)
        if (const auto old = all_.find(key);
            old == all_.end() || old->second.modified != has.modified)
          changed.push_back(key);
      for (const auto& [key, has] : all_)
        if (next.count(key) == 0)
          changed.push_back(key);
      all_ = std::move(next);
      at_ = found.at;
      if (!changed.empty())
        changed_ = found.at;
      failure_ = {};
      news_.notify_all();
    }
    parts_.clear(); // The rest of an incomplete write won't come: its keys were just read.
    if (std::exchange(is_there_, true))
      call_user(changed); // Before `watch_` begins, which reports later changes on another thread.
    std::optional goes_on{api::own_watch{client::state::of(client_), keys_, options,
                                         [self = weak_from_this()](const result<watch_update>& x) {
                                           if (const auto alive = self.lock())
                                             alive->handle(x);
                                         }}};
    const std::lock_guard guard{mutex_};
    if (!ended_)
      std::swap(watch_, goes_on); // The previous watch ends outside of the lock.
  }

  void handle(const result<watch_update>& x) {
    if (!x)
      begin_anew(x.error());
    else if (x->events.empty())
      note_progress(*x);
    else
      apply(*x);
  }

  /// Reads the copy again until that works, or until an error that won't pass.
  void begin_anew(error why) {
    constexpr std::chrono::milliseconds pause_max{1'000};
    for (std::chrono::milliseconds pause{20};; pause = std::min(2 * pause, pause_max)) {
      fail(why);
      if (will_last(why.code) || has_ended())
        return;
      const auto again = read();
      if (again)
        return;
      why = again.error();
      std::unique_lock lock{mutex_};
      news_.wait_for(lock, pause, [this] { return ended_; });
    }
  }

  /// Whether that error won't pass.
  static bool will_last(errc why) {
    return why == errc::shutting_down || base::has(why, base::same_for_ever);
  }

  bool has_ended() const {
    const std::lock_guard guard{mutex_};
    return ended_;
  }

  /// Handles an update without events: how far the watch has come, and whether a node serves it.
  void note_progress(const watch_update& x) {
    const std::lock_guard guard{mutex_};
    at_ = std::max(at_, x.at);
    failure_ = x.interrupted ? make_error(errc::unreachable, "No node currently serves the watch.")
                             : error{};
    news_.notify_all();
  }

  /// Collects the parts of a large write, and applies them together.
  void apply(const watch_update& update) {
    parts_.insert(parts_.end(), update.events.begin(), update.events.end());
    if (!update.complete)
      return;
    std::vector<std::string> changed;
    {
      const std::lock_guard guard{mutex_};
      for (auto& each : std::exchange(parts_, {})) {
        changed.push_back(each.now.key);
        if (each.erased)
          all_.erase(each.now.key);
        else
          all_.insert_or_assign(each.now.key, std::move(each.now));
      }
      at_ = changed_ = std::max(at_, update.at);
      news_.notify_all();
    }
    call_user(changed);
  }

  void fail(const error& why) {
    const std::lock_guard guard{mutex_};
    failure_ = why;
    is_over_ = will_last(why.code);
    news_.notify_all();
  }

  void call_user(const std::vector<std::string>& changed) {
    if (callback_ && !changed.empty())
      calls_->call(api::callback_kind::may_block, [&] {
        callback_(watched_map{shared_from_this(), false}, changed);
      });
  }

  client client_;
  const key_range keys_;
  const on_change callback_;
  const std::shared_ptr<api::call_queue> calls_;
  std::vector<key_event> parts_; ///< Parts of a write that isn't complete yet.
  bool is_there_ = false;

  mutable std::mutex mutex_; ///< Guards what follows.
  mutable std::condition_variable news_;
  entries all_;
  revision at_{};
  revision changed_{}; ///< As of the last change.
  std::optional<api::own_watch> watch_;
  error failure_;        ///< Why the copy isn't updated at present.
  bool is_over_ = false; ///< It won't be updated any more.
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
  if (auto there = made->read(); !there)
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
