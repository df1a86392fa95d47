// The store keys for sharding: which processes are alive, and which process owns each shard.
//
// Thread safety: functions without shared state.
#pragma once

#include "messages/txn.hpp"
#include "runtime/base/decimal.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/kv/key_names.hpp"

#include <array>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::sharding {

using kv::escape_name;
using kv::unescape_name;

/// Returns the prefix of the live processes' keys. Each key is attached to its process's lease.
std::string processes_prefix();
std::string key_of_process(std::string_view name);
/// Returns the key that records whether the process has announced a `presence`. Its value is
/// `not_announced_value` if it hasn't. Release 0.3.0 doesn't write this key.
std::string key_of_announcement(std::string_view name);
inline constexpr std::string_view not_announced_value = "no";

/// The value of an `unreachable` key whose reporter calls the process through another host.
inline constexpr std::string_view relayed_report_value = "relayed";

/// The kinds of keys in a shard set.
enum class shard_key_kind : std::uint8_t {
  layout,       ///< The shard count and hash function.
  plan_version, ///< A counter of the coordinator's writes.
  member,       ///< A member of the set. Attached to its lease.
  /// A restarted process that waits for its previous incarnation to release the name. Attached to
  /// the new process's lease.
  successor,
  death_count, ///< How often a process has died without releasing its shards.
  assignment,  ///< The coordinator has assigned a shard to a process.
  ownership,   ///< A process owns a shard. Attached to the owner's lease.
  quota, ///< The maximum number of shards that a failing process accepts. Attached to its lease.
  unreachable, ///< A caller can't connect to a process. Attached to the caller's lease.
  evicted,     ///< An operator has evicted a process.
  host, ///< A fenced host and its address. Attached to its host lease, which peers may revoke.
  liveness_check,     ///< A fenced host must delete this key, or its lease is revoked.
  failing_requests,   ///< A caller's requests keep failing. The value is the error's name.
  refused_partitions, ///< A host refuses shards because of its database. The value is their number.
  exposed_messages,   ///< The messages that a host of durable entities accepts as JSON.
  /// A host's troubled entities. The value has their keys, so it is stored with the set's entities,
  /// which a caller may not read.
  troubled_entities,
};

/// The kinds of keys by which a member reports a problem or its abilities, with their folders.
/// Each key is attached to the member's lease.
inline constexpr std::array health_report_folders{
  std::pair{shard_key_kind::failing_requests, "failing/"},
  std::pair{shard_key_kind::refused_partitions, "refused/"},
  std::pair{shard_key_kind::exposed_messages, "exposes/"}};

/// The value of a `qualification_key`. Earlier releases write other values.
inline constexpr std::string_view sql_qualification = "sql";

struct shard_key {
  shard_key_kind kind{};
  std::string process;            ///< Empty if the key doesn't name a process.
  std::uint32_t shard_number = 0; ///< Only for assignment and ownership keys.
  std::string reporter{};         ///< The caller that wrote an `unreachable` key.
};

/// Builds and parses the keys of one shard set.
class shard_keys {
public:
  explicit shard_keys(std::string_view name);

  const std::string& prefix() const noexcept {
    return prefix_;
  }
  std::string layout_key() const {
    return prefix_ + "count";
  }
  std::string plan_version_key() const {
    return prefix_ + "step";
  }
  std::string members_prefix() const {
    return prefix_ + "member/";
  }
  std::string member_key(std::string_view process) const {
    return members_prefix() + escape_name(process);
  }
  /// Returns the keys of all members, and the keys of the restrictions above `passed`.
  kv::key_range members_range(restriction passed = restriction::sql) const;
  /// Returns the key that a restricted set has among its members. It names no process, and sorts
  /// before the keys of higher restrictions.
  std::string restriction_key(restriction level) const {
    return members_prefix() + (level == restriction::database ? "" : std::string{"\0/", 2})
           + (level == restriction::sql ? "sql" : "");
  }
  /// Returns the key that a qualified process writes with its member key.
  std::string qualification_key(std::string_view process) const {
    return prefix_ + "qualified/" + escape_name(process);
  }
  std::string successor_key(std::string_view process) const {
    return prefix_ + "heir/" + escape_name(process);
  }
  std::string death_count_key(std::string_view process) const {
    return prefix_ + "deaths/" + escape_name(process);
  }
  std::string assignments_prefix(std::string_view process) const {
    return prefix_ + "assigned/" + escape_name(process) + '/';
  }
  std::string assignment_key(std::string_view process, std::uint32_t number) const;
  std::string quota_key(std::string_view process) const {
    return prefix_ + "quota/" + escape_name(process);
  }
  std::string eviction_key(std::string_view process) const {
    return prefix_ + "evicted/" + escape_name(process);
  }
  /// Returns the key by which `reporter` reports that it can't reach `process`. If `process` is
  /// empty, returns the prefix of all such keys of `reporter`.
  std::string unreachable_report_key(std::string_view reporter,
                                     std::string_view process = {}) const {
    return unreachable_reports_prefix() + escape_name(reporter) + '/' + escape_name(process);
  }
  std::string unreachable_reports_prefix() const {
    return prefix_ + "unreachable/";
  }
  /// `kind` must be in `health_report_folders`, or `troubled_entities`. If `process` is empty,
  /// returns the keys' prefix.
  std::string health_report_key(shard_key_kind kind, std::string_view process = {}) const;
  std::string host_key(std::string_view process) const {
    return prefix_ + "host/" + escape_name(process);
  }
  std::string liveness_check_key(std::string_view process) const {
    return prefix_ + "liveness/" + escape_name(process);
  }
  std::string ownership_prefix() const {
    return prefix_ + "held/";
  }
  std::string ownership_key(std::uint32_t number) const;
  /// Returns the range of ownership and member keys, which suffices for routing calls. It includes
  /// the keys of hosts and liveness checks.
  kv::key_range ownership_and_member_range() const;

  /// Returns nullopt if `key` isn't a valid key of this set.
  std::optional<shard_key> parse(std::string_view key) const;

private:
  std::string prefix_;
};

/// The value of a member key: `WEIGHT ADDRESS VALUE`. The address is `-` if the member accepts no
/// calls.
struct member_value {
  std::uint32_t weight = 0;
  std::string address;
  std::string user_data;
};

std::string to_text(const member_value& x);
std::optional<member_value> parse_member_value(std::string_view text);

/// Returns the hash of a new set whose options name none. Below level 9, processes of release 0.7.0
/// may join, whose default is `fnv1a`.
constexpr shard_hash hash_of_new_set(std::uint16_t feature_level) noexcept {
  return feature_level >= 9 ? shard_hash::mixed : shard_hash::fnv1a;
}

/// Formats a layout as `64` (FNV-1a hash) or `64 mixed`. A restricted layout ends with
/// ` restricted`.
std::string to_text(const shard_layout& layout);
std::optional<shard_layout> parse_layout(std::string_view text);

using base::parse_decimal;

} // namespace quorate::sharding
