// Encodes and decodes the records in etcd's buckets
// (docs/internals/storage_format.md#snapshots-of-etcd).
//
// Thread safety: pure functions. Decoders accept untrusted input, and return views into it.
#pragma once

#include "quorate/types.hpp"
#include "messages/auth.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::backup::etcd {

namespace names {

inline constexpr const char* keys = "key";
inline constexpr const char* leases = "lease";
inline constexpr const char* users = "authUsers";
inline constexpr const char* roles = "authRoles";

inline constexpr const char* auth = "auth";
inline constexpr const char* auth_enabled = "authEnabled";
inline constexpr const char* auth_revision = "authRevision";

inline constexpr const char* meta = "meta";
inline constexpr const char* consistent_index = "consistent_index";
inline constexpr const char* finished_compaction = "finishedCompactRev";
inline constexpr const char* scheduled_compaction = "scheduledCompactRev";
inline constexpr const char* storage_version = "storageVersion";
/// The key for the snapshot's creation time, in Unix milliseconds. Only quorate writes this key,
/// and etcd ignores it.
inline constexpr const char* saved_at_ms_key = "writtenByQuorateMs";
/// The key for the fingerprint of the cluster that saved the snapshot, and its `consistent_index`.
/// A later snapshot of an etcd that was restored from the file has this key with another index.
inline constexpr const char* source_key = "writtenByQuorateSource";

} // namespace names

/// Encodes a number as eight big-endian bytes.
std::string encode_big_endian(std::uint64_t x);
std::optional<std::uint64_t> decode_big_endian(std::string_view bytes);

/// The key under which etcd stores a change in its `key` bucket.
struct revision_key {
  revision main_revision{};
  std::uint64_t sub_revision = 0; ///< Index within the transaction.
  bool is_tombstone = false;
};

struct key_value {
  std::string_view key{};
  revision create_revision{};
  revision mod_revision{};
  std::uint64_t version = 0;
  std::string_view value{};
  lease_id lease{};
};

struct lease {
  lease_id id{};
  std::uint64_t ttl_s = 0;
};

struct user {
  std::string name{};
  std::string password_hash{}; ///< Empty if the user has no password.
  std::vector<std::string> roles{};
};

struct role {
  std::string name{};
  std::vector<auth::key_grant> permissions{}; ///< May include empty ranges.
};

std::string encode_record(const revision_key& x);
std::string encode_record(const key_value& record);
std::string encode_record(const lease& x);
std::string encode_record(const user& record);
std::string encode_record(const role& x);

/// These functions return nullopt for malformed input.
std::optional<revision_key> read_revision_key(std::string_view bytes);
std::optional<key_value> read_key_value(std::string_view bytes);
std::optional<lease> read_lease(std::string_view bytes);
std::optional<user> read_user(std::string_view bytes);
std::optional<role> read_role(std::string_view bytes);

} // namespace quorate::backup::etcd
