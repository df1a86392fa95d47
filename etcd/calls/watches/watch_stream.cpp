// The service Watch: connects a `watch_multiplexer` to the store and to the client's stream.
#include "etcd/calls/response_queue.hpp"
#include "etcd/calls/state.hpp"
#include "etcd/calls/watches/watch_multiplexer.hpp"

#include <quorate/watch.hpp>

#include <map>
#include <mutex>
#include <optional>
#include <utility>
#include <variant>

namespace quorate::etcd {

namespace {

/// Thread safety: as `stream`. The store's client is never called under the lock, and no watch of
/// it is destroyed there, because both may call back.
class multiplexed_watches : public watch_stream,
                            public closable,
                            public std::enable_shared_from_this<multiplexed_watches> {
public:
  multiplexed_watches(std::shared_ptr<call_context> context, client store, ready_callback on_ready)
    : context_(std::move(context)),
      client_(std::move(store)),
      responses_(std::move(on_ready)) {
    // nop
  }

  void on_request(const pb::WatchRequest& request) override {
    handle([&](watch_multiplexer& watches) { watches.on_request(request); });
  }
  void on_half_close() override {
    // The client may still read events.
  }

  std::optional<pb::WatchResponse> take() override {
    auto out = responses_.take();
    if (out && watch_multiplexer::is_drained(responses_.bytes()))
      handle([](watch_multiplexer& watches) { watches.on_drained(); });
    return out;
  }
  std::optional<outcome> final_outcome() const override {
    return responses_.final_outcome();
  }

  void on_client_gone() override {
    close_watches();
    responses_.close();
  }
  void close(const outcome& reason) override {
    close_watches();
    responses_.finish(reason);
    responses_.notify();
  }

private:
  using sources = std::map<std::uint64_t, std::shared_ptr<watch>>;

  /// `event` tells the multiplexer what has happened.
  template <class Event>
  void handle(Event event) {
    std::vector<watch_action> actions;
    bool has_responses = false;
    {
      const std::lock_guard guard{mutex_};
      if (!watches_)
        return;
      event(*watches_);
      actions = watches_->take_actions();
      for (auto& response : watches_->take_responses()) {
        queue(std::move(response));
        has_responses = true;
      }
    }
    if (has_responses)
      responses_.notify();
    for (auto& each : actions)
      std::visit([this](auto& action) { this->perform(action); }, each);
  }

  void queue(watch_response response) {
    auto& header = *response.message.mutable_header();
    if (response.at)
      context_->headers.fill_and_note(header, *response.at);
    else
      context_->headers.fill(header);
    const auto bytes = response.message.ByteSizeLong();
    responses_.add(std::move(response.message), bytes);
  }

  // -- actions

  void perform(open_watch& action) {
    client_.watch(std::move(action.keys), action.options,
                  client::callback<watch>{
                    [self = weak_from_this(), source = action.source](result<watch> opened) {
                      if (const auto alive = self.lock())
                        alive->on_opened(source, std::move(opened));
                    }});
  }

  void on_opened(const watch_source& source, result<watch> opened) {
    if (!opened)
      return handle(
        [&](watch_multiplexer& watches) { watches.on_open_failed(source, opened.error()); });
    const auto from = opened->from();
    {
      const std::lock_guard guard{mutex_};
      if (!watches_)
        return;
      sources_.emplace(source.opening, std::make_shared<watch>(std::move(*opened)));
    }
    handle([&](watch_multiplexer& watches) { watches.on_opened(source, from); });
  }

  void perform(const reopen_later& action) {
    context_->timers.run_in(
      call_context::retry_delay, [self = weak_from_this(), source = action.source] {
        if (const auto alive = self.lock())
          alive->handle([&](watch_multiplexer& watches) { watches.on_reopen(source); });
      });
  }

  void perform(const close_watch& action) {
    sources::node_type closed; // Destroyed without the lock.
    const std::lock_guard guard{mutex_};
    closed = sources_.extract(action.source.opening);
  }

  void perform(const acknowledge_batch& action) {
    if (const auto source = find(action.source))
      source->next(
        [self = weak_from_this(), from = action.source](result<std::vector<watch_update>> batch) {
          if (const auto alive = self.lock())
            alive->handle([&](watch_multiplexer& watches) {
              watches.on_batch(from, std::move(batch), alive->responses_.bytes());
            });
        });
  }

  void perform(const request_progress& action) {
    if (const auto source = find(action.source))
      source->report_at(action.at);
  }

  void perform(const ask_newest_revision& action) {
    if (action.purpose == progress_purpose::request)
      return ask_newest(action.purpose);
    context_->timers.run_in(context_->backend().progress_interval, [self = weak_from_this()] {
      if (const auto alive = self.lock())
        alive->ask_newest(progress_purpose::reports);
    });
  }

  void ask_newest(progress_purpose purpose) {
    client_.status(read_level::linearizable,
                   [self = weak_from_this(), purpose](const result<store_status>& status) {
                     const auto newest = status ? status->current : revision{};
                     if (const auto alive = self.lock())
                       alive->handle([&](watch_multiplexer& watches) {
                         watches.on_newest_revision(purpose, newest);
                       });
                   });
  }

  /// Null: it was closed meanwhile.
  std::shared_ptr<watch> find(const watch_source& source) {
    const std::lock_guard guard{mutex_};
    const auto found = sources_.find(source.opening);
    return found != sources_.end() ? found->second : nullptr;
  }

  void close_watches() {
    sources closed; // Destroyed without the lock.
    const std::lock_guard guard{mutex_};
    closed.swap(sources_);
    watches_.reset();
  }

  const std::shared_ptr<call_context> context_;
  client client_;
  response_queue<pb::WatchResponse> responses_;

  std::mutex mutex_;                                        ///< Of what follows.
  std::optional<watch_multiplexer> watches_{std::in_place}; ///< None: the stream is closed.
  sources sources_; ///< Open watches of the store, by their opening.
};

} // namespace

std::shared_ptr<watch_stream> calls::watch(ready_callback on_ready, bool needs_leader) {
  auto out = std::make_shared<multiplexed_watches>(state_->context, store(), std::move(on_ready));
  state_->context->add_stream(out, needs_leader);
  return out;
}

} // namespace quorate::etcd
