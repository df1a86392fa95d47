// etcd's KV service.
#include "service/etcd/rpc/ranges.hpp"
#include "service/etcd/rpc/state.hpp"
#include "service/etcd/rpc/txns.hpp"

namespace quorate::etcd {

void rpc_service::handle(const pb::RangeRequest& request, pb::RangeResponse& response,
                         done_callback on_done) {
  if (auto valid = validate_request(request); !valid)
    return on_done(std::move(valid));
  auto range = to_store_request(request);
  range.how.memory_bytes_max = state_->context->range_bytes_max;
  // All ranges use one client, so that they share that client's memory budget for lists.
  requester_client(state_->context->backend().clients.front())
    .range(std::move(range.keys), range.how,
           make_response_callback<range_result>(
             state_, std::move(on_done), [&](auto& context, range_result found) {
               context.headers.fill_and_record_revision(*response.mutable_header(), found.newest);
               fill_proto(response, request, std::move(found));
             }));
}

void rpc_service::handle(const pb::PutRequest& request, pb::PutResponse& response,
                         done_callback on_done) {
  if (auto valid = validate_request(request, request_bytes_max()); !valid)
    return on_done(std::move(valid));
  if (defer_for_alarm_check(request, response, on_done))
    return;
  auto client = requester_client();
  if (only_sets_value(request))
    return client.put(request.key(), request.value(), any,
                      make_response_callback<revision>(
                        state_, std::move(on_done), [&response](auto& context, revision at) {
                          context.headers.fill_and_record_revision(*response.mutable_header(), at);
                        }));
  client.put(to_store_request(request),
             make_response_callback<put_result>(
               state_, std::move(on_done), [&response](auto& context, put_result done) {
                 context.headers.fill_and_record_revision(*response.mutable_header(), done.at);
                 fill_proto(response, std::move(done));
               }));
}

void rpc_service::handle(const pb::DeleteRangeRequest& request, pb::DeleteRangeResponse& response,
                         done_callback on_done) {
  if (auto valid = validate_request(request, request_bytes_max()); !valid)
    return on_done(std::move(valid));
  requester_client().erase(
    to_store_request(request),
    make_response_callback<erase_result>(
      state_, std::move(on_done), [&response](auto& context, erase_result x) {
        context.headers.fill_and_record_revision(*response.mutable_header(), x.at);
        fill_proto(response, std::move(x));
      }));
}

void rpc_service::handle(const pb::TxnRequest& request, pb::TxnResponse& response,
                         done_callback on_done) {
  if (auto valid = validate_request(request, request_bytes_max()); !valid)
    return on_done(std::move(valid));
  if (has_put(request) && defer_for_alarm_check(request, response, on_done))
    return;
  requester_client().run(to_store_request(request),
                         make_response_callback<txn_result>(
                           state_, std::move(on_done), [&](auto& context, txn_result x) {
                             context.headers.fill_and_record_revision(*response.mutable_header(),
                                                                      x.at);
                             fill_proto(response, request, std::move(x));
                           }));
}

void rpc_service::handle(const pb::CompactionRequest& request, pb::CompactionResponse& response,
                         done_callback on_done) {
  if (request.revision() <= 0)
    return on_done(error_outcome(status_code::out_of_range, texts::revision_compacted));
  requester_client().compact(revision{static_cast<std::uint64_t>(request.revision())},
                             make_response_callback<revision>(
                               state_, std::move(on_done), [&response](auto& context, revision at) {
                                 context.headers.fill_and_record_revision(
                                   *response.mutable_header(), at);
                               }));
}

} // namespace quorate::etcd
