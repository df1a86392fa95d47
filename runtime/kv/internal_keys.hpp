// The internal keys, in which the cluster stores its own state.
#pragma once

#include <string_view>

namespace quorate::kv {

/// The prefix of all internal keys, in any format version.
inline constexpr std::string_view internal_keys_prefix = "_quorate/";

/// The prefix of internal keys in the current format version.
inline constexpr std::string_view internal_keys_v1_prefix = "_quorate/1/";

/// The prefix of queued jobs, which count as user data.
inline constexpr std::string_view job_key_prefix = "_quorate/1/jobs/";

/// The states, reminders, inboxes and replies of durable entities, which count as user data.
inline constexpr std::string_view entity_keys = "_quorate/1/entities/";

/// The commit markers of durable entities: at most one small key per shard.
inline constexpr std::string_view commit_marker_keys = "_quorate/1/commits/";

/// The claims of running jobs, and the markers of paused queues.
inline constexpr std::string_view job_claim_key_prefix = "_quorate/1/claims/";

/// The presence entries: one key for each process that takes part in sharding or queues.
inline constexpr std::string_view process_key_prefix = "_quorate/1/process/";

/// Appended to a process's key, names the key that records whether the process has announced
/// itself. Release 0.3.0 ignores that key, because an escaped name has no slash.
inline constexpr std::string_view announcement_key_suffix = "/announced";

/// Never written. A role with a permission for exactly this key is *confined*: its write permission
/// for `process_keys` covers only its user's entries (runtime/auth/process_owners.hpp).
inline constexpr std::string_view confined_role_marker_key = "_quorate/1/own-processes-only";

constexpr bool is_process_key(std::string_view key) noexcept {
  return key.substr(0, process_key_prefix.size()) == process_key_prefix;
}

/// Returns true if the key may still be written after user data has reached the memory limit.
constexpr bool may_use_memory_reserve(std::string_view key) noexcept {
  return key.substr(0, internal_keys_prefix.size()) == internal_keys_prefix
         && key.substr(0, job_key_prefix.size()) != job_key_prefix
         && key.substr(0, entity_keys.size()) != entity_keys;
}

} // namespace quorate::kv
