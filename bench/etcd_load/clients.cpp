#include "bench/etcd_load/clients.hpp"

#include "bench/etcd_load/request_builder.hpp"

#include <grpcpp/alarm.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <memory>
#include <optional>
#include <random>
#include <vector>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;

constexpr auto rpc_timeout = 10s;
constexpr std::uint64_t error_backoff_ns = 1'000'000;

/// State shared by all clients.
struct shared_client_state {
  const etcd_load_options& options;
  const measurement_window window;
  const request_builder requests;
  clients_report report;
  std::uint64_t filled_key_count = 0;
};

class client final : public completion_handler {
public:
  client(shared_client_state& shared, event_loop& in, ::grpc::GenericStub& stub,
         std::int64_t number)
    : shared_(shared),
      loop_(in),
      stub_(stub),
      random_(std::uint64_t(number) + 7),
      send_due_ns_(now_ns()) {
    loop_.add_active_handler();
    if (shared_.options.requests_per_second > 0) {
      send_interval_ns_ = std::uint64_t(1e9 * double(shared_.options.clients)
                                        / shared_.options.requests_per_second);
      send_due_ns_ += send_interval_ns_ * std::uint64_t(number)
                      / std::uint64_t(shared_.options.clients);
    }
    schedule_request();
  }

  void on_completion(bool) override {
    if (response_)
      on_response();
    else
      send_request();
  }

private:
  /// Sends the next request when it is due.
  void schedule_request() {
    const auto now = now_ns();
    if (send_due_ns_ > now) {
      const std::chrono::nanoseconds left{send_due_ns_ - now};
      return alarm_.Set(&loop_.queue(), std::chrono::system_clock::now() + left, this);
    }
    if (send_interval_ns_ == 0)
      send_due_ns_ = now;
    send_request();
  }

  void send_request() {
    const bool fills = shared_.options.operation == etcd_operation::fill_keys;
    const auto keys = std::uint64_t(shared_.options.keys);
    if (fills ? shared_.filled_key_count == keys : send_due_ns_ >= shared_.window.end_ns)
      return loop_.remove_active_handler();
    const auto key = fills ? shared_.filled_key_count : random_() % keys;
    shared_.filled_key_count += std::uint64_t(shared_.options.keys_per_request);
    context_.emplace();
    context_->set_deadline(std::chrono::system_clock::now() + rpc_timeout);
    response_.emplace();
    call_ = stub_.PrepareUnaryCall(&*context_, shared_.requests.method(),
                                   shared_.requests.build(key, send_due_ns_), &loop_.queue());
    call_->StartCall();
    call_->Finish(&*response_, &status_, this);
  }

  void on_response() {
    response_.reset();
    const auto now = now_ns();
    auto& report = shared_.report;
    if (!status_.ok()) {
      ++report.errors;
      if (report.first_error.empty())
        report.first_error = status_.error_message();
    } else if (now >= shared_.window.start_ns) {
      report.latencies.record(now - send_due_ns_);
      report.completed_in_window += now < shared_.window.end_ns ? 1 : 0;
    }
    send_due_ns_ = send_interval_ns_ != 0 ? send_due_ns_ + send_interval_ns_
                   : status_.ok()         ? now
                                          : now + error_backoff_ns;
    schedule_request();
  }

  shared_client_state& shared_;
  event_loop& loop_;
  ::grpc::GenericStub& stub_;
  std::mt19937_64 random_;
  std::uint64_t send_due_ns_; ///< Scheduled send time, from which latency is measured.
  std::uint64_t send_interval_ns_ = 0;
  ::grpc::Alarm alarm_;
  std::optional<::grpc::ClientContext> context_;
  std::unique_ptr<::grpc::GenericClientAsyncResponseReader> call_;
  std::optional<::grpc::ByteBuffer> response_;
  ::grpc::Status status_;
};

} // namespace

std::uint64_t now_ns() noexcept {
  return std::uint64_t(std::chrono::steady_clock::now().time_since_epoch() / 1ns);
}

clients_report run_clients(const etcd_load_options& options, connections& pool,
                           measurement_window window) {
  shared_client_state shared{options, window, request_builder{options}, {}, 0};
  event_loop in;
  std::vector<std::unique_ptr<client>> all;
  all.reserve(static_cast<std::size_t>(options.clients));
  for (std::int64_t i = 0; i < options.clients; ++i)
    all.push_back(std::make_unique<client>(shared, in, pool.stub_for(std::size_t(i)), i));
  in.run();
  return std::move(shared.report);
}

} // namespace quorate::bench
