// All that is decided by an error's code alone: one row for each code.
//
// To add a code, add its enumerator to quorate/errc.hpp and its row to error_table.cpp. The
// compiler wants all columns, and a test names a code without a row.
//
// Thread safety: constant data.
#pragma once

#include "quorate/errc.hpp"
#include "quorate/error_kind.hpp"

#include <cstdint>
#include <string_view>

namespace quorate::base {

/// What else is true of an error with this code. Clients decide by it whether and whom to ask
/// again.
enum error_trait : std::uint8_t {
  no_trait = 0,
  never_executed = 1, ///< The node that says so, or the connection to it, has given the request to
                      ///< nobody: what was asked hasn't happened, and won't.
  retryable = 2,      ///< Another node may do it, or this one a little later.
  same_on_all_nodes = 4, ///< Another node would answer the same at the moment.
  permanent = 8,         ///< So would all nodes, whatever becomes of the cluster.
  from_leader = 16,      ///< Whoever says so leads: there is no need to look for another one.
  has_revision = 32,     ///< The error's `at` is a revision to go on with.
};

struct error_row {
  errc code;
  std::string_view name;
  error_kind kind;
  std::uint8_t traits; ///< Of `error_trait`.
  std::string_view message;
  std::string_view advice;
};

/// The row of a code. One of a newer release, which this one doesn't know, has the name `unknown`
/// and no traits.
const error_row& row_of(errc code) noexcept;

/// Whether any of these traits is the code's.
inline bool has_trait(errc code, unsigned traits) noexcept {
  return (row_of(code).traits & traits) != 0;
}

} // namespace quorate::base
