// The functions of libpq, which is loaded on first use.
//
// Thread safety: all functions may be called from any thread.
#pragma once

#include <libpq-fe.h>
#include <quorate/result.hpp>

namespace quorate::postgres {

// clang-format off
#define QUORATE_LIBPQ_FUNCTIONS(row)                                                               \
  row(PQbackendPID) row(PQclear) row(PQconnectdbParams) row(PQconninfoFree) row(PQconninfoParse)   \
  row(PQconsumeInput) row(PQenterPipelineMode) row(PQerrorMessage) row(PQfinish) row(PQflush)      \
  row(PQgetResult) row(PQgetlength) row(PQgetvalue) row(PQisBusy) row(PQntuples)                   \
  row(PQparameterStatus) row(PQpipelineSync) row(PQresultErrorField) row(PQresultStatus)           \
  row(PQsendPrepare) row(PQsendQueryParams) row(PQsendQueryPrepared) row(PQsetNoticeProcessor)     \
  row(PQsetnonblocking) row(PQsocket) row(PQstatus)
// clang-format on

struct libpq_functions {
// NOLINTNEXTLINE(bugprone-macro-parentheses): a declaration.
#define QUORATE_DECLARE_FUNCTION(name) decltype(&::name) name = nullptr;
  QUORATE_LIBPQ_FUNCTIONS(QUORATE_DECLARE_FUNCTION)
#undef QUORATE_DECLARE_FUNCTION
};

/// Errors: `invalid_argument` if libpq 14 or later isn't installed.
const result<libpq_functions>& load_libpq();

/// Requires that `load_libpq` has succeeded.
inline const libpq_functions& libpq() {
  return *load_libpq();
}

} // namespace quorate::postgres
