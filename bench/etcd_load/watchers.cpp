#include "bench/etcd_load/watchers.hpp"

#include "bench/etcd_load/request_builder.hpp"

#include <grpcpp/client_context.h>

#include <atomic>
#include <limits>
#include <thread>
#include <vector>

namespace quorate::bench {

namespace {

/// The write-to-event delay is sampled once per this many watch responses.
constexpr std::uint64_t sample_interval = 64;

struct shared_watcher_state {
  std::atomic<std::uint64_t> window_start_ns{std::numeric_limits<std::uint64_t>::max()};
  std::atomic<std::uint64_t> window_end_ns{std::numeric_limits<std::uint64_t>::max()};
  std::atomic<std::size_t> started_watch_count{0};
  std::atomic<bool> stopping{false};
  std::uint64_t response_count = 0;
  watchers_report report;
};

class watcher final : public completion_handler {
public:
  watcher(shared_watcher_state& with, event_loop& in, ::grpc::GenericStub& on)
    : shared_(with),
      loop_(in) {
    loop_.add_active_handler();
    stream_ = on.PrepareCall(&context_, "/etcdserverpb.Watch/Watch", &loop_.queue());
    stream_->StartCall(this);
  }

  void on_completion(bool ok) override {
    if (!ok)
      return on_closed();
    switch (completion_count_++) {
    case 0:
      return stream_->Write(request_builder::build_watch_request(), this);
    case 1:
      break;
    case 2: // The server confirmed the watch's creation.
      ++shared_.started_watch_count;
      break;
    default:
      on_response();
    }
    stream_->Read(&response_, this);
  }

  /// May be called from any thread.
  void cancel() {
    context_.TryCancel();
  }

private:
  void on_response() {
    const auto now = now_ns();
    if (now < shared_.window_start_ns || now >= shared_.window_end_ns)
      return;
    const auto found = summarize_events(response_, shared_.response_count++ % sample_interval == 0);
    shared_.report.events += found.count;
    if (found.sent_at_ns != 0 && found.sent_at_ns < now)
      shared_.report.event_delays.record(now - found.sent_at_ns);
  }

  void on_closed() {
    shared_.report.failed_watches += shared_.stopping ? 0 : 1;
    ++shared_.started_watch_count; // Startup must not wait for a failed watch.
    loop_.remove_active_handler();
  }

  shared_watcher_state& shared_;
  event_loop& loop_;
  ::grpc::ClientContext context_;
  std::unique_ptr<::grpc::GenericClientAsyncReaderWriter> stream_;
  ::grpc::ByteBuffer response_;
  std::uint64_t completion_count_ = 0;
};

} // namespace

class watchers::state {
public:
  state(connections& on, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i)
      watchers_.push_back(std::make_unique<watcher>(shared, loop_, on.stub_for(i)));
    thread_ = std::thread{[this] { loop_.run(); }};
    while (shared.started_watch_count < count)
      std::this_thread::sleep_for(std::chrono::milliseconds{1});
  }

  ~state() {
    stop();
  }

  void stop() {
    if (!thread_.joinable())
      return;
    shared.stopping = true;
    for (auto& one : watchers_)
      one->cancel();
    thread_.join();
  }

  shared_watcher_state shared;

private:
  event_loop loop_;
  std::vector<std::unique_ptr<watcher>> watchers_;
  std::thread thread_;
};

watchers::watchers(connections& on, std::size_t count)
  : state_(std::make_unique<state>(on, count)) {
  // nop
}

watchers::~watchers() = default;

void watchers::set_measurement_window(measurement_window window) {
  state_->shared.window_end_ns = window.end_ns;
  state_->shared.window_start_ns = window.start_ns;
}

watchers_report watchers::stop() {
  state_->stop();
  return std::move(state_->shared.report);
}

} // namespace quorate::bench
