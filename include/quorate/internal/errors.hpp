// The properties of error codes that only the command shows.
#pragma once

#include <quorate/errc.hpp>
#include <quorate/export.hpp>

#include <vector>

namespace quorate {

/// Every code, in ascending order: for documentation and tests.
QUORATE_EXPORT const std::vector<errc>& all_errcs();

/// Returns whether `error::at` holds a revision for errors with this code.
QUORATE_EXPORT bool names_revision(errc code) noexcept;

} // namespace quorate
