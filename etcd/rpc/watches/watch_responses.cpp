#include "etcd/rpc/watches/watch_responses.hpp"

#include "etcd/rpc/ranges.hpp"
#include "etcd/rpc/texts.hpp"

#include <algorithm>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::etcd {

namespace {

void fill_event(mvccpb::Event& to, key_event from) {
  to.set_type(from.erased ? mvccpb::Event::DELETE : mvccpb::Event::PUT);
  fill(*to.mutable_kv(), std::move(from.now));
  if (from.before)
    fill(*to.mutable_prev_kv(), std::move(*from.before));
}

void refuse_watch(pb::WatchResponse& to, std::string_view why) {
  to.set_created(true);
  to.set_canceled(true);
  to.set_cancel_reason(std::string{why});
}

void cancel_watch(pb::WatchResponse& to, const error& why) {
  to.set_canceled(true);
  if (why.code == errc::compacted) {
    to.set_compact_revision(static_cast<std::int64_t>(why.at.value));
    to.mutable_header()->set_revision(0); // As etcd's.
  } else if (why.code != errc::none) {
    to.set_cancel_reason(cancel_reason_of(why));
  }
}

} // namespace

watch_creation to_store(const pb::WatchCreateRequest& x) {
  watch_creation out;
  out.id = x.watch_id();
  out.keys = keys_of(x.key().empty() ? std::string(1, '\0') : x.key(), x.range_end());
  out.how.from = revision{
    static_cast<std::uint64_t>(std::max<std::int64_t>(x.start_revision(), 0))};
  out.how.previous = x.prev_kv();
  for (const auto filter : x.filters()) {
    out.how.puts &= filter != pb::WatchCreateRequest::NOPUT;
    out.how.erasures &= filter != pb::WatchCreateRequest::NODELETE;
  }
  out.in_fragments = x.fragment();
  out.reports_progress = x.progress_notify();
  return out;
}

std::optional<watch_request> request_of(const pb::WatchRequest& x) {
  switch (x.request_union_case()) {
  case pb::WatchRequest::kCreateRequest:
    return to_store(x.create_request());
  case pb::WatchRequest::kCancelRequest:
    return watch_cancellation{x.cancel_request().watch_id()};
  case pb::WatchRequest::kProgressRequest:
    return progress_request{};
  case pb::WatchRequest::REQUEST_UNION_NOT_SET:
    break;
  }
  return std::nullopt;
}

pb::WatchResponse to_message(watch_response x, headers& known) {
  pb::WatchResponse out;
  out.set_watch_id(x.id);
  known.fill_and_note(*out.mutable_header(), x.at.value_or(known.newest()));
  switch (x.kind) {
  case response_kind::created:
    out.set_created(true);
    break;
  case response_kind::range_empty:
    refuse_watch(out, texts::watch_range_empty);
    break;
  case response_kind::id_taken:
    refuse_watch(out, texts::watch_id_taken);
    break;
  case response_kind::refused:
    refuse_watch(out, cancel_reason_of(x.reason));
    break;
  case response_kind::events:
    out.set_fragment(x.is_fragment);
    out.mutable_events()->Reserve(static_cast<int>(x.events.size()));
    for (auto& each : x.events)
      fill_event(*out.add_events(), std::move(each));
    break;
  case response_kind::progress:
    break;
  case response_kind::canceled:
    cancel_watch(out, x.reason);
    break;
  }
  return out;
}

} // namespace quorate::etcd
