// How the whole state of a replica is copied, as of one moment, while it goes on.
//
// Whoever copies draws an id and asks for one part after the other. The node that hears of the id
// first takes an image, and keeps it until somebody asks for what is behind its end, or for nothing
// any more (runtime/driver/image_copy.hpp).
#pragma once

#include "quorate/bytes.hpp"
#include "messages/inspect.hpp"

#include <cstdint>
#include <optional>
#include <string>

namespace quorate::kv {

/// Drawn by whoever copies.
using image_id = strong<struct image_id_tag, std::uint64_t>;

struct image_request {
  image_id id{};
  std::string node;         ///< The address that has it. Empty: any replica may begin.
  std::uint64_t offset = 0; ///< Of the part that is wanted; behind the end: none, ever.
};

/// What is in an image, as of the moment that it is of.
struct image_metadata {
  std::string cluster_name;
  fingerprint cluster;
  std::uint16_t feature_level = 0; ///< That a build has to know to read it.
  log_index applied{};
  std::uint64_t state_hash = 0; ///< Of all of it there.
  revision store_revision{};
  revision first_readable{}; ///< The first revision that can be read.
  std::uint64_t keys = 0;
  std::uint64_t bytes = 0; ///< Of keys and values.
  std::uint64_t history_events = 0;
  std::uint64_t leases = 0;
};

struct image_part {
  std::string node;                       ///< Where the rest is.
  std::uint64_t image_bytes = 0;          ///< All of them. Zero: it is still being taken.
  std::optional<image_metadata> metadata; ///< With the first part.
  shared_bytes content;                   ///< Empty: there is nothing behind that offset.
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, image_request> inspect(Inspector& f, image_request& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("node", x.node),
                            f.field("offset", x.offset));
}

template <class Inspector>
inspected<Inspector, image_metadata> inspect(Inspector& f, image_metadata& x) {
  return f.object(x).fields(
    f.field("cluster_name", x.cluster_name), f.field("cluster", x.cluster),
    f.field("feature_level", x.feature_level), f.field("applied", x.applied),
    f.field("state_hash", x.state_hash), f.field("store", x.store_revision),
    f.field("readable", x.first_readable), f.field("keys", x.keys), f.field("bytes", x.bytes),
    f.field("history_events", x.history_events), f.field("leases", x.leases));
}

template <class Inspector>
inspected<Inspector, image_part> inspect(Inspector& f, image_part& x) {
  return f.object(x).fields(f.field("node", x.node), f.field("image_bytes", x.image_bytes),
                            f.field("facts", x.metadata), f.field("content", x.content));
}

} // namespace quorate::kv
