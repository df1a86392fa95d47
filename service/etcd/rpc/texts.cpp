#include "service/etcd/rpc/texts.hpp"

#include "quorate/error_kind.hpp"

namespace quorate::etcd {

namespace {

/// Builds a status with quorate's own message, for errors that have no etcd equivalent.
outcome outcome_with_native_message(status_code code, const error& failure) {
  return {code, "etcdserver: " + (failure.message.empty() ? to_string(failure) : failure.message)};
}

struct error_mapping {
  errc code;
  status_code status;
  std::string_view text;
};

constexpr error_mapping auth_error_mappings[] = {
  {errc::unauthenticated, status_code::invalid_argument, texts::user_name_empty},
  {errc::invalid_token, status_code::unauthenticated, texts::invalid_token},
  {errc::outdated_token, status_code::invalid_argument, texts::outdated_token},
  {errc::wrong_password, status_code::invalid_argument, texts::wrong_password},
  {errc::auth_disabled, status_code::failed_precondition, texts::auth_not_enabled},
  {errc::user_exists, status_code::failed_precondition, texts::user_exists},
  {errc::unknown_user, status_code::failed_precondition, texts::user_unknown},
  {errc::role_exists, status_code::failed_precondition, texts::role_exists},
  {errc::unknown_role, status_code::failed_precondition, texts::role_unknown},
  {errc::root_needed, status_code::invalid_argument, texts::invalid_auth_management},
};

/// Maps auth errors by table, and all remaining errors by their kind.
outcome outcome_by_error_kind(const error& failure) {
  for (const auto& each : auth_error_mappings)
    if (each.code == failure.code)
      return error_outcome(each.status, each.text);
  switch (kind_of(failure.code)) {
  case error_kind::success:
    return {};
  case error_kind::invalid_request:
    return outcome_with_native_message(status_code::invalid_argument, failure);
  case error_kind::outcome_unknown:
    return error_outcome(status_code::deadline_exceeded, texts::context_deadline_exceeded);
  case error_kind::unreachable:
    return error_outcome(status_code::unavailable, texts::timed_out);
  case error_kind::unauthorised:
    return error_outcome(status_code::permission_denied, texts::forbidden);
  case error_kind::refusal:
  case error_kind::foreign_peer:
  case error_kind::response_lost:
    break;
  }
  return outcome_with_native_message(status_code::unknown, failure);
}

} // namespace

outcome outcome_of(const error& failure) {
  switch (failure.code) {
  case errc::compacted:
    return error_outcome(status_code::out_of_range, texts::revision_compacted);
  case errc::future_revision:
    return error_outcome(status_code::out_of_range, texts::future_revision);
  case errc::lease_unknown:
    return error_outcome(status_code::not_found, texts::lease_unknown);
  case errc::lease_exists:
    return error_outcome(status_code::failed_precondition, texts::lease_exists);
  case errc::key_empty:
    return error_outcome(status_code::invalid_argument, texts::key_not_provided);
  case errc::key_absent:
    return error_outcome(status_code::invalid_argument, texts::key_not_found);
  case errc::duplicate_key:
    return error_outcome(status_code::invalid_argument, texts::duplicate_key);
  case errc::key_too_large:
  case errc::value_too_large:
    return error_outcome(status_code::invalid_argument, texts::request_too_large);
  case errc::memory_full:
  case errc::storage_full:
    return error_outcome(status_code::resource_exhausted, texts::no_space);
  case errc::shutting_down:
    return error_outcome(status_code::unavailable, texts::server_stopped);
  case errc::response_too_large:
  case errc::too_many_keys:
  case errc::too_many_leases:
  case errc::too_many_rights:
    return outcome_with_native_message(status_code::resource_exhausted, failure);
  case errc::tls_needed:
    return outcome_with_native_message(status_code::failed_precondition, failure);
  default:
    return outcome_by_error_kind(failure);
  }
}

std::string cancel_reason_of(const error& failure) {
  auto [code, text] = outcome_of(failure);
  if (kind_of(failure.code) != error_kind::unauthorised)
    return text;
  const std::string name = code == status_code::permission_denied ? "PermissionDenied"
                           : code == status_code::unauthenticated ? "Unauthenticated"
                                                                  : "InvalidArgument";
  return "rpc error: code = " + name + " desc = " + text;
}

} // namespace quorate::etcd
