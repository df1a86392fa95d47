// Messages that download a consistent snapshot image from a running replica.
//
// The client picks a random id and requests the parts in sequence. The first node that receives the
// id takes a snapshot, and retains it until the client requests an offset past the end or stops
// sending requests (runtime/driver/snapshots/snapshot_download.hpp).
#pragma once

#include "quorate/bytes.hpp"
#include "messages/inspect.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::kv {

/// Identifies one snapshot download. Chosen randomly by the client.
using image_id = strong<struct image_id_tag, std::uint64_t>;

inline constexpr std::uint64_t image_keep_alive_ms = 250;

struct image_request {
  image_id id{};
  /// Address of the node that holds the snapshot. Empty: any replica may take one.
  std::string node_address;
  /// Offset of the requested part. An offset past the end releases the snapshot.
  std::uint64_t offset = 0;
  /// The client sends a request every `image_keep_alive_ms`, also while it needs no part.
  bool sends_keep_alives = false;
};

/// Describes the state that a snapshot image contains.
struct snapshot_image_metadata {
  std::string cluster_name;
  fingerprint cluster;
  /// The minimum feature level that a build needs to read the snapshot.
  std::uint16_t feature_level = 0;
  log_index applied_index{};
  std::uint64_t state_hash = 0; ///< Hash of the whole replicated state at `applied_index`.
  revision store_revision{};
  revision first_readable_revision{}; ///< The first revision that can be read.
  std::uint64_t key_count = 0;
  std::uint64_t key_value_bytes = 0; ///< Total size of keys and values.
  std::uint64_t history_event_count = 0;
  std::uint64_t lease_count = 0;
};

struct image_part {
  std::string node_address;      ///< Address of the node that serves the remaining parts.
  std::uint64_t image_bytes = 0; ///< Total size. Zero: the snapshot is still being taken.
  std::optional<snapshot_image_metadata> metadata; ///< Set in the first part only.
  shared_bytes content; ///< Empty if no data follows the requested offset.
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, image_request> inspect(Inspector& f, image_request& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("node", x.node_address),
                            f.field("offset", x.offset));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, image_request& x) {
  f(1, x.sends_keep_alives);
}

template <class Inspector>
inspected<Inspector, snapshot_image_metadata> inspect(Inspector& f, snapshot_image_metadata& x) {
  return f.object(x).fields(
    f.field("cluster_name", x.cluster_name), f.field("cluster", x.cluster),
    f.field("feature_level", x.feature_level), f.field("applied", x.applied_index),
    f.field("state_hash", x.state_hash), f.field("store", x.store_revision),
    f.field("readable", x.first_readable_revision), f.field("keys", x.key_count),
    f.field("bytes", x.key_value_bytes), f.field("history_events", x.history_event_count),
    f.field("leases", x.lease_count));
}

template <class Inspector>
inspected<Inspector, image_part> inspect(Inspector& f, image_part& x) {
  return f.object(x).fields(f.field("node", x.node_address), f.field("image_bytes", x.image_bytes),
                            f.field("facts", x.metadata), f.field("content", x.content));
}

} // namespace quorate::kv
