// etcd's Watch service: connects a `watch_multiplexer` to the store and to the client's stream.
#include "etcd/rpc/auth/stream_users.hpp"
#include "etcd/rpc/response_queue.hpp"
#include "etcd/rpc/state.hpp"
#include "etcd/rpc/watches/pure/watch_multiplexer.hpp"
#include "etcd/rpc/watches/watch_responses.hpp"

#include <quorate/watch.hpp>

#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <variant>

namespace quorate::etcd {

namespace {

stream_settings settings_of(const cluster& backend) {
  stream_settings out;
  out.report_interval = backend.progress_interval;
  out.retry_delay = rpc_context::retry_delay;
  return out;
}

/// Thread safety: same as `stream`. Store requests and watch destructors may call back, so neither
/// runs under the lock.
class multiplexed_watches : public watch_stream,
                            public closable,
                            public std::enable_shared_from_this<multiplexed_watches> {
public:
  multiplexed_watches(std::shared_ptr<rpc_context> context, client store, principal requester,
                      ready_callback on_ready)
    : context_(std::move(context)),
      requester_(std::move(requester)),
      client_(std::move(store)),
      user_client_(has_password()
                     ? context_->next_client().on_behalf_of(name_only_principal(requester_))
                     : client_),
      responses_(std::move(on_ready)),
      open_(open_state{watch_multiplexer{settings_of(context_->backend())}, {}}) {
    // nop
  }

  void on_request(const pb::WatchRequest& request) override {
    if (auto asked = request_of(request))
      handle([&](open_state& x) { x.watches.on_request(std::move(*asked)); });
  }
  void on_half_close() override {
    // The client may still read events.
  }

  std::optional<pb::WatchResponse> take() override {
    auto next = responses_.take();
    if (!next)
      return std::nullopt;
    handle([&](open_state& x) { x.watches.on_taken(next->bytes); });
    return to_message(std::move(*next), context_->headers);
  }
  std::optional<outcome> final_outcome() const override {
    return responses_.final_outcome();
  }

  void on_disconnect() override {
    take_state();
    responses_.close();
  }
  void close(const outcome& reason) override {
    take_state();
    responses_.finish(reason);
    responses_.notify();
  }

private:
  using source_ptr = std::shared_ptr<watch>;

  struct open_state {
    watch_multiplexer watches;
    std::map<std::uint64_t, source_ptr> sources; ///< Open store watches, by generation.

    // These overloads return the store watch that an action refers to, or null.
    source_ptr source_for(const close_watch& x) {
      return std::move(sources.extract(x.source.generation).mapped());
    }
    source_ptr source_for(const acknowledge_batch& x) {
      return sources.at(x.source.generation);
    }
    source_ptr source_for(const request_progress& x) {
      return sources.at(x.source.generation);
    }
    template <class Action>
    source_ptr source_for(const Action&) {
      return nullptr;
    }
  };

  /// Applies `event` to the multiplexer under the lock, then performs the resulting actions.
  template <class Event>
  void handle(Event event) {
    std::vector<std::pair<watch_action, source_ptr>> actions;
    bool has_responses = false;
    {
      const std::lock_guard guard{mutex_};
      if (!open_)
        return;
      event(*open_);
      for (auto& each : open_->watches.take_actions()) {
        auto source = std::visit([this](const auto& x) { return open_->source_for(x); }, each);
        actions.emplace_back(std::move(each), std::move(source));
      }
      for (auto& each : open_->watches.take_responses()) {
        const auto bytes = each.bytes;
        responses_.add(std::move(each), bytes);
        has_responses = true;
      }
    }
    if (has_responses)
      notify();
    for (auto& each : actions)
      std::visit([&](auto& action) { this->perform(action, each.second); }, each.first);
  }

  /// The sender encodes responses on the notifying thread. Large responses move to the timer
  /// thread, so that they cannot stall the node.
  void notify() {
    if (responses_.bytes() <= stream_settings{}.response_bytes_max)
      return responses_.notify();
    context_->timers.run([self = weak_from_this()] {
      if (const auto alive = self.lock())
        alive->responses_.notify();
    });
  }

  /// Returns a callback that applies `event` to its arguments if the stream still exists.
  template <class... Args, class Event>
  auto handler(Event event) {
    return [self = weak_from_this(), event](Args... args) {
      if (const auto alive = self.lock())
        alive->handle([&](open_state& x) { event(x, args...); });
    };
  }

  /// Fails the whole stream if a new login is needed: clients treat a cancelled watch as final, but
  /// resume the watches of a failed stream.
  template <class T, class Callback>
  client::callback<T> unless_login_needed(Callback next) {
    return [self = weak_from_this(), next](result<T> found) {
      if (found || !needs_login(found.error()))
        return next(std::move(found));
      if (const auto alive = self.lock())
        alive->close(outcome_of_open_stream(found.error()));
    };
  }

  /// Closes the stream and returns its state, so that the watches are destroyed outside the lock.
  std::optional<open_state> take_state() {
    const std::lock_guard guard{mutex_};
    return std::exchange(open_, std::nullopt);
  }

  // -- actions

  bool has_password() const noexcept {
    return requester_.by == proof::password;
  }

  /// A new watch needs valid credentials. From then on, only its user's permissions count.
  void perform(open_watch& action, const source_ptr&) {
    if (!has_password() || action.is_resumed)
      return open_with(user_client_, std::move(action));
    authenticate_stream(
      context_->auth, requester_, [self = weak_from_this(), action](const result<principal>& user) {
        if (const auto alive = self.lock())
          alive->open_with(user && is_permanent(*user) ? alive->user_client_ : alive->client_,
                           action);
      });
  }

  void open_with(client& store, open_watch action) {
    const auto opened = [source = action.source](open_state& x, result<watch>& made) {
      if (!made)
        return x.watches.on_opened(source, made.error());
      x.watches.on_opened(source, made->from());
      x.sources.emplace(source.generation, std::make_shared<watch>(std::move(*made)));
    };
    auto on_opened = handler<result<watch>>(opened);
    store.watch(std::move(action.keys), action.options,
                action.is_resumed ? unless_login_needed<watch>(std::move(on_opened))
                                  : client::callback<watch>{std::move(on_opened)});
  }

  void perform(const close_watch&, const source_ptr&) {
    // Dropping the last reference closes the watch.
  }

  void perform(const acknowledge_batch& action, const source_ptr& source) {
    using batch_type = std::vector<watch_update>;
    source->next(unless_login_needed<batch_type>(
      handler<result<batch_type>>([action](open_state& x, auto& batch) {
        x.watches.on_batch(action.source, std::move(batch));
      })));
  }

  void perform(const request_progress& action, const source_ptr& source) {
    source->report_at(action.target);
  }

  void perform(const query_newest_revision& action, const source_ptr&) {
    const auto answered = [action](open_state& x, const result<store_status>& status) {
      x.watches.on_newest_revision(action.purpose, status ? status->current : revision{});
    };
    user_client_.status(read_level::linearizable, handler<result<store_status>>(answered));
  }

  void perform(const start_timer& action, const source_ptr&) {
    context_->timers.run_after(
      action.delay, handler([action](open_state& x) { x.watches.on_timer(action.timer); }));
  }

  const std::shared_ptr<rpc_context> context_;
  const principal requester_;
  client client_;      ///< Uses the credentials with which the stream was opened.
  client user_client_; ///< Acts as the same user, but survives password changes.
  response_queue<watch_response> responses_;

  std::mutex mutex_;               ///< Guards the members below.
  std::optional<open_state> open_; ///< Empty once the stream is closed.
};

} // namespace

std::shared_ptr<watch_stream> rpc_service::watch(ready_callback on_ready, bool needs_leader) {
  auto out = std::make_shared<multiplexed_watches>(state_->context, store(), requester_,
                                                   std::move(on_ready));
  state_->context->add_stream(out, needs_leader);
  return out;
}

} // namespace quorate::etcd
