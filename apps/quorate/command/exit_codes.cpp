#include "apps/quorate/command/exit_codes.hpp"

#include "quorate/error_kind.hpp"

namespace quorate::app {

int exit_code_of(errc code) noexcept {
  switch (kind_of(code)) {
  case error_kind::success:
    return exit_ok;
  case error_kind::invalid_request:
    return exit_usage;
  case error_kind::refusal:
    return exit_refused;
  case error_kind::outcome_unknown:
    return exit_unknown;
  case error_kind::unreachable:
    return exit_unreachable;
  case error_kind::foreign_peer:
    return exit_identity;
  case error_kind::unauthorised:
    return exit_unauthorised;
  case error_kind::response_lost:
    return exit_unwritten;
  }
  return exit_refused;
}

const std::vector<exit_meaning>& exit_meanings() {
  static const std::vector<exit_meaning> meanings{
    {exit_ok, "success, or nothing to change"},
    {exit_failed, "a negative result: a missing key, a failed comparison, or --wait timed out"},
    {exit_usage, "usage error or invalid input"},
    {exit_refused, "refused, and nothing was changed; the error code is on standard error"},
    {exit_unknown, "timed out with an unknown outcome; the message shows how to check it"},
    {exit_unreachable, "no leader or no reachable node; nothing was changed"},
    {exit_identity, "the address belongs to another cluster or to an untrusted peer"},
    {exit_unauthorised, "not authorised"},
    {exit_degraded, "degraded ('status --check' and '--check-all' only)"},
    {exit_unwritten, "the request succeeded, but its result is lost: standard output can't be "
                     "written, or a write's response was too large to be retained"},
  };
  return meanings;
}

} // namespace quorate::app
