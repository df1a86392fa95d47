// Classifies error codes, for programs that translate them into exit codes, another protocol's
// status, or advice.
#pragma once

#include <quorate/errc.hpp>
#include <quorate/export.hpp>

#include <cstdint>
#include <string_view>

namespace quorate {

/// The outcome of a request. The request had no effect, unless stated otherwise.
///
/// **The kind doesn't tell whether the handler of a shard call or an entity has run.** That handler
/// may return any code, and `errc::response_too_large`, which is a `refusal`, follows a run whose
/// effects stay. Retry such a call only if it is idempotent, or as docs/shards.md describes.
enum class error_kind : std::uint8_t {
  success,         ///< Only `errc::none`.
  invalid_request, ///< The request is invalid; retrying can't help.
  refusal,         ///< The cluster or the machine refused the request.
  outcome_unknown, ///< The request may have taken effect, or may still.
  unreachable,     ///< No node that could execute the request was reached.
  foreign_peer,    ///< The peer belongs to another cluster, or to none.
  unauthorised,    ///< The caller isn't allowed to make the request.
  response_lost,   ///< The request took effect, but its response is lost.
};

/// Returns the kind of a code. An unknown code from a newer release is a refusal.
QUORATE_EXPORT error_kind kind_of(errc code) noexcept;

/// Returns one or two sentences of advice for an operator who uses the `quorate` command. Empty
/// only for `none`.
QUORATE_EXPORT std::string_view advice_for(errc code) noexcept;

} // namespace quorate
