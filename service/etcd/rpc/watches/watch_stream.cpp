// etcd's Watch service: connects a `watch_multiplexer` to the store and to the client's stream.
#include "service/etcd/rpc/auth/stream_users.hpp"
#include "service/etcd/rpc/response_queue.hpp"
#include "service/etcd/rpc/state.hpp"
#include "service/etcd/rpc/watches/pure/watch_multiplexer.hpp"
#include "service/etcd/rpc/watches/watch_responses.hpp"

#include <quorate/watch.hpp>

#include <atomic>
#include <chrono>
#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <variant>

namespace quorate::etcd {

namespace {

/// How often a stream checks the port's budget while it has paused watches or a large backlog.
constexpr std::chrono::milliseconds budget_check_interval{250};
/// While the budget is scarce, a stream is closed if its client has read nothing for this long.
constexpr std::chrono::seconds stalled_stream_timeout{10};
constexpr std::size_t small_backlog_bytes_max = 4'096;

stream_settings make_stream_settings(const cluster& backend) {
  stream_settings out;
  out.progress_notify_interval = backend.progress_interval;
  out.retry_delay = rpc_context::retry_delay;
  return out;
}

/// Thread safety: same as `stream`. Store requests and watch destructors may call back, so neither
/// runs under the lock.
class watch_rpc : public watch_stream,
                  public closable_stream,
                  public std::enable_shared_from_this<watch_rpc> {
public:
  watch_rpc(std::shared_ptr<rpc_context> context, client store, principal requester,
            ready_callback on_ready)
    : context_(std::move(context)),
      requester_(std::move(requester)),
      credentialed_client_(std::move(store)),
      name_only_client_(is_password_authenticated()
                          ? context_->next_client().on_behalf_of(name_only_principal(requester_))
                          : credentialed_client_),
      responses_(std::move(on_ready)),
      active_state_(
        active_stream_state{watch_multiplexer{make_stream_settings(context_->backend())}, {}}) {
    // nop
  }

  ~watch_rpc() override {
    take_active_state();
  }

  void on_request(const pb::WatchRequest& request) override {
    if (auto parsed = to_watch_request(request))
      process_event([&](active_stream_state& x) { x.multiplexer.on_request(std::move(*parsed)); });
  }
  void on_half_close() override {
    // The client may still read events.
  }

  std::optional<pb::WatchResponse> take() override {
    auto next = responses_.take();
    if (!next && has_paused_watches_)
      process_event([](active_stream_state&) {}); // A waiting client may get more of the budget.
    if (!next)
      return std::nullopt;
    process_event([&](active_stream_state& x) {
      x.stalled_for = {};
      x.multiplexer.on_response_taken(next->estimated_bytes);
    });
    return to_proto_response(std::move(*next), context_->headers);
  }
  std::optional<outcome> final_outcome() const override {
    return responses_.final_outcome();
  }

  void on_disconnect() override {
    take_active_state();
    responses_.close();
  }
  void close(const outcome& reason) override {
    take_active_state();
    responses_.finish(reason);
    responses_.notify_sender();
  }

private:
  using store_watch_ptr = std::shared_ptr<watch>;

  struct active_stream_state {
    watch_multiplexer multiplexer;
    std::map<std::uint64_t, store_watch_ptr> store_watches; ///< Open store watches, by generation.
    bool is_budget_check_scheduled = false;
    std::chrono::milliseconds stalled_for{};

    // These overloads return the store watch that an action refers to, or null.
    store_watch_ptr store_watch_for(const close_watch& x) {
      return std::move(store_watches.extract(x.store_watch.generation).mapped());
    }
    store_watch_ptr store_watch_for(const acknowledge_batch& x) {
      return store_watches.at(x.store_watch.generation);
    }
    store_watch_ptr store_watch_for(const request_progress& x) {
      return store_watches.at(x.store_watch.generation);
    }
    template <class Action>
    store_watch_ptr store_watch_for(const Action&) {
      return nullptr;
    }
  };

  /// Applies `event` to the multiplexer under the lock, then performs the resulting actions.
  template <class Event>
  void process_event(Event event) {
    std::vector<std::pair<watch_action, store_watch_ptr>> actions;
    bool has_responses = false;
    {
      const std::lock_guard guard{mutex_};
      if (!active_state_)
        return;
      update_throttling(*active_state_);
      event(*active_state_);
      for (auto& each : active_state_->multiplexer.take_actions()) {
        auto source = std::visit(
          [this](const auto& x) { return active_state_->store_watch_for(x); }, each);
        actions.emplace_back(std::move(each), std::move(source));
      }
      for (auto& each : active_state_->multiplexer.take_responses()) {
        const auto bytes = each.estimated_bytes;
        responses_.add(std::move(each), bytes);
        has_responses = true;
      }
      update_share(*active_state_);
    }
    if (has_responses)
      notify_sender();
    for (auto& each : actions)
      std::visit([&](auto& action) { this->perform(action, each.second); }, each.first);
  }

  void update_throttling(active_stream_state& state) {
    // Otherwise the events of other watches could interrupt a large revision again and again.
    const bool is_client_waiting = responses_.is_drained()
                                   || state.multiplexer.has_incomplete_revision();
    const std::lock_guard guard{context_->watch_budget_mutex};
    state.multiplexer.set_throttled(!context_->watch_budget.may_grow(share_, is_client_waiting));
  }

  void resize_share(std::size_t bytes) {
    const std::lock_guard guard{context_->watch_budget_mutex};
    context_->watch_budget.resize(share_, bytes);
  }

  void update_share(active_stream_state& state) {
    resize_share(state.multiplexer.buffered_bytes());
    has_paused_watches_ = state.multiplexer.has_paused_watches();
    if ((has_paused_watches_ || share_.bytes > small_backlog_bytes_max)
        && !std::exchange(state.is_budget_check_scheduled, true))
      context_->timer_thread.run_after(budget_check_interval, [self = weak_from_this()] {
        if (const auto alive = self.lock())
          alive->check_budget();
      });
  }

  /// Resumes the paused watches if the budget allows it, or closes a stalled stream. Clients resume
  /// the watches of a closed stream.
  void check_budget() {
    bool is_stalled = false;
    process_event([&](active_stream_state& x) {
      x.is_budget_check_scheduled = false;
      if (responses_.queued_bytes() > small_backlog_bytes_max)
        x.stalled_for += budget_check_interval;
      const std::lock_guard guard{context_->watch_budget_mutex};
      is_stalled = x.stalled_for >= stalled_stream_timeout && context_->watch_budget.is_scarce();
    });
    if (!is_stalled)
      return;
    take_active_state();
    responses_.abort({status_code::unavailable, "etcdserver: too many unsent responses"});
    responses_.notify_sender();
  }

  /// Wakes the stream's sender, which encodes responses on the calling thread. For large responses,
  /// the timer thread does the waking, so that encoding cannot stall the node.
  void notify_sender() {
    if (responses_.queued_bytes() <= stream_settings{}.response_bytes_max)
      return responses_.notify_sender();
    context_->timer_thread.run([self = weak_from_this()] {
      if (const auto alive = self.lock())
        alive->responses_.notify_sender();
    });
  }

  /// Returns a callback that passes its arguments to `event` through `process_event`, if the stream
  /// still exists.
  template <class... Args, class Event>
  auto make_event_callback(Event event) {
    return [self = weak_from_this(), event](Args... args) {
      if (const auto alive = self.lock())
        alive->process_event([&](active_stream_state& x) { event(x, args...); });
    };
  }

  /// Wraps `next` so that an error that requires a new login fails the whole stream. Clients treat
  /// a cancelled watch as final, but resume the watches of a failed stream.
  template <class T, class Callback>
  client::callback<T> close_stream_on_login_error(Callback next) {
    return [self = weak_from_this(), next = std::move(next)](result<T> found) {
      if (found || !needs_login(found.error()))
        return next(std::move(found));
      if (const auto alive = self.lock())
        alive->close(stream_failure_outcome(found.error()));
    };
  }

  /// Closes the stream and returns its state, so that the watches are destroyed outside the lock.
  std::optional<active_stream_state> take_active_state() {
    const std::lock_guard guard{mutex_};
    resize_share(0);
    return std::exchange(active_state_, std::nullopt);
  }

  // -- actions

  bool is_password_authenticated() const noexcept {
    return requester_.by == proof::password;
  }

  /// Opens a store watch. A new watch needs valid credentials; a resumed watch needs only its
  /// user's permissions.
  void perform(open_watch& action, const store_watch_ptr&) {
    if (!is_password_authenticated() || action.is_resumed)
      return open_store_watch(name_only_client_, std::move(action));
    authenticate_stream(context_->auth, requester_,
                        [self = weak_from_this(), action](const result<principal>& user) {
                          if (const auto alive = self.lock())
                            alive->open_store_watch(user && survives_auth_changes(*user)
                                                      ? alive->name_only_client_
                                                      : alive->credentialed_client_,
                                                    action);
                        });
  }

  void open_store_watch(client& store, open_watch action) {
    const auto opened = [source = action.store_watch](active_stream_state& x, result<watch>& made) {
      if (!made)
        return x.multiplexer.on_opened(source, made.error());
      x.multiplexer.on_opened(source, made->from());
      x.store_watches.emplace(source.generation, std::make_shared<watch>(std::move(*made)));
    };
    auto on_opened = make_event_callback<result<watch>>(opened);
    store.watch(std::move(action.keys), action.options,
                action.is_resumed ? close_stream_on_login_error<watch>(std::move(on_opened))
                                  : client::callback<watch>{std::move(on_opened)});
  }

  void perform(const close_watch&, const store_watch_ptr&) {
    // Dropping the last reference closes the watch.
  }

  void perform(const acknowledge_batch& action, const store_watch_ptr& source) {
    using batch_type = std::vector<watch_update>;
    source->next(close_stream_on_login_error<batch_type>(
      make_event_callback<result<batch_type>>([action](active_stream_state& x, auto& batch) {
        x.multiplexer.on_batch(action.store_watch, std::move(batch));
      })));
  }

  void perform(const request_progress& action, const store_watch_ptr& source) {
    source->request_progress(action.target);
  }

  void perform(const query_newest_revision& action, const store_watch_ptr&) {
    const auto answered = [action](active_stream_state& x, const result<store_status>& status) {
      x.multiplexer.on_newest_revision(action.purpose, status ? status->current : revision{});
    };
    name_only_client_.status(read_level::linearizable,
                             make_event_callback<result<store_status>>(answered));
  }

  void perform(const start_timer& action, const store_watch_ptr&) {
    context_->timer_thread.run_after(action.delay,
                                     make_event_callback([action](active_stream_state& x) {
                                       x.multiplexer.on_timer(action.timer);
                                     }));
  }

  const std::shared_ptr<rpc_context> context_;
  const principal requester_;
  client credentialed_client_; ///< Uses the credentials with which the stream was opened.
  client name_only_client_;    ///< Acts as the same user, but survives password changes.
  response_queue<watch_response> responses_;
  std::atomic<bool> has_paused_watches_{false};

  std::mutex mutex_;                                ///< Guards the members below.
  std::optional<active_stream_state> active_state_; ///< Empty once the stream is closed.
  event_budget::share share_;
};

} // namespace

std::shared_ptr<watch_stream> rpc_service::watch(ready_callback on_ready, bool needs_leader) {
  auto out = std::make_shared<watch_rpc>(state_->context, requester_client(), requester_,
                                         std::move(on_ready));
  state_->context->add_stream(out, needs_leader);
  return out;
}

} // namespace quorate::etcd
