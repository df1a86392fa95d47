#include "service/etcd/rpc/watches/watch_responses.hpp"

#include "service/etcd/rpc/ranges.hpp"
#include "service/etcd/rpc/texts.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::etcd {

namespace {

void fill_event(mvccpb::Event& to, key_event from) {
  to.set_type(from.erased ? mvccpb::Event::DELETE : mvccpb::Event::PUT);
  fill_proto(*to.mutable_kv(), std::move(from.now));
  if (from.before)
    fill_proto(*to.mutable_prev_kv(), std::move(*from.before));
}

void fill_refusal_response(pb::WatchResponse& to, std::string_view reason) {
  to.set_created(true);
  to.set_canceled(true);
  to.set_cancel_reason(std::string{reason});
}

void fill_cancel_response(pb::WatchResponse& message, const error& reason) {
  message.set_canceled(true);
  if (reason.code == errc::compacted) {
    message.set_compact_revision(static_cast<std::int64_t>(reason.at.value));
    message.mutable_header()->set_revision(0); // Matches etcd.
  } else if (reason.code != errc::none) {
    message.set_cancel_reason(cancel_reason_of(reason));
  }
}

} // namespace

watch_create_request to_create_request(const pb::WatchCreateRequest& request) {
  watch_create_request out;
  out.id = request.watch_id();
  out.keys = to_key_range(request.key().empty() ? std::string(1, '\0') : request.key(),
                          request.range_end());
  out.options.from = revision{
    static_cast<std::uint64_t>(std::max<std::int64_t>(request.start_revision(), 0))};
  out.options.previous = request.prev_kv();
  for (const auto filter : request.filters()) {
    out.options.puts &= filter != pb::WatchCreateRequest::NOPUT;
    out.options.erasures &= filter != pb::WatchCreateRequest::NODELETE;
  }
  out.allows_fragments = request.fragment();
  out.wants_progress_notify = request.progress_notify();
  return out;
}

std::optional<watch_request> to_watch_request(const pb::WatchRequest& request) {
  switch (request.request_union_case()) {
  case pb::WatchRequest::kCreateRequest:
    return to_create_request(request.create_request());
  case pb::WatchRequest::kCancelRequest:
    return watch_cancel_request{request.cancel_request().watch_id()};
  case pb::WatchRequest::kProgressRequest:
    return progress_request{};
  case pb::WatchRequest::REQUEST_UNION_NOT_SET:
    break;
  }
  return std::nullopt;
}

pb::WatchResponse to_proto_response(watch_response response, headers& header_source) {
  pb::WatchResponse out;
  out.set_watch_id(response.id);
  header_source.fill_and_record_revision(
    *out.mutable_header(), response.resume_revision.value_or(header_source.newest_revision()));
  switch (response.kind) {
  case response_kind::created:
    out.set_created(true);
    break;
  case response_kind::range_empty:
    fill_refusal_response(out, texts::watch_range_empty);
    break;
  case response_kind::id_taken:
    fill_refusal_response(out, texts::watch_id_taken);
    break;
  case response_kind::refused:
    fill_refusal_response(out, cancel_reason_of(response.reason));
    break;
  case response_kind::events:
    out.set_fragment(response.is_fragment);
    out.mutable_events()->Reserve(static_cast<int>(response.events.size()));
    for (auto& each : response.events)
      fill_event(*out.add_events(), std::move(each));
    break;
  case response_kind::progress:
    break;
  case response_kind::canceled:
    fill_cancel_response(out, response.reason);
    break;
  }
  return out;
}

} // namespace quorate::etcd
