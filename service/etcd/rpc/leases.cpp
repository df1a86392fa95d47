// etcd's Lease service. LeaseKeepAlive is in keep_alive.cpp.
#include "service/etcd/rpc/state.hpp"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <vector>

namespace quorate::etcd {

namespace {

/// The minimum lease TTL, as in etcd: 1.5 election timeouts, rounded up to seconds.
constexpr std::int64_t ttl_seconds_min = 2;
constexpr std::int64_t ttl_seconds_max = 9'000'000'000;

/// Lease ids are signed for clients of etcd, and unsigned in the store.
lease_id to_store_lease_id(std::int64_t id) {
  return lease_id{static_cast<std::uint64_t>(id)};
}

std::int64_t to_etcd_lease_id(lease_id x) {
  return static_cast<std::int64_t>(x.value);
}

std::int64_t to_whole_seconds(std::chrono::milliseconds x) {
  return std::chrono::duration_cast<std::chrono::seconds>(x).count();
}

} // namespace

void rpc_service::handle(const pb::LeaseGrantRequest& request, pb::LeaseGrantResponse& response,
                         done_callback on_done) {
  if (request.ttl() > ttl_seconds_max)
    return on_done(error_outcome(status_code::out_of_range, texts::ttl_too_large));
  if (defer_for_alarm_check(request, response, on_done))
    return;
  const std::chrono::seconds ttl{std::max(request.ttl(), ttl_seconds_min)};
  auto answered = make_response_callback<lease_state>(
    state_, std::move(on_done), [&response](auto& context, const auto& x) {
      context.headers.fill(*response.mutable_header());
      response.set_id(to_etcd_lease_id(x.id));
      response.set_ttl(to_whole_seconds(x.ttl));
    });
  auto user_store = requester_client();
  if (request.id() != 0)
    return user_store.grant(ttl, to_store_lease_id(request.id()), std::move(answered));
  auto& context = *state_->context;
  user_store.grant(
    ttl, context.lease_ids.next(context.headers.member_id()),
    [user_store, ttl, answered = std::move(answered)](result<lease_state> granted) mutable {
      // The generated id is taken, so let the store pick an id.
      if (!granted && granted.error().code == errc::lease_exists)
        return user_store.grant(ttl, {}, std::move(answered));
      answered(std::move(granted));
    });
}

void rpc_service::handle(const pb::LeaseRevokeRequest& request, pb::LeaseRevokeResponse& response,
                         done_callback on_done) {
  requester_client().revoke(to_store_lease_id(request.id()),
                            make_response_callback<revision>(
                              state_, std::move(on_done), [&response](auto& context, revision at) {
                                context.headers.fill_and_record_revision(*response.mutable_header(),
                                                                         at);
                              }));
}

void rpc_service::handle(const pb::LeaseTimeToLiveRequest& request,
                         pb::LeaseTimeToLiveResponse& response, done_callback on_done) {
  auto answered = make_response_callback<lease_state>(
    state_, std::move(on_done), [&](auto& context, lease_state lease) {
      context.headers.fill(*response.mutable_header());
      response.set_id(request.id());
      const bool exists = lease.ttl.count() > 0;
      response.set_ttl(exists ? to_whole_seconds(lease.left) : -1);
      response.set_grantedttl(to_whole_seconds(lease.ttl));
      for (auto& key : lease.keys)
        response.add_keys(std::move(key));
    });
  if (request.keys())
    requester_client().time_to_live(to_store_lease_id(request.id()), std::move(answered));
  else
    requester_client().time_left(to_store_lease_id(request.id()), std::move(answered));
}

void rpc_service::handle(const pb::LeaseLeasesRequest&, pb::LeaseLeasesResponse& response,
                         done_callback on_done) {
  requester_client().leases(make_response_callback<std::vector<lease_state>>(
    state_, std::move(on_done), [&response](auto& context, std::vector<lease_state> all) {
      context.headers.fill(*response.mutable_header());
      std::stable_sort(all.begin(), all.end(),
                       [](const auto& a, const auto& b) { return a.left < b.left; });
      for (const auto& each : all)
        response.add_leases()->set_id(to_etcd_lease_id(each.id));
    }));
}

} // namespace quorate::etcd
