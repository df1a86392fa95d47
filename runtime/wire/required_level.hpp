// The feature level that a peer needs for each message. An older peer would treat the message as
// malformed, or never reply.
//
// Thread safety: free functions without shared state.
#pragma once

#include "quorate/result.hpp"
#include "messages/wire.hpp"
#include "runtime/wire/messages.hpp"

#include <algorithm>
#include <cstdint>
#include <type_traits>
#include <utility>

namespace quorate::wire {

/// Builds from this level on read late fields (late_fields.hpp); older builds reject them as
/// malformed.
inline constexpr std::uint16_t late_fields_feature_level = 4;

inline bool reads_late_fields(const hello& peer) noexcept {
  return peer.versions.feature_level >= late_fields_feature_level;
}

/// True if `feature_level_of` is overloaded for `T`, which is the case if the required feature
/// level depends on the message's content.
template <class T, class = void>
inline constexpr bool has_feature_level_overload = false;

template <class T>
inline constexpr bool has_feature_level_overload<
  T, std::void_t<decltype(feature_level_of(std::declval<const T&>()))>> = true;

template <class T>
std::uint16_t content_feature_level(const T&) noexcept {
  return 1;
}

template <class Content>
std::uint16_t content_feature_level(const call<Content>& x) noexcept {
  if constexpr (has_feature_level_overload<Content>)
    return feature_level_of(x.content);
  return 1;
}

inline std::uint16_t content_feature_level(const node_mail& x) noexcept {
  return feature_level_of(x.message);
}

template <class T>
std::uint16_t required_feature_level(const T& x) noexcept {
  const auto& kind = info_of(kind_for<T>);
  if (kind.purpose == frame_purpose::reply)
    return 1; // A peer that sent a request understands its reply.
  return std::max(kind.introduced_in.feature_level, content_feature_level(x));
}

/// Returns a `feature_level_too_low` error that names the peer's release and the required level.
error peer_too_old_error(const hello& peer, std::uint16_t required);
error peer_cannot_forward_error(const hello& peer);
error peer_rejects_forwarded_error(const hello& peer);

/// Returns an error if the peer's feature level is too low for the message, and otherwise
/// `errc::none`.
template <class T>
error check_peer_feature_level(const T& x, const hello& peer) {
  const auto required = required_feature_level(x);
  if (required <= peer.versions.feature_level)
    return {};
  if constexpr (std::is_same_v<T, call<forward_request>>)
    return peer_cannot_forward_error(peer);
  else if constexpr (std::is_same_v<T, call<forwarded_request>>)
    return peer_rejects_forwarded_error(peer);
  else
    return peer_too_old_error(peer, required);
}

} // namespace quorate::wire
