// The properties of each error code, one row per code.
//
// To add a code, add its enumerator to quorate/errc.hpp and its row to error_table.cpp. The
// compiler rejects missing columns, and a test reports missing rows.
//
// Thread safety: constant data.
#pragma once

#include "quorate/errc.hpp"
#include "quorate/error_kind.hpp"

#include <cstdint>
#include <string_view>

namespace quorate::base {

/// Flags by which clients decide whether and where to retry.
enum error_trait : std::uint8_t {
  no_trait = 0,
  never_executed = 1,    ///< The request was rejected before execution, so it never takes effect.
  retryable = 2,         ///< A retry may succeed, later or at another node.
  same_on_all_nodes = 4, ///< Every node would currently return this error.
  permanent = 8,         ///< Every node will always return this error.
  from_leader = 16,      ///< The sender is the leader; no leader search is needed.
  /// The error's `at` field holds a revision from which the client can continue.
  has_revision = 32,
  unanswered = 64,    ///< The request has timed out, or its connection has failed.
  out_of_space = 128, ///< A retry may succeed after the store has gained memory or disk space.
};

struct error_properties {
  errc code;
  std::string_view name;
  error_kind kind;
  std::uint8_t traits; ///< Bit set of `error_trait`.
  std::string_view message;
  std::string_view advice;
};

/// Returns the row for `code`. A code from a newer release has the name `unknown` and no traits.
const error_properties& properties_of(errc code) noexcept;

/// Returns true if `code` has any of `traits`.
inline bool has_trait(errc code, unsigned traits) noexcept {
  return (properties_of(code).traits & traits) != 0;
}

} // namespace quorate::base
