// What a client of the service Watch asks and is answered, without protobuf.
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

/// The id in responses that belong to all watches, or to one that was refused.
inline constexpr std::int64_t no_watch = -1;

struct watch_creation {
  std::int64_t id = 0; ///< Zero: any that is free.
  key_range keys;
  watch_options options;
  bool allows_fragments = false; ///< The client joins the parts of a long response.
  bool reports_progress = false; ///< Regularly, while it has no events.
};
struct watch_cancellation {
  std::int64_t id = 0;
};
/// How far have all watches come?
struct progress_request {};

using watch_request = std::variant<watch_creation, watch_cancellation, progress_request>;

enum class response_kind : std::uint8_t {
  created,
  range_empty, ///< In place of `created`, as are the next two.
  id_taken,
  refused,
  events,
  progress,
  canceled,
};

struct watch_response {
  response_kind kind = response_kind::progress;
  std::int64_t id = no_watch;
  /// The revision behind which a client that loses its stream goes on. None: it isn't for that.
  std::optional<revision> resume_revision{};
  error reason{}; ///< With `refused`; with `canceled`, unless the client has asked for that.
  std::vector<key_event> events{};
  bool is_fragment = false; ///< The next response goes on with it.
  std::size_t bytes = 0;    ///< At most, without the header.
};

} // namespace quorate::etcd
