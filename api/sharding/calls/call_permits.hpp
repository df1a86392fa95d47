// Authorizes shard calls from clients. A client may call a set's owners while it may read the set's
// keys. A watch opened on the client's behalf checks that permission and detects its revocation.
#pragma once

#include "quorate/client.hpp"
#include "messages/calls.hpp"
#include "messages/wire.hpp"
#include "runtime/sharding/calls/shard_calls.hpp"

#include <cstddef>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace quorate::api {

/// Thread safety: all methods may be called from any thread, but only one thread may call
/// `authorize` for a given caller.
class call_permits : public std::enable_shared_from_this<call_permits> {
public:
  using request_batch = std::vector<wire::call<calls::request>>;
  /// Receives the requests in order, with the authorization result.
  using decision_callback = std::function<void(request_batch, const result<void>&)>;

  /// If `has_tls` is false, callers' names can't be verified, so all callers are treated as
  /// anonymous.
  call_permits(client store, bool has_tls) : store_(std::move(store)), has_tls_(has_tls) {
    // nop
  }

  /// Authorizes a non-empty batch for one shard set. The requests wait while the store is queried.
  void authorize(calls::caller_id caller, const std::string& user, request_batch batch,
                 const decision_callback& done);
  void remove_caller(calls::caller_id caller);

private:
  using permit_key = std::pair<calls::caller_id, std::string>;
  struct permit {
    std::shared_ptr<watch> revocation_watch; ///< Null while authorization is pending.
    request_batch queued_requests;
    std::size_t queued_bytes = 0;
  };

  void on_watch_opened(const permit_key& key, result<watch> begun, const decision_callback& done);
  void revoke_on_watch_event(const permit_key& key, watch& revocation_watch);

  const client store_;
  const bool has_tls_;
  std::mutex mutex_; ///< Guards `permits_`.
  std::map<permit_key, permit> permits_;
};

} // namespace quorate::api
