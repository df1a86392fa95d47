#include "runtime/wire/forwarding.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/tls/identity.hpp"
#include "runtime/wire/handshake.hpp"
#include "runtime/wire/principals.hpp"

#include <type_traits>
#include <utility>
#include <variant>

namespace quorate::wire {

namespace {

error not_authorised_error(peer_role role, const std::string& name, const std::string& action) {
  return make_error(errc::permission_denied,
                    std::string{tls::to_string(role)} + ' ' + name + " may not " + action);
}

error check_forwardable_kind(std::uint8_t number, peer_role role, const std::string& name) {
  const auto request_kind = static_cast<kind>(number);
  if (!is_forwardable(request_kind))
    return make_error(errc::invalid_argument,
                      "No node forwards a request of kind " + std::to_string(number) + '.');
  if (!may_send(role, request_kind))
    return not_authorised_error(role, name, "send a " + std::string{to_string(request_kind)} + '.');
  return {};
}

template <class T>
void set_call_id(T&, call_id) {
  // Only calls have an id.
}

template <class Content>
void set_call_id(call<Content>& x, call_id id) {
  x.id = id;
}

} // namespace

enclosed_request encode_for_forwarding(const message& request) {
  QUORATE_CHECK(is_forwardable(kind_of(request)), "kind", to_string(kind_of(request)));
  std::string buffer;
  // No limit here: the connection refuses a request that is too long for its frames.
  frame_writer out{buffer, UINT32_MAX};
  const auto written = write(out, request);
  QUORATE_CHECK(written);
  return {static_cast<std::uint8_t>(kind_of(request)),
          shared_bytes::copy_of(std::string_view{buffer}.substr(frame_header_bytes))};
}

error check_permission(const forward_request& x, const hello& from) {
  if (x.to.empty() || x.to.size() > limits::name_bytes_max)
    return make_error(errc::invalid_argument,
                      "An address has 1 to " + std::to_string(limits::name_bytes_max) + " bytes.");
  return check_forwardable_kind(x.request.kind, from.role, from.name);
}

error check_permission(const message& request, peer_role role, const std::string& name) {
  if (role != peer_role::client)
    return {};
  if (const auto* question = std::get_if<call<ops::question>>(&request);
      question != nullptr && !std::holds_alternative<ops::health_request>(question->content)
      && !std::holds_alternative<ops::plan_request>(question->content)
      && !std::holds_alternative<ops::page_request>(question->content))
    return not_authorised_error(
      role, name, "query more than status and members: that needs an operator certificate.");
  // A full snapshot exposes the nodes config and all clients' sessions.
  if (const auto* asked = std::get_if<call<kv::store_request>>(&request);
      asked != nullptr && std::holds_alternative<kv::image_request>(asked->content))
    return not_authorised_error(role, name,
                                "back up the cluster: that needs an operator certificate.");
  return {};
}

result<message> unwrap_request(const call<forwarded_request>& forwarded, bool over_tls) {
  const auto& from = forwarded.content;
  if (auto refusal = check_forwardable_kind(from.request.kind, from.role, from.name);
      refusal.code != errc::none)
    return refusal;
  auto out = read(frame{static_cast<kind>(from.request.kind), version_minor, from.request.payload});
  if (!out)
    return out;
  if (auto refusal = check_permission(*out, from.role, from.name); refusal.code != errc::none)
    return refusal;
  resolve_principals(*out, {from.role, from.name, over_tls});
  std::visit([&](auto& request) { set_call_id(request, forwarded.id); }, *out);
  return out;
}

} // namespace quorate::wire
