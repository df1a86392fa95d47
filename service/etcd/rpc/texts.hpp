// etcd's error messages. Clients compare these strings, so they must match exactly.
#pragma once

#include "service/etcd/rpc/outcome.hpp"

#include <quorate/result.hpp>

#include <string_view>

namespace quorate::etcd {

namespace texts {

inline constexpr std::string_view key_not_provided = "etcdserver: key is not provided";
inline constexpr std::string_view key_not_found = "etcdserver: key not found";
inline constexpr std::string_view unexpected_value = "etcdserver: value is provided";
inline constexpr std::string_view unexpected_lease = "etcdserver: lease is provided";
inline constexpr std::string_view duplicate_key = "etcdserver: duplicate key given in txn request";
inline constexpr std::string_view
  too_many_operations = "etcdserver: too many operations in txn request";
inline constexpr std::string_view invalid_sort_option = "etcdserver: invalid sort option";
inline constexpr std::string_view request_too_large = "etcdserver: request is too large";
inline constexpr std::string_view
  revision_compacted = "etcdserver: mvcc: required revision has been compacted";
inline constexpr std::string_view
  future_revision = "etcdserver: mvcc: required revision is a future revision";
inline constexpr std::string_view lease_unknown = "etcdserver: requested lease not found";
inline constexpr std::string_view lease_exists = "etcdserver: lease already exists";
inline constexpr std::string_view ttl_too_large = "etcdserver: too large lease TTL";
inline constexpr std::string_view no_space = "etcdserver: mvcc: database space exceeded";
inline constexpr std::string_view no_leader = "etcdserver: no leader";
inline constexpr std::string_view timed_out = "etcdserver: request timed out";
inline constexpr std::string_view context_deadline_exceeded = "context deadline exceeded";
inline constexpr std::string_view server_stopped = "etcdserver: server stopped";
inline constexpr std::string_view forbidden = "etcdserver: permission denied";
inline constexpr std::string_view member_unknown = "etcdserver: member not found";
inline constexpr std::string_view peer_urls_exist = "etcdserver: Peer URLs already exists";
inline constexpr std::string_view peer_urls_invalid = "etcdserver: given member URLs are invalid";
inline constexpr std::string_view
  too_many_learners = "etcdserver: too many learner members in cluster";
inline constexpr std::string_view not_a_learner = "etcdserver: can only promote a learner member";
inline constexpr std::string_view
  learner_not_ready = "etcdserver: can only promote a learner member which is in sync with leader";
inline constexpr std::string_view auth_not_enabled = "etcdserver: authentication is not enabled";
inline constexpr std::string_view user_name_empty = "etcdserver: user name is empty";
inline constexpr std::string_view role_name_empty = "etcdserver: role name is empty";
inline constexpr std::string_view permission_not_given = "etcdserver: permission not given";
inline constexpr std::string_view invalid_token = "etcdserver: invalid auth token";
inline constexpr std::string_view outdated_token = "etcdserver: revision of auth store is old";
inline constexpr std::string_view
  wrong_password = "etcdserver: authentication failed, invalid user ID or password";
inline constexpr std::string_view user_exists = "etcdserver: user name already exists";
inline constexpr std::string_view user_unknown = "etcdserver: user name not found";
inline constexpr std::string_view role_exists = "etcdserver: role name already exists";
inline constexpr std::string_view role_unknown = "etcdserver: role name not found";
inline constexpr std::string_view role_not_granted = "etcdserver: role is not granted to the user";
inline constexpr std::string_view
  permission_not_granted = "etcdserver: permission is not granted to the role";
inline constexpr std::string_view invalid_auth_management = "etcdserver: invalid auth management";
inline constexpr std::string_view too_many_requests = "etcdserver: too many requests";
inline constexpr std::string_view no_root_role = "etcdserver: root user does not have root role";
inline constexpr std::string_view no_root_user = "etcdserver: root user does not exist";
inline constexpr std::string_view
  watch_id_taken = "mvcc: duplicate watch ID provided on the WatchStream";
inline constexpr std::string_view watch_range_empty = "mvcc: watcher range is empty";

} // namespace texts

inline outcome error_outcome(status_code code, std::string_view text) {
  return {code, std::string{text}};
}

/// Maps an error to etcd's status. Returns `unavailable` only if the request had no effect, because
/// some clients then retry writes.
outcome outcome_of(const error& failure);

/// Returns the `cancel_reason` of a cancelled or refused watch. Some reasons make clients log in
/// again.
std::string cancel_reason_of(const error& failure);

} // namespace quorate::etcd
