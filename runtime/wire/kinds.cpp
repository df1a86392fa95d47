#include "runtime/wire/kinds.hpp"

#include <array>

namespace quorate::wire {

namespace {

constexpr std::array<frame_kind_info, 256> make_frame_kind_table() {
  std::array<frame_kind_info, 256> out{};
#define QUORATE_ENTRY(number, name, message, purpose, min_sender_role, since)                      \
  out[number] = {#name, frame_purpose::purpose, peer_role::min_sender_role, since};
  QUORATE_WIRE_KINDS(QUORATE_ENTRY)
#undef QUORATE_ENTRY
  return out;
}

constexpr auto frame_kind_table = make_frame_kind_table();

} // namespace

const frame_kind_info& info_of(kind x) noexcept {
  return frame_kind_table[static_cast<std::uint8_t>(x)];
}

std::string_view to_string(kind x) noexcept {
  return info_of(x).name;
}

bool is_request(kind x) noexcept {
  const auto purpose = info_of(x).purpose;
  return purpose == frame_purpose::direct_request || purpose == frame_purpose::routed_request;
}

bool is_forwardable(kind x) noexcept {
  return info_of(x).purpose == frame_purpose::routed_request;
}

bool may_send(peer_role role, kind x) noexcept {
  const auto& info = info_of(x);
  if (info.purpose == frame_purpose::control)
    return true;
  if (info.purpose != frame_purpose::message && !is_request(x))
    return false;
  switch (info.min_sender_role) {
  case peer_role::client:
    return true;
  case peer_role::operator_:
    return role != peer_role::client;
  case peer_role::node:
    return role == peer_role::node;
  }
  return false;
}

bool acceptor_may_send(kind x) noexcept {
  const auto purpose = info_of(x).purpose;
  return purpose == frame_purpose::control || purpose == frame_purpose::reply;
}

} // namespace quorate::wire
