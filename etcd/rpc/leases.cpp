// etcd's Lease service. LeaseKeepAlive is in keep_alive.cpp.
#include "etcd/rpc/state.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

namespace quorate::etcd {

namespace {

/// Matches etcd's minimum: 1.5 election timeouts, rounded up to seconds.
constexpr std::int64_t ttl_min = 2;
constexpr std::int64_t ttl_max = 9'000'000'000;

/// Lease ids are signed for clients of etcd, and unsigned in the store.
lease_id lease_of(std::int64_t id) {
  return lease_id{static_cast<std::uint64_t>(id)};
}

std::int64_t id_of(lease_id x) {
  return static_cast<std::int64_t>(x.value);
}

std::int64_t in_seconds(std::chrono::milliseconds x) {
  return std::chrono::duration_cast<std::chrono::seconds>(x).count();
}

} // namespace

void rpc_service::handle(const pb::LeaseGrantRequest& request, pb::LeaseGrantResponse& response,
                         done_callback on_done) {
  if (request.ttl() > ttl_max)
    return on_done(refusal(status_code::out_of_range, texts::ttl_too_large));
  if (defer_for_alarm_check(request, response, on_done))
    return;
  const std::chrono::seconds ttl{std::max(request.ttl(), ttl_min)};
  auto answered = respond<lease_state>(state_, std::move(on_done),
                                       [&response](auto& context, const auto& x) {
                                         context.headers.fill(*response.mutable_header());
                                         response.set_id(id_of(x.id));
                                         response.set_ttl(in_seconds(x.ttl));
                                       });
  auto user_store = store();
  if (request.id() != 0)
    return user_store.grant(ttl, lease_of(request.id()), std::move(answered));
  auto& context = *state_->context;
  user_store.grant(
    ttl, context.lease_ids.next(context.headers.member()),
    [user_store, ttl, answered = std::move(answered)](result<lease_state> granted) mutable {
      if (!granted && granted.error().code == errc::lease_exists) // Let the store pick.
        return user_store.grant(ttl, {}, std::move(answered));
      answered(std::move(granted));
    });
}

void rpc_service::handle(const pb::LeaseRevokeRequest& request, pb::LeaseRevokeResponse& response,
                         done_callback on_done) {
  store().revoke(
    lease_of(request.id()),
    respond<revision>(state_, std::move(on_done), [&response](auto& context, revision at) {
      context.headers.fill_and_record_revision(*response.mutable_header(), at);
    }));
}

void rpc_service::handle(const pb::LeaseTimeToLiveRequest& request,
                         pb::LeaseTimeToLiveResponse& response, done_callback on_done) {
  auto answered = respond<lease_state>(state_, std::move(on_done),
                                       [&](auto& context, lease_state state) {
                                         context.headers.fill(*response.mutable_header());
                                         response.set_id(request.id());
                                         const bool lives = state.ttl.count() > 0;
                                         response.set_ttl(lives ? in_seconds(state.left) : -1);
                                         response.set_grantedttl(in_seconds(state.ttl));
                                         for (auto& key : state.keys)
                                           response.add_keys(std::move(key));
                                       });
  if (request.keys())
    store().time_to_live(lease_of(request.id()), std::move(answered));
  else
    store().time_left(lease_of(request.id()), std::move(answered));
}

void rpc_service::handle(const pb::LeaseLeasesRequest&, pb::LeaseLeasesResponse& response,
                         done_callback on_done) {
  store().leases(respond<std::vector<lease_state>>(
    state_, std::move(on_done), [&response](auto& context, std::vector<lease_state> all) {
      context.headers.fill(*response.mutable_header());
      std::stable_sort(all.begin(), all.end(),
                       [](const auto& a, const auto& b) { return a.left < b.left; });
      for (const auto& each : all)
        response.add_leases()->set_id(id_of(each.id));
    }));
}

} // namespace quorate::etcd
