// Lease.LeaseKeepAlive: renews a stream of lease ids, and responds in request order.
#include "service/etcd/rpc/auth/stream_users.hpp"
#include "service/etcd/rpc/response_queue.hpp"
#include "service/etcd/rpc/state.hpp"

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <utility>
#include <vector>

namespace quorate::etcd {

namespace {

/// Maximum number of outstanding requests per stream; more than any client has leases.
constexpr std::size_t outstanding_requests_max = 100'000;

/// Serves a keep-alive stream. Requests that arrive while a renewal is in flight form the next
/// batch. Without a leader, a renewal is retried until a leader is elected.
class keep_alive_rpc : public keep_alive_stream,
                       public closable_stream,
                       public std::enable_shared_from_this<keep_alive_rpc> {
public:
  keep_alive_rpc(std::shared_ptr<rpc_context> context, client store, std::string token,
                 ready_callback on_ready)
    : context_(std::move(context)),
      auth_token_(std::move(token)),
      client_(std::move(store)),
      responses_(std::move(on_ready)) {
    // nop
  }

  void on_request(const pb::LeaseKeepAliveRequest& request) override {
    {
      const std::lock_guard guard{mutex_};
      if (queued_lease_ids_.size() + responses_.queued_bytes() >= outstanding_requests_max)
        responses_.finish(
          {status_code::resource_exhausted, "etcdserver: too many requests without an answer"});
      else
        queued_lease_ids_.push_back(lease_id{static_cast<std::uint64_t>(request.id())});
    }
    renew();
    responses_.notify_sender();
  }

  void on_half_close() override {
    {
      const std::lock_guard guard{mutex_};
      half_closed_ = true;
      finish_if_done();
    }
    responses_.notify_sender();
  }

  std::optional<pb::LeaseKeepAliveResponse> take() override {
    return responses_.take();
  }
  std::optional<outcome> final_outcome() const override {
    return responses_.final_outcome();
  }

  void on_disconnect() override {
    {
      const std::lock_guard guard{mutex_};
      disconnected_ = true;
      queued_lease_ids_.clear();
    }
    responses_.close();
  }

  void close(const outcome& reason) override {
    responses_.finish(reason);
    responses_.notify_sender();
  }

private:
  void renew() {
    std::vector<lease_id> leases;
    {
      const std::lock_guard guard{mutex_};
      if (disconnected_ || is_renewal_in_flight_ || queued_lease_ids_.empty())
        return;
      is_renewal_in_flight_ = true;
      leases = std::exchange(queued_lease_ids_, {});
    }
    if (!auth_token_.empty())
      context_->tokens->authenticate_keep_alive(auth_token_);
    renew(leases);
  }

  void renew(const std::vector<lease_id>& leases) {
    client_.keep_alive(leases, [self = shared_from_this(), leases](const auto& found) {
      self->on_renewed(leases, found);
    });
  }

  void on_renewed(const std::vector<lease_id>& leases,
                  const result<std::vector<lease_state>>& found) {
    if (!found) {
      if (has_renewed_ && needs_login(found.error()))
        responses_.finish(stream_failure_outcome(found.error()));
      else if (auto failure = outcome_of(found.error());
               failure.code != status_code::unavailable
               || found.error().code == errc::shutting_down)
        responses_.finish(std::move(failure));
      else if (!is_disconnected())
        return context_->timer_thread.run_after(
          rpc_context::retry_delay, [self = shared_from_this(), leases] { self->renew(leases); });
    } else {
      has_renewed_ = true;
      for (const auto& each : *found) {
        pb::LeaseKeepAliveResponse next;
        context_->headers.fill(*next.mutable_header());
        next.set_id(static_cast<std::int64_t>(each.id.value));
        next.set_ttl(std::chrono::duration_cast<std::chrono::seconds>(each.ttl).count());
        responses_.add(std::move(next), 1);
      }
    }
    {
      const std::lock_guard guard{mutex_};
      is_renewal_in_flight_ = false;
      finish_if_done();
    }
    responses_.notify_sender();
    renew();
  }

  bool is_disconnected() const {
    const std::lock_guard guard{mutex_};
    return disconnected_;
  }

  void finish_if_done() {
    if (half_closed_ && !is_renewal_in_flight_ && queued_lease_ids_.empty())
      responses_.finish({});
  }

  const std::shared_ptr<rpc_context> context_;
  const std::string auth_token_; ///< The client's auth token, if any.
  /// True once a renewal has succeeded. Needs no lock: only `on_renewed` uses it, and those calls
  /// never overlap.
  bool has_renewed_ = false;
  client client_; ///< All renewals use this one client, which keeps responses in request order.
  response_queue<pb::LeaseKeepAliveResponse> responses_;
  mutable std::mutex mutex_; ///< Guards the members below.
  std::vector<lease_id> queued_lease_ids_;
  bool is_renewal_in_flight_ = false; ///< True while a renewal is in flight.
  bool half_closed_ = false;
  bool disconnected_ = false;
};

} // namespace

std::shared_ptr<keep_alive_stream> rpc_service::keep_alive(ready_callback on_ready,
                                                           bool needs_leader) {
  auto out = std::make_shared<keep_alive_rpc>(state_->context, requester_client(),
                                              keep_alive_token_, std::move(on_ready));
  state_->context->add_stream(out, needs_leader);
  return out;
}

} // namespace quorate::etcd
