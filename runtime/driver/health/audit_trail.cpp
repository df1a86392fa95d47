#include "runtime/driver/health/audit_trail.hpp"

#include "quorate/error_kind.hpp"
#include "runtime/auth/failed_login.hpp"
#include "runtime/base/one_of.hpp"
#include "runtime/kv/commands.hpp"

#include <type_traits>
#include <variant>

namespace quorate::driver {

namespace {

std::string truncate_for_audit(const std::string& text) {
  constexpr std::size_t bytes_max = 256;
  return text.size() <= bytes_max ? text : text.substr(0, bytes_max) + "...";
}

const char* audit_name(request_class request) {
  switch (request) {
  case request_class::read:
    return "read";
  case request_class::write:
    return "write";
  case request_class::procedure:
    return "procedure";
  case request_class::session:
    return "session";
  case request_class::lease:
    return "lease";
  case request_class::watch:
    return "watch";
  case request_class::queue:
    return "queue";
  case request_class::backup:
    return "backup";
  case request_class::auth:
    return "auth";
  case request_class::login:
    return "login";
  case request_class::membership:
    return "membership";
  case request_class::other:
    break;
  }
  return "access";
}

const char* audit_name(auth::operation operation) {
  switch (operation) {
  case auth::operation::enable:
    return "enable_auth";
  case auth::operation::disable:
    return "disable_auth";
  case auth::operation::add_user:
    return "add_user";
  case auth::operation::remove_user:
    return "remove_user";
  case auth::operation::set_password:
    return "set_password";
  case auth::operation::grant_role:
    return "grant_role";
  case auth::operation::revoke_role:
    return "revoke_role";
  case auth::operation::add_role:
    return "add_role";
  case auth::operation::remove_role:
    return "remove_role";
  case auth::operation::grant_keys:
    return "grant_permission";
  case auth::operation::revoke_keys:
    return "revoke_permission";
  case auth::operation::store_token:
    break;
  }
  return "issue_token";
}

const char* audit_name(auth::mode access) {
  return access == auth::mode::read ? "read" : access == auth::mode::write ? "write" : "readwrite";
}

bool is_denial(errc code) {
  return code != errc::none && kind_of(code) == error_kind::unauthorised;
}

} // namespace

request_class class_of(const kv::request& request) {
  if (std::holds_alternative<kv::read_request>(request))
    return request_class::read;
  return std::holds_alternative<kv::write_request>(request) ? request_class::write
                                                            : request_class::session;
}

request_class class_of(const kv::store_request& request) {
  if (const auto* query = std::get_if<auth::question>(&request)) {
    if (auth::is_failed_login_query(*query))
      return request_class::login;
    const bool is_admission = query->subject == auth::query_kind::check_authenticated
                              || query->subject == auth::query_kind::check_root;
    return is_admission ? request_class::other : request_class::auth;
  }
  return std::visit(
    [](const auto& content) {
      using type = std::decay_t<decltype(content)>;
      if (base::is_one_of<type, kv::range_request, kv::txn_read_request>)
        return request_class::read;
      if (std::is_same_v<type, kv::change_request>)
        return request_class::write;
      if (std::is_same_v<type, kv::procedure_request>)
        return request_class::procedure;
      if (base::is_one_of<type, kv::keep_alive_request, kv::lease_request>)
        return request_class::lease;
      if (base::is_one_of<type, kv::poll_request, kv::queue_list_request>)
        return request_class::queue;
      if (std::is_same_v<type, kv::image_request>)
        return request_class::backup;
      return std::is_same_v<type, auth::session_change> ? request_class::auth
                                                        : request_class::other;
    },
    request);
}

void audit_trail::tick(std::uint64_t now_ms) {
  now_ms_ = now_ms;
  if (now_ms - window_start_ms_ >= denial_window_ms) {
    if (denied_in_window_ > denial_records_per_window_max)
      append(audit_kind::denied).suppressed = denied_in_window_ - denial_records_per_window_max;
    denied_in_window_ = 0;
    window_start_ms_ = now_ms;
  }
  while (!records_.empty() && now_ms - records_.front().first > retention_ms)
    records_.pop_front();
}

void audit_trail::record_if_auditable(const applied_auth_change& applied) {
  principal requester;
  const auto command = kv::read_command(applied.command, requester);
  const auto* request = command ? std::get_if<auth::session_change>(&command->content) : nullptr;
  if (request == nullptr)
    return;
  const auto& change = request->content;
  auto& record = append(audit_kind::auth_change);
  record.operation = audit_name(change.op);
  record.requester = truncate_for_audit(requester.user);
  record.user = truncate_for_audit(change.user);
  record.role = truncate_for_audit(change.role);
  if (change.op == auth::operation::grant_keys)
    record.access = audit_name(change.permission.allowed_access);
  record.key = truncate_for_audit(change.permission.keys.from);
  record.range_end = truncate_for_audit(change.permission.keys.to);
  record.revision = applied.revision;
  record.replayed = applied.index <= startup_commit_index_;
}

void audit_trail::record_if_auditable(request_class request, const std::string& requester,
                                      const reply_body& body) {
  const auto examine = [&](const auto& content) {
    using type = std::decay_t<decltype(content)>;
    if constexpr (std::is_same_v<type, error>) {
      record_if_denied(request, requester, content);
    } else if constexpr (std::is_same_v<type, kv::refusal>) {
      record_if_denied(request, requester, content.reason);
    } else if constexpr (base::is_one_of<type, kv::write_result, kv::change_result>) {
      if (is_denial(content.outcome)) // The permission was revoked while the write was in flight.
        record_if_denied(request, requester, make_error(content.outcome));
    } else if constexpr (std::is_same_v<type, kv::procedure_reply>) {
      const auto code = content.outcome != errc::none ? content.outcome : content.output.failure;
      if (is_denial(code))
        record_if_denied(request, requester, make_error(code));
    } else if constexpr (std::is_same_v<type, kv::image_part>) {
      if (content.metadata) {
        auto& record = append(audit_kind::backup);
        record.requester = truncate_for_audit(requester);
        record.revision = content.metadata->store_revision.value;
      }
    }
  };
  if (const auto* simple = std::get_if<kv::reply>(&body))
    std::visit(examine, *simple);
  else if (const auto* store = std::get_if<kv::store_reply>(&body))
    std::visit(examine, *store);
  else if (const auto* change = std::get_if<membership::reconfigure_reply>(&body))
    record_if_denied(request_class::membership, requester, change->refusal);
  else if (const auto* transfer = std::get_if<ops::transfer_reply>(&body))
    record_if_denied(request_class::membership, requester, transfer->refusal);
}

void audit_trail::record_if_auditable(const kv::watch_notification& update) {
  if (const auto* ended = std::get_if<kv::watch_ended>(&update))
    // No requester is passed, because the error message already names the user.
    record_if_denied(request_class::watch, {}, ended->reason);
}

std::vector<audit_record> audit_trail::records() const {
  std::vector<audit_record> all;
  all.reserve(records_.size());
  for (const auto& [time_ms, record] : records_)
    all.push_back(record);
  return all;
}

void audit_trail::record_if_denied(request_class request, const std::string& requester,
                                   const error& reason) {
  if (!is_denial(reason.code))
    return;
  ++denied_total_;
  if (++denied_in_window_ > denial_records_per_window_max)
    return;
  auto& record = append(audit_kind::denied);
  record.operation = audit_name(request);
  record.requester = truncate_for_audit(requester);
  record.reason = request == request_class::login ? make_error(errc::wrong_password) : reason;
}

audit_record& audit_trail::append(audit_kind kind) {
  if (records_.size() == records_max)
    records_.pop_front();
  auto& record = records_.emplace_back(now_ms_, audit_record{}).second;
  record.number = ++last_record_number_;
  record.kind = kind;
  return record;
}

} // namespace quorate::driver
