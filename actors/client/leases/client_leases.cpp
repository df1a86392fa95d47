// Implements the public client's lease operations.
#include "quorate/client.hpp"
#include "actors/client/leases/lease.hpp"
#include "actors/client/replies.hpp"
#include "actors/process/facade.hpp"
#include "actors/process/seed.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/lease_ids.hpp"

#include <algorithm>
#include <cstdint>
#include <utility>

namespace quorate {

namespace {

/// Clamps the TTL to the range from zero to `lease_ttl_ms_max`.
std::uint64_t clamp_ttl_ms(std::chrono::milliseconds ttl) {
  const auto ms = static_cast<std::uint64_t>(std::max<std::int64_t>(ttl.count(), 0));
  return std::min(ms, limits::lease_ttl_ms_max);
}

result<kv::change_result> extract_lease_change(client_side::client_reply from) {
  auto done = api::extract_reply<kv::change_result>(std::move(from));
  if (!done || done->outcome == errc::none)
    return done;
  return make_error(done->outcome);
}

result<lease_state> to_granted_lease(client_side::client_reply from) {
  const auto done = extract_lease_change(std::move(from));
  if (!done)
    return done.error();
  const std::chrono::milliseconds ttl{done->ttl_ms};
  return lease_state{done->lease, ttl, ttl, {}};
}

result<revision> to_revocation_revision(client_side::client_reply from) {
  const auto done = extract_lease_change(std::move(from));
  return done ? result<revision>{done->at_revision} : done.error();
}

result<std::vector<lease_state>> to_leases(client_side::client_reply from) {
  auto found = api::extract_reply<kv::lease_reply>(std::move(from));
  if (!found)
    return found.error();
  std::vector<lease_state> out;
  out.reserve(found->leases.size());
  for (auto& each : found->leases)
    out.push_back({each.lease, std::chrono::milliseconds{each.ttl_ms},
                   std::chrono::milliseconds{each.remaining_ms}, std::move(each.keys)});
  return out;
}

result<lease_state> to_single_lease(client_side::client_reply from) {
  auto found = to_leases(std::move(from));
  if (!found)
    return found.error();
  return found->size() == 1 ? result<lease_state>{std::move(found->front())}
                            : unexpected_reply_error();
}

} // namespace

// -- leases with automatic keep-alive -------------------------------------------------------------

void client::lease(std::chrono::milliseconds ttl, on_lease_lost on_lost,
                   callback<quorate::lease> done) {
  auto made = std::make_shared<quorate::lease::state>(state_, std::move(on_lost));
  grant(ttl, {},
        [made = std::move(made), done = std::move(done),
         requested_at = actors::boottime()](const result<lease_state>& granted_state) {
          if (!granted_state)
            return done ? done(granted_state.error()) : void();
          made->start_keep_alive(granted_state->id, {requested_at, granted_state->ttl});
          quorate::lease granted{made};
          if (done)
            done(std::move(granted));
        });
}

std::future<result<quorate::lease>> client::async_lease(std::chrono::milliseconds ttl,
                                                        on_lease_lost on_lost) {
  return api::call_async<quorate::lease>(
    [&](auto done) { lease(ttl, std::move(on_lost), std::move(done)); });
}

result<quorate::lease> client::lease(std::chrono::milliseconds ttl, on_lease_lost on_lost) {
  return api::call_and_wait<quorate::lease>(
    [&](auto done) { lease(ttl, std::move(on_lost), std::move(done)); });
}

// -- manually managed leases ----------------------------------------------------------------------

void client::grant(std::chrono::milliseconds ttl, lease_id id, callback<lease_state> done) {
  if (!id)
    id = kv::random_lease_id(api::draw_seed());
  state_->handle().submit(kv::change{kv::lease_grant{id, clamp_ttl_ms(ttl)}},
                          api::make_reply_callback(std::move(done), to_granted_lease));
}

std::future<result<lease_state>> client::async_grant(std::chrono::milliseconds ttl, lease_id id) {
  return api::call_async<lease_state>([&](auto done) { grant(ttl, id, std::move(done)); });
}

result<lease_state> client::grant(std::chrono::milliseconds ttl, lease_id id) {
  return api::call_and_wait<lease_state>([&](auto done) { grant(ttl, id, std::move(done)); });
}

void client::keep_alive(std::vector<lease_id> ids, callback<std::vector<lease_state>> done) {
  state_->handle().submit(kv::store_request{kv::keep_alive_request{std::move(ids)}},
                          api::make_reply_callback(std::move(done), to_leases));
}

std::future<result<std::vector<lease_state>>> client::async_keep_alive(std::vector<lease_id> ids) {
  return api::call_async<std::vector<lease_state>>(
    [&](auto done) { keep_alive(std::move(ids), std::move(done)); });
}

result<std::vector<lease_state>> client::keep_alive(std::vector<lease_id> ids) {
  return api::call_and_wait<std::vector<lease_state>>(
    [&](auto done) { keep_alive(std::move(ids), std::move(done)); });
}

void client::revoke(lease_id id, callback<revision> done) {
  state_->handle().submit(kv::change{kv::lease_revocation{id}},
                          api::make_reply_callback(std::move(done), to_revocation_revision));
}

std::future<result<revision>> client::async_revoke(lease_id id) {
  return api::call_async<revision>([&](auto done) { revoke(id, std::move(done)); });
}

result<revision> client::revoke(lease_id id) {
  return api::call_and_wait<revision>([&](auto done) { revoke(id, std::move(done)); });
}

namespace {

void query_lease(api::client_handle& handle, kv::lease_request request,
                 client::callback<lease_state> done) {
  if (!request.lease) // The cluster would interpret id 0 as "all leases".
    return handle.post_callback(
      [callback = api::make_reply_callback(std::move(done), [](const client_side::client_reply&) {
         return result<lease_state>{lease_state{}};
       })]() mutable { callback({}); });
  handle.submit(kv::store_request{request},
                api::make_reply_callback(std::move(done), to_single_lease));
}

} // namespace

void client::time_left(lease_id id, callback<lease_state> done) {
  query_lease(state_->handle(), {id, false}, std::move(done));
}

std::future<result<lease_state>> client::async_time_left(lease_id id) {
  return api::call_async<lease_state>([&](auto done) { time_left(id, std::move(done)); });
}

result<lease_state> client::time_left(lease_id id) {
  return api::call_and_wait<lease_state>([&](auto done) { time_left(id, std::move(done)); });
}

void client::time_to_live(lease_id id, callback<lease_state> done) {
  query_lease(state_->handle(), {id, true}, std::move(done));
}

std::future<result<lease_state>> client::async_time_to_live(lease_id id) {
  return api::call_async<lease_state>([&](auto done) { time_to_live(id, std::move(done)); });
}

result<lease_state> client::time_to_live(lease_id id) {
  return api::call_and_wait<lease_state>([&](auto done) { time_to_live(id, std::move(done)); });
}

void client::leases(callback<std::vector<lease_state>> done) {
  state_->handle().submit(kv::store_request{kv::lease_request{}},
                          api::make_reply_callback(std::move(done), to_leases));
}

std::future<result<std::vector<lease_state>>> client::async_leases() {
  return api::call_async<std::vector<lease_state>>([&](auto done) { leases(std::move(done)); });
}

result<std::vector<lease_state>> client::leases() {
  return api::call_and_wait<std::vector<lease_state>>([&](auto done) { leases(std::move(done)); });
}

} // namespace quorate
