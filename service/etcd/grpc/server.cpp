#include "service/etcd/grpc/server.hpp"

#include "service/etcd/admitted_stream.hpp"
#include "service/etcd/dispatch.hpp"
#include "service/etcd/grpc/messages.hpp"
#include "service/etcd/registered_stream.hpp"

#include <atomic>
#include <string_view>
#include <utility>

namespace quorate::etcd {

namespace {

credentials credentials_of(const grpc_exchange& call) {
  return {call.request().sender, call.request().token, call.request().needs_leader};
}

outcome unparsable_request_error() {
  return {status_code::internal, "grpc: the request message can't be parsed"};
}

/// Receives a unary RPC's request and dispatches it. The request and the response live until the
/// RPC completes, even if the client disconnects.
template <class Request, class Response>
class unary_rpc final : public grpc_listener,
                        public std::enable_shared_from_this<unary_rpc<Request, Response>> {
public:
  unary_rpc(rpc_service& service, pending_rpcs& pending, grpc_exchange_ptr exchange,
            rpc_method_counters& counts)
    : service_(service),
      pending_rpcs_(pending),
      rpc_counters_(counts),
      exchange_(std::move(exchange)),
      reader_(
        exchange_->memory(), [this] { exchange_->resume_input(); }, service.request_bytes_max()) {
    // nop
  }

  void on_data(std::string_view bytes) override {
    if (is_refused_)
      return;
    bool is_valid = true;
    auto result = reader_.read(bytes,
                               [&](std::string_view message, web::byte_reservation reserved) {
                                 messages_ = std::make_shared<messages>();
                                 messages_->reserved = std::move(reserved);
                                 is_valid = messages_->request.ParseFromArray(
                                   message.data(), static_cast<int>(message.size()));
                               });
    if (!result)
      refuse(std::move(result));
    // A second message must not wait for the budget, because the stream's window may have grown.
    else if (!is_valid || (messages_ != nullptr && reader_.input_state() != grpc_input_state::idle))
      refuse(unparsable_request_error());
  }

  void on_half_close() override {
    if (is_refused_)
      return;
    if (messages_ == nullptr)
      return refuse(unparsable_request_error());
    pending_rpcs_.add();
    exchange_->post(
      [self = this->shared_from_this(), kept = std::move(messages_)] { self->dispatch(kept); });
  }

  void on_closed() override {
    is_abandoned_ = true;
    reader_.discard();
  }

  grpc_input_state input_state() const override {
    return messages_ != nullptr ? grpc_input_state::receiving : reader_.input_state();
  }

  bool is_unary() const override {
    return true;
  }

private:
  struct messages {
    Request request;
    Response response;
    web::byte_reservation reserved;
  };

  void dispatch(const std::shared_ptr<messages>& kept) {
    call_limits client;
    client.until = exchange_->request().deadline;
    client.abandoned = {this->shared_from_this(), &is_abandoned_};
    rpc_counters_.record_start();
    etcd::dispatch(service_, credentials_of(*exchange_), std::move(client), kept->request,
                   kept->response, [self = this->shared_from_this(), kept](outcome result) {
                     self->rpc_counters_.record_completion(result.code);
                     if (result)
                       self->exchange_->respond(frame_message(kept->response));
                     else
                       self->exchange_->finish(std::move(result));
                     self->pending_rpcs_.remove();
                   });
  }

  void refuse(outcome reason) {
    is_refused_ = true;
    messages_ = nullptr;
    reader_.discard();
    exchange_->finish(std::move(reason));
  }

  rpc_service& service_;
  pending_rpcs& pending_rpcs_;
  rpc_method_counters& rpc_counters_;
  std::atomic<bool> is_abandoned_{false};
  const grpc_exchange_ptr exchange_;
  message_reader reader_;
  bool is_refused_ = false;
  std::shared_ptr<messages> messages_; ///< Set from the end of the request until its dispatch.
};

template <class Request, class Response>
class streaming_rpc final : public registered_stream<Request, Response>, public grpc_listener {
public:
  streaming_rpc(open_streams& streams, platform::task_pool& tasks, grpc_exchange_ptr exchange,
                rpc_method_counters& counts)
    : registered_stream<Request, Response>(streams, tasks),
      rpc_counters_(counts),
      exchange_(std::move(exchange)),
      reader_(exchange_->memory()) {
    rpc_counters_.record_start();
  }

  void on_data(std::string_view bytes) override {
    if (is_refused_)
      return;
    auto result = reader_.read(
      bytes, [this](std::string_view message, const web::byte_reservation&) {
        Request request;
        if (request.ParseFromArray(message.data(), static_cast<int>(message.size())))
          this->source()->on_request(request);
        else
          refuse(unparsable_request_error());
      });
    if (!result)
      refuse(std::move(result));
  }

  void on_half_close() override {
    this->source()->on_half_close();
  }

  void on_closed() override {
    reader_.discard();
    this->cancel(client_disconnected_error());
  }

  grpc_input_state input_state() const override {
    return reader_.input_state();
  }

private:
  void refuse(outcome reason) {
    is_refused_ = true;
    this->cancel(std::move(reason));
  }

  void write(Response response) override {
    exchange_->send(frame_message(response), this->make_on_sent_callback());
  }

  bool has_response_budget() const override {
    return !exchange_->memory()->responses().is_exhausted();
  }

  void send_final_status(const outcome& result) override {
    rpc_counters_.record_completion(result.code);
    exchange_->finish(result);
  }

  rpc_method_counters& rpc_counters_;
  const grpc_exchange_ptr exchange_;
  message_reader reader_;
  bool is_refused_ = false;
};

/// Discards the input of an RPC that was refused before its first message.
class ignoring_listener final : public grpc_listener {
  void on_data(std::string_view) override {
    // nop
  }
  void on_half_close() override {
    // nop
  }
  void on_closed() override {
    // nop
  }
};

} // namespace

grpc_server::grpc_server(rpc_service& service, open_streams& streams, platform::task_pool& tasks,
                         pending_rpcs& pending)
  : service_(service),
    streams_(streams),
    tasks_(tasks),
    pending_rpcs_(pending) {
  visit_unary_rpcs(*this);
  visit_streaming_rpcs(*this);
}

std::shared_ptr<grpc_listener> grpc_server::handle(const grpc_exchange_ptr& exchange) const {
  const auto found = handlers_by_method_.find(exchange->request().method);
  return found != handlers_by_method_.end() ? found->second(exchange) : nullptr;
}

template <class Request, class Response>
void grpc_server::add_unary(const char* name, const char*) {
  handlers_by_method_[name] =
    [this, &counts = rpc_counters_.emplace_back(name, "unary")](const grpc_exchange_ptr& exchange) {
      return std::make_shared<unary_rpc<Request, Response>>(service_, pending_rpcs_, exchange,
                                                            counts);
    };
}

/// Registers a streaming method. `responses` only selects the metrics label, because gRPC sends one
/// response in the same way as many.
template <class Request, class Response>
void grpc_server::add_stream(const char* name, const char*,
                             stream_ptr<Request, Response> (rpc_service::*method)(ready_callback,
                                                                                  bool),
                             response_count responses) {
  const auto* type = is_one_of<Request, pb::WatchRequest, pb::LeaseKeepAliveRequest> ? "bidi_stream"
                     : responses == response_count::one                              ? "unary"
                                                        : "server_stream";
  handlers_by_method_[name] = [this, method, &counts = rpc_counters_.emplace_back(name, type)](
                                const grpc_exchange_ptr& exchange) {
    if (is_long_lived<Request> && !exchange->try_reserve_long_lived_slot()) {
      exchange->finish(too_many_streams_error());
      return std::shared_ptr<grpc_listener>{std::make_shared<ignoring_listener>()};
    }
    const auto call = std::make_shared<streaming_rpc<Request, Response>>(streams_, tasks_, exchange,
                                                                         counts);
    call->start([&](ready_callback on_ready) {
      return admitted_stream<Request, Response>::open(service_, method, credentials_of(*exchange),
                                                      std::move(on_ready));
    });
    return std::shared_ptr<grpc_listener>{call};
  };
}

} // namespace quorate::etcd
