#include "service/etcd/gateway/gateway.hpp"

#include "service/etcd/admitted_stream.hpp"
#include "service/etcd/dispatch.hpp"
#include "service/etcd/gateway/json.hpp"
#include "service/etcd/protocol.hpp"
#include "service/etcd/registered_stream.hpp"
#include "service/etcd/rpc/range_memory.hpp"

#include <array>
#include <atomic>
#include <chrono>
#include <memory>
#include <utility>

namespace quorate::etcd {

namespace {

/// The current API path prefix, and older prefixes that clients still use.
constexpr std::array<std::string_view, 3> api_path_prefixes{"/v3", "/v3beta", "/v3alpha"};

/// How long a request keeps running after its client seems to have disconnected. A half-closed
/// client looks disconnected, but still expects its response.
constexpr std::chrono::milliseconds half_closed_grace{500};

web::response text_response(int status, std::string text) {
  return {status, "text/plain; charset=utf-8", std::move(text), {}};
}

credentials credentials_of(const web::exchange& call) {
  return {call.request().from, extract_token(call.request().field("Authorization"))};
}

void respond_with_error(const web::exchange_ptr& exchange, const outcome& reason) {
  exchange->respond({http_status_of(reason.code), "application/json", json_of(reason), {}});
}

void respond_with_json(const web::exchange_ptr& exchange,
                       const google::protobuf::Message& response) {
  exchange->respond({200, "application/json", json_of(response), {}});
}

void respond_with_json(const web::exchange_ptr& exchange, const pb::RangeResponse& response) {
  if (const auto bytes = response.ByteSizeLong();
      bytes > small_range_bytes_max && bytes > largest_range_bytes(json_memory_percent))
    return respond_with_error(
      exchange,
      {status_code::resource_exhausted,
       "The range's JSON doesn't fit into the free memory. Read it in pages, with a limit."});
  respond_with_json(exchange, static_cast<const google::protobuf::Message&>(response));
}

/// Sends each response as a JSON line in a separate HTTP chunk. A single-response stream sends a
/// plain body instead.
template <class Request, class Response>
class json_stream final : public registered_stream<Request, Response> {
public:
  json_stream(web::exchange_ptr exchange, response_count responses, open_streams& streams,
              platform::task_pool& tasks)
    : registered_stream<Request, Response>(streams, tasks),
      exchange_(std::move(exchange)),
      response_count_(responses) {
    // nop
  }

  void start(const typename stream_sender<Request, Response>::stream_factory& make,
             const Request& request) {
    registered_stream<Request, Response>::start(make);
    exchange_->on_disconnect([self = this->weak_from_this()] {
      if (const auto alive = self.lock())
        alive->cancel(client_disconnected_error());
    });
    this->source()->on_request(request);
    this->source()->on_half_close();
  }

private:
  void write(Response response) override {
    if (response_count_ == response_count::one) {
      headers_sent_ = true;
      respond_with_json(exchange_, response);
      return this->on_sent(true);
    }
    send_headers_once(200);
    exchange_->send_chunk(R"({"result":)" + json_of(response) + "}\n",
                          this->make_on_sent_callback());
  }

  void send_final_status(const outcome& result) override {
    if (response_count_ == response_count::many)
      finish_chunked_response(result);
    else if (!headers_sent_)
      respond_with_error(exchange_, result);
  }

  bool has_response_budget() const override {
    return exchange_->has_response_budget();
  }

  void finish_chunked_response(const outcome& result) {
    if (!result) {
      send_headers_once(http_status_of(result.code));
      exchange_->send_chunk(stream_error_json(result) + '\n', [](bool) {});
    }
    send_headers_once(200);
    exchange_->end_stream();
  }

  void send_headers_once(int status) {
    if (!std::exchange(headers_sent_, true))
      exchange_->begin_stream({status, "application/json", {}, {}});
  }

  const web::exchange_ptr exchange_;
  const response_count response_count_;
  bool headers_sent_ = false; ///< Only used by the thread that sends the next response.
};

} // namespace

gateway::gateway(rpc_service& service, open_streams& streams, platform::task_pool& tasks,
                 pending_rpcs& pending)
  : service_(service),
    streams_(streams),
    tasks_(tasks),
    pending_rpcs_(pending) {
  visit_unary_rpcs(*this);
  visit_streaming_rpcs(*this);
  // Early versions of the API served these RPCs under `/kv`.
  for (const char* path : {"/lease/revoke", "/lease/timetolive", "/lease/leases"})
    handlers_by_path_["/kv" + std::string{path}] = handlers_by_path_[path];
}

bool gateway::handle(const web::exchange_ptr& exchange) {
  const std::string_view path = exchange->request().path;
  for (const auto version : api_path_prefixes) {
    if (path.substr(0, version.size() + 1) != std::string{version} + '/')
      continue;
    const auto found = handlers_by_path_.find(path.substr(version.size()));
    if (found == handlers_by_path_.end())
      exchange->respond(text_response(404, "Not Found\n"));
    else if (exchange->request().method != "POST")
      exchange->respond(text_response(405, "Method Not Allowed\n"));
    else
      found->second(exchange);
    return true;
  }
  return false;
}

template <class Request, class Response>
void gateway::add_unary(const char*, const char* path) {
  if (path == nullptr)
    return;
  handlers_by_path_[path] = [this](const web::exchange_ptr& exchange) {
    struct messages {
      Request request;
      Response response;
      std::atomic<bool> is_abandoned{false};
    };
    const auto kept = std::make_shared<messages>(); // Must live until the RPC completes.
    if (const auto read = read_json(exchange->request().body, kept->request); !read)
      return respond_with_error(exchange, read);
    pending_rpcs_.add();
    call_limits client;
    client.abandoned = {kept, &kept->is_abandoned};
    exchange->on_disconnect([this, call = std::weak_ptr{kept}] {
      tasks_.run_after(half_closed_grace, [call] {
        if (const auto waiting = call.lock())
          waiting->is_abandoned = true;
      });
    });
    dispatch(service_, credentials_of(*exchange), std::move(client), kept->request, kept->response,
             [this, exchange, kept](const outcome& result) {
               if (result)
                 respond_with_json(exchange, kept->response);
               else
                 respond_with_error(exchange, result);
               pending_rpcs_.remove();
             });
  };
}

template <class Request, class Response>
void gateway::add_stream(const char*, const char* path,
                         stream_ptr<Request, Response> (rpc_service::*method)(ready_callback, bool),
                         response_count responses) {
  if (path == nullptr)
    return;
  handlers_by_path_[path] = [this, method, responses](const web::exchange_ptr& exchange) {
    Request request;
    if (const auto read = read_json(exchange->request().body, request); !read)
      return respond_with_error(exchange, read);
    exchange->discard_request_body();
    if (is_long_lived<Request> && !exchange->try_reserve_long_lived_slot())
      return respond_with_error(exchange, too_many_streams_error());
    const auto make = [&](ready_callback on_ready) {
      return admitted_stream<Request, Response>::open(service_, method, credentials_of(*exchange),
                                                      std::move(on_ready));
    };
    std::make_shared<json_stream<Request, Response>>(exchange, responses, streams_, tasks_)
      ->start(make, request);
  };
}

} // namespace quorate::etcd
