// Requests and responses of the Watch service, as plain structs without protobuf.
#pragma once

#include <quorate/range.hpp>
#include <quorate/result.hpp>
#include <quorate/types.hpp>
#include <quorate/watch.hpp>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

namespace quorate::etcd {

/// The watch id in responses that concern all watches or a refused watch.
inline constexpr std::int64_t no_watch_id = -1;

struct watch_create_request {
  std::int64_t id = 0; ///< Zero lets the server choose an id.
  key_range keys;
  watch_options options;
  bool allows_fragments = false;      ///< True if the client can reassemble fragmented responses.
  bool wants_progress_notify = false; ///< Send periodic progress notifications while idle.
};
struct watch_cancel_request {
  std::int64_t id = 0;
};
/// Requests the revision that all watches of the stream have reached.
struct progress_request {};

using watch_request = std::variant<watch_create_request, watch_cancel_request, progress_request>;

enum class response_kind : std::uint8_t {
  created,
  /// `range_empty`, `id_taken` and `refused` are failures that are sent instead of `created`.
  range_empty,
  id_taken,
  refused,
  events,
  progress,
  canceled,
};

struct watch_response {
  response_kind kind = response_kind::progress;
  std::int64_t id = no_watch_id;
  /// The revision after which a reconnecting client resumes. Empty if this response sets no resume
  /// point.
  std::optional<revision> resume_revision{};
  error reason{}; ///< Set for `refused`, and for `canceled` unless the client cancelled.
  std::vector<key_event> events{};
  bool is_fragment = false;        ///< More fragments follow.
  std::size_t estimated_bytes = 0; ///< Upper bound of the size, excluding the header.
};

} // namespace quorate::etcd
