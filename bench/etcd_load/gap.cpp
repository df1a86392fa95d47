#include "bench/etcd_load/gap.hpp"

#include "bench/etcd_load/clients.hpp"
#include "bench/etcd_load/connections.hpp"
#include "bench/etcd_load/request_builder.hpp"

#include <grpcpp/client_context.h>

#include <algorithm>
#include <chrono>
#include <thread>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;

bool try_write(::grpc::GenericStub& stub, const request_builder& requests,
               std::chrono::milliseconds timeout) {
  ::grpc::CompletionQueue queue;
  ::grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + timeout);
  ::grpc::ByteBuffer answer;
  ::grpc::Status status;
  const auto call = stub.PrepareUnaryCall(&context, requests.method(), requests.build(0, 0),
                                          &queue);
  call->StartCall();
  call->Finish(&answer, &status, nullptr);
  void* tag = nullptr;
  bool ok = false;
  return queue.Next(&tag, &ok) && status.ok();
}

} // namespace

write_gap_report measure_write_gap(const etcd_load_options& options) {
  connections pool{options.endpoints, options.endpoints.size()};
  const request_builder requests{options};
  const std::chrono::milliseconds timeout{options.attempt_timeout_ms};
  const auto until = now_ns() + std::uint64_t(options.seconds * 1e9);
  write_gap_report report;
  std::uint64_t longest = 0;
  std::size_t endpoint = 0;
  for (auto last = now_ns(); last < until;) {
    const bool ok = try_write(pool.stub_for(endpoint), requests, timeout);
    const auto now = now_ns();
    if (report.acknowledged_writes > 0)
      longest = std::max(longest, now - last);
    if (ok) {
      last = now;
      ++report.acknowledged_writes;
    } else if (now >= until) {
      break;
    } else {
      ++endpoint;
      std::this_thread::sleep_for(1ms);
    }
  }
  report.longest_gap_ms = double(longest) / 1e6;
  return report;
}

} // namespace quorate::bench
