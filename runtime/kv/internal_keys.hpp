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

/// The key prefix for the claims of running jobs and for the markers of paused queues.
inline constexpr std::string_view job_claim_key_prefix = "_quorate/1/claims/";

/// The key prefix of presence entries. Each process that uses sharding or queues has one entry.
inline constexpr std::string_view process_key_prefix = "_quorate/1/process/";

/// A process's key plus this suffix is the key that records whether the process has announced
/// itself. Release 0.3.0 ignores such keys, because an escaped process name never contains a slash.
inline constexpr std::string_view announcement_key_suffix = "/announced";

/// A marker key that appears only in permissions and is never written. If a role has a permission
/// for exactly this key, the role is *confined*: its users may write only their own entries under
/// `process_key_prefix` (runtime/auth/process_owners.hpp).
inline constexpr std::string_view confined_role_marker_key = "_quorate/1/own-processes-only";

/// The key prefix of all shard sets.
inline constexpr std::string_view shard_set_keys = "_quorate/1/shards/";

/// A shard set's prefix plus this suffix is the set's *call key*, which is never written. A user
/// may call the set while it can watch that key, which needs both read and write access.
inline constexpr std::string_view call_key_suffix = "call";

constexpr bool is_call_key(std::string_view key) noexcept {
  const auto slash = key.find('/', shard_set_keys.size());
  return key.substr(0, shard_set_keys.size()) == shard_set_keys && slash != std::string_view::npos
         && key.substr(slash + 1) == call_key_suffix;
}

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
