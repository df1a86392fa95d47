// A stream wrapper that buffers requests until the client's token has been verified.
#pragma once

#include "service/etcd/rpc/rpc_service.hpp"
#include "service/etcd/rpc/texts.hpp"

#include <atomic>
#include <cstddef>
#include <memory>
#include <mutex>
#include <optional>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate::etcd {

/// Thread safety: same as `stream`. `take` and `final_outcome` do not lock `mutex_`, because the
/// thread that holds `mutex_` may be waiting for the thread that calls them.
template <class Request, class Response>
class admitted_stream final : public stream<Request, Response> {
public:
  using stream_factory_method = stream_ptr<Request, Response> (rpc_service::*)(ready_callback,
                                                                               bool);

  static stream_ptr<Request, Response> open(rpc_service& service, stream_factory_method make,
                                            const credentials& presented, ready_callback on_ready) {
    if constexpr (std::is_same_v<Request, health::HealthCheckRequest>) // Needs no authentication.
      return (service.*make)(std::move(on_ready), presented.needs_leader);
    auto out = std::make_shared<admitted_stream>();
    out->on_ready_ = std::move(on_ready);
    constexpr auto needed = std::is_same_v<Request, pb::SnapshotRequest>
                              ? access_check::root_or_operator
                            : std::is_same_v<Request, pb::WatchRequest>
                              ? access_check::token_checked_per_watch
                            : std::is_same_v<Request, pb::LeaseKeepAliveRequest>
                              ? access_check::keep_alive
                              : access_check::token_checked_once;
    service.admit(presented, needed,
                  [out, make, needs_leader = presented.needs_leader](const outcome& decision,
                                                                     rpc_service& authorized) {
                    const std::lock_guard guard{out->mutex_};
                    if (!out->on_ready_)
                      return;
                    if (decision)
                      out->attach_inner_stream((authorized.*make)(out->on_ready_, needs_leader));
                    else
                      out->refuse(decision);
                  });
    const auto known = out->inner_.load();
    return known != nullptr ? known : out;
  }

  void on_request(const Request& request) override {
    // Enough for thousands of watch requests.
    constexpr std::size_t waiting_bytes_max = std::size_t{4} << 20;
    const std::lock_guard guard{mutex_};
    if (const auto inner = inner_.load())
      return inner->on_request(request);
    buffered_bytes_ += sizeof request + request.ByteSizeLong();
    if (buffered_bytes_ <= waiting_bytes_max)
      buffered_requests_.push_back(request);
    else
      refuse(error_outcome(status_code::resource_exhausted, texts::too_many_requests));
  }

  void on_half_close() override {
    const std::lock_guard guard{mutex_};
    is_half_closed_ = true;
    if (const auto inner = inner_.load())
      inner->on_half_close();
  }

  std::optional<Response> take() override {
    const auto inner = inner_.load();
    return inner != nullptr ? inner->take() : std::nullopt;
  }

  std::optional<outcome> final_outcome() const override {
    if (const auto refused = refusal_.load())
      return *refused;
    const auto inner = inner_.load();
    return inner != nullptr ? inner->final_outcome() : std::nullopt;
  }

  void on_disconnect() override {
    const std::lock_guard guard{mutex_};
    on_ready_ = nullptr;
    if (const auto inner = inner_.load())
      inner->on_disconnect();
  }

private:
  void attach_inner_stream(const stream_ptr<Request, Response>& inner) {
    inner_.store(inner);
    for (const auto& each : std::exchange(buffered_requests_, {}))
      inner->on_request(each);
    if (is_half_closed_)
      inner->on_half_close();
    on_ready_();
  }

  void refuse(const outcome& reason) {
    if (const auto notify = std::exchange(on_ready_, nullptr)) {
      refusal_.store(std::make_shared<const outcome>(reason));
      notify();
    }
  }

  std::atomic<stream_ptr<Request, Response>> inner_;
  std::atomic<std::shared_ptr<const outcome>> refusal_;
  std::mutex mutex_;        ///< Guards the members below, and writes to `inner_` and `refusal_`.
  ready_callback on_ready_; ///< Empty once the client has disconnected or been refused.
  std::vector<Request> buffered_requests_;
  std::size_t buffered_bytes_ = 0;
  bool is_half_closed_ = false;
};

} // namespace quorate::etcd
