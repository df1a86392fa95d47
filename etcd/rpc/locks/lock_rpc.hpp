// Lock and Campaign: long-running unary RPCs. They are implemented as streams so that the client's
// key can be deleted if it disconnects while waiting.
#pragma once

#include "etcd/rpc/locks/queued_lock.hpp"
#include "etcd/rpc/response_queue.hpp"
#include "etcd/rpc/rpc_context.hpp"
#include "etcd/rpc/stream.hpp"

#include <memory>
#include <mutex>
#include <optional>
#include <utility>

namespace quorate::etcd {

/// Thread safety: as `stream`.
template <class Request, class Response>
class lock_rpc : public stream<Request, Response>,
                 public closable,
                 public std::enable_shared_from_this<lock_rpc<Request, Response>> {
public:
  using request_translator = lock_request (*)(const Request&);
  using response_maker = Response (*)(rpc_context&, const Request&, const lock_grant&);

  lock_rpc(std::shared_ptr<rpc_context> context, client store, ready_callback on_ready,
           request_translator to_lock, response_maker to_response)
    : context_(std::move(context)),
      store_(std::move(store)),
      to_lock_(to_lock),
      to_response_(to_response),
      responses_(std::move(on_ready)) {
    // nop
  }

  void on_request(const Request& request) override {
    std::shared_ptr<queued_lock> begun;
    {
      const std::lock_guard guard{mutex_};
      if (std::exchange(started_, true))
        return;
      begun = lock_ = std::make_shared<queued_lock>(
        store_, to_lock_(request),
        [self = this->weak_from_this(), request](const outcome& result, const lock_grant& grant) {
          if (const auto alive = self.lock())
            alive->respond(request, result, grant);
        });
    }
    if (context_->alarms->are_clear())
      return begun->start();
    context_->alarms->check_space(
      context_->next_client(), [self = this->weak_from_this(), begun](const outcome& space_check) {
        if (space_check)
          begun->start();
        else if (const auto alive = self.lock())
          alive->close(space_check);
      });
  }
  void on_half_close() override {
    // The response is still sent.
  }

  std::optional<Response> take() override {
    auto out = responses_.take();
    if (out)
      if (const auto granted = take_lock())
        granted->detach();
    return out;
  }
  std::optional<outcome> final_outcome() const override {
    return responses_.final_outcome();
  }

  void on_disconnect() override {
    if (const auto unwanted = take_lock())
      unwanted->release();
    responses_.close();
  }

  void close(const outcome& reason) override {
    responses_.finish(reason);
    responses_.notify();
  }

private:
  void respond(const Request& request, const outcome& result, const lock_grant& grant) {
    if (result)
      responses_.add(to_response_(*context_, request, grant));
    close(result);
  }

  std::shared_ptr<queued_lock> take_lock() {
    const std::lock_guard guard{mutex_};
    return std::exchange(lock_, nullptr);
  }

  const std::shared_ptr<rpc_context> context_;
  const client store_;
  const request_translator to_lock_;
  const response_maker to_response_;
  response_queue<Response> responses_;
  std::mutex mutex_;     ///< Guards the members below.
  bool started_ = false; ///< Requests after the first are ignored.
  /// Held until the response is taken or the client disconnects.
  std::shared_ptr<queued_lock> lock_;
};

} // namespace quorate::etcd
