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

/// The last id in an entity's inbox: the notice that the entity's erasure still has waits to end.
inline constexpr std::string_view erasure_notice_id = "~zw";

/// The commit markers of durable entities: at most one small key per shard.
inline constexpr std::string_view commit_marker_keys = "_quorate/1/commits/";

/// The key prefix for the claims of running jobs and for the markers of paused queues.
inline constexpr std::string_view job_claim_key_prefix = "_quorate/1/claims/";

/// The key prefix of presence entries. Each process that uses sharding or queues has one entry.
inline constexpr std::string_view process_key_prefix = "_quorate/1/process/";

/// A process's key plus this suffix is the key that records whether the process has announced
/// itself. An escaped process name never contains a slash.
inline constexpr std::string_view announcement_key_suffix = "/announced";

/// A marker key that appears only in permissions and is never written. If a role has a permission
/// for exactly this key, the role is *confined*: its users may write only their own entries under
/// `process_key_prefix` (runtime/auth/process_owners.hpp).
inline constexpr std::string_view confined_role_marker_key = "_quorate/1/own-processes-only";

/// This empty key exists in a cluster that was restored as a copy for tests.
inline constexpr std::string_view copy_marker_key = "_quorate/1/copy";

/// The records of the pauses that a restore has set (runtime/backup/pauses.hpp). The unescaped name
/// of a queue or a set follows its prefix.
inline constexpr std::string_view restored_keys = "_quorate/1/restored/";
inline constexpr std::string_view restored_queue_keys = "_quorate/1/restored/queues/";
inline constexpr std::string_view restored_set_keys = "_quorate/1/restored/sets/";

/// The key prefix of all shard sets.
inline constexpr std::string_view shard_set_keys = "_quorate/1/shards/";

/// A shard set's prefix plus this suffix is the set's *call key*, which is never written. A user
/// may call the set while it can watch that key, which needs both read and write access.
inline constexpr std::string_view call_key_suffix = "call";

/// The folder of a set of durable entities in which its hosts report their troubled entities.
inline constexpr std::string_view entity_report_folder = "troubled/";

/// Returns the part of the key after `prefix` and a set's name, or else an empty string.
constexpr std::string_view key_within_set(std::string_view prefix, std::string_view key) noexcept {
  if (key.substr(0, prefix.size()) != prefix)
    return {};
  const auto slash = key.find('/', prefix.size());
  return slash != std::string_view::npos ? key.substr(slash + 1) : std::string_view{};
}

constexpr bool is_call_key(std::string_view key) noexcept {
  return key_within_set(shard_set_keys, key) == call_key_suffix;
}

constexpr bool is_entity_report_key(std::string_view key) noexcept {
  return key_within_set(entity_keys, key).substr(0, entity_report_folder.size())
         == entity_report_folder;
}

constexpr bool is_process_key(std::string_view key) noexcept {
  return key.substr(0, process_key_prefix.size()) == process_key_prefix;
}

/// Returns true if the key may still be written in a full store, and on a low disk.
constexpr bool may_use_memory_reserve(std::string_view key) noexcept {
  return key.substr(0, internal_keys_prefix.size()) == internal_keys_prefix
         && key.substr(0, job_key_prefix.size()) != job_key_prefix
         && (key.substr(0, entity_keys.size()) != entity_keys || is_entity_report_key(key));
}

/// Clients read this key to find out whether a node leads, or is reachable.
inline constexpr const char* leader_probe_key = "?";

} // namespace quorate::kv
