// Lock and Campaign: long-running unary RPCs. They are implemented as streams so that the client's
// key can be deleted if it disconnects while waiting.
#pragma once

#include "service/etcd/rpc/locks/queued_lock.hpp"
#include "service/etcd/rpc/response_queue.hpp"
#include "service/etcd/rpc/rpc_context.hpp"
#include "service/etcd/rpc/stream.hpp"

#include <memory>
#include <mutex>
#include <optional>
#include <utility>

namespace quorate::etcd {

/// Thread safety: same as `stream`.
template <class Request, class Response>
class lock_rpc : public stream<Request, Response>,
                 public closable_stream,
                 public std::enable_shared_from_this<lock_rpc<Request, Response>> {
public:
  using request_translator = lock_request (*)(const Request&);
  using response_maker = Response (*)(rpc_context&, const Request&, const lock_grant&);

  lock_rpc(std::shared_ptr<rpc_context> context, client store, ready_callback on_ready,
           request_translator to_lock, response_maker to_response)
    : context_(std::move(context)),
      store_(std::move(store)),
      to_lock_request_(to_lock),
      make_response_(to_response),
      responses_(std::move(on_ready)) {
    // nop
  }

  void on_request(const Request& request) override {
    std::shared_ptr<queued_lock> pending_lock;
    {
      const std::lock_guard guard{mutex_};
      if (std::exchange(started_, true))
        return;
      pending_lock = lock_ = std::make_shared<queued_lock>(
        store_, to_lock_request_(request),
        [self = this->weak_from_this(), request](const outcome& result, const lock_grant& grant) {
          if (const auto alive = self.lock())
            alive->respond(request, result, grant);
        });
    }
    if (context_->alarms->are_clear())
      return pending_lock->start();
    context_->alarms->check_space(
      context_->next_client(),
      [self = this->weak_from_this(), pending_lock](const outcome& space_check) {
        if (space_check)
          pending_lock->start();
        else if (const auto alive = self.lock())
          alive->close(space_check);
      });
  }
  void on_half_close() override {
    // Nothing to do: a half-closed client still receives the response.
  }

  std::optional<Response> take() override {
    auto out = responses_.take();
    if (out)
      if (const auto granted = extract_lock_handle())
        granted->detach();
    return out;
  }
  std::optional<outcome> final_outcome() const override {
    return responses_.final_outcome();
  }

  void on_disconnect() override {
    if (const auto unwanted = extract_lock_handle())
      unwanted->release();
    responses_.close();
  }

  void close(const outcome& reason) override {
    responses_.finish(reason);
    responses_.notify_sender();
  }

private:
  void respond(const Request& request, const outcome& result, const lock_grant& grant) {
    if (result)
      responses_.add(make_response_(*context_, request, grant));
    close(result);
  }

  std::shared_ptr<queued_lock> extract_lock_handle() {
    const std::lock_guard guard{mutex_};
    return std::exchange(lock_, nullptr);
  }

  const std::shared_ptr<rpc_context> context_;
  const client store_;
  const request_translator to_lock_request_;
  const response_maker make_response_;
  response_queue<Response> responses_;
  std::mutex mutex_;     ///< Guards the members below.
  bool started_ = false; ///< True after the first request; later requests are ignored.
  /// The pending or acquired lock. This RPC owns it until the response is taken or the client
  /// disconnects.
  std::shared_ptr<queued_lock> lock_;
};

} // namespace quorate::etcd
