// The grpc.health.v1.Health service, used by load balancers and Kubernetes probes.
#include "service/etcd/rpc/response_queue.hpp"
#include "service/etcd/rpc/state.hpp"

#include <atomic>
#include <utility>

namespace quorate::etcd {

namespace {

/// Sends the serving status once, and stays open until the endpoint stops.
class health_watch final : public health_stream, public closable_stream {
public:
  explicit health_watch(ready_callback on_ready) : responses_(std::move(on_ready)) {
    // nop
  }

  void on_request(const health::HealthCheckRequest& request) override {
    if (has_responded_.exchange(true))
      return;
    health::HealthCheckResponse now;
    now.set_status(request.service().empty() ? health::HealthCheckResponse::SERVING
                                             : health::HealthCheckResponse::SERVICE_UNKNOWN);
    responses_.add(std::move(now));
    responses_.notify_sender();
  }
  void on_half_close() override {
    // The client may still read responses.
  }
  std::optional<health::HealthCheckResponse> take() override {
    return responses_.take();
  }
  std::optional<outcome> final_outcome() const override {
    return responses_.final_outcome();
  }
  void on_disconnect() override {
    responses_.close();
  }
  void close(const outcome& reason) override {
    responses_.finish(reason);
    responses_.notify_sender();
  }

private:
  response_queue<health::HealthCheckResponse> responses_;
  std::atomic<bool> has_responded_{false};
};

} // namespace

void rpc_service::handle(const health::HealthCheckRequest& request,
                         health::HealthCheckResponse& response, const done_callback& on_done) {
  if (!request.service().empty())
    return on_done({status_code::not_found, "unknown service"});
  response.set_status(health::HealthCheckResponse::SERVING);
  on_done({});
}

std::shared_ptr<health_stream> rpc_service::watch_health(ready_callback on_ready,
                                                         bool needs_leader) {
  auto out = std::make_shared<health_watch>(std::move(on_ready));
  state_->context->add_stream(out, needs_leader);
  return out;
}

} // namespace quorate::etcd
