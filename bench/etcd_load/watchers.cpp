#include "bench/etcd_load/watchers.hpp"

#include "bench/etcd_load/request_builder.hpp"

#include <grpcpp/client_context.h>

#include <atomic>
#include <limits>
#include <thread>
#include <vector>

namespace quorate::bench {

namespace {

/// The delay is sampled once per this many responses.
constexpr std::uint64_t sample_interval = 64;

struct shared_watcher_state {
  std::atomic<std::uint64_t> from{std::numeric_limits<std::uint64_t>::max()};
  std::atomic<std::uint64_t> until{std::numeric_limits<std::uint64_t>::max()};
  std::atomic<std::size_t> listening{0};
  std::atomic<bool> stopping{false};
  std::uint64_t responses = 0;
  watchers_report report;
};

class watcher final : public completion_handler {
public:
  watcher(shared_watcher_state& with, event_loop& in, ::grpc::GenericStub& on)
    : shared_(with),
      loop_(in) {
    loop_.enter();
    stream_ = on.PrepareCall(&context_, "/etcdserverpb.Watch/Watch", &loop_.queue());
    stream_->StartCall(this);
  }

  void on_completion(bool ok) override {
    if (!ok)
      return on_closed();
    switch (step_++) {
    case 0:
      return stream_->Write(request_builder::watch(), this);
    case 1:
      break;
    case 2: // The server confirmed the watch's creation.
      ++shared_.listening;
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
    if (now < shared_.from || now >= shared_.until)
      return;
    const auto found = events_in(response_, shared_.responses++ % sample_interval == 0);
    shared_.report.events += found.count;
    if (found.sent_at_ns != 0 && found.sent_at_ns < now)
      shared_.report.delays.record(now - found.sent_at_ns);
  }

  void on_closed() {
    shared_.report.lost += shared_.stopping ? 0 : 1;
    ++shared_.listening; // Startup must not wait for a failed watch.
    loop_.leave();
  }

  shared_watcher_state& shared_;
  event_loop& loop_;
  ::grpc::ClientContext context_;
  std::unique_ptr<::grpc::GenericClientAsyncReaderWriter> stream_;
  ::grpc::ByteBuffer response_;
  std::uint64_t step_ = 0;
};

} // namespace

class watchers::state {
public:
  state(connections& on, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i)
      watchers_.push_back(std::make_unique<watcher>(shared, loop_, on.stub_for(i)));
    thread_ = std::thread{[this] { loop_.run(); }};
    while (shared.listening < count)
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

void watchers::measure(measurement_window window) {
  state_->shared.until = window.until;
  state_->shared.from = window.from;
}

watchers_report watchers::stop() {
  state_->stop();
  return std::move(state_->shared.report);
}

} // namespace quorate::bench
