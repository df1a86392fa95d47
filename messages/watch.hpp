// Messages between a watcher of keys and the node that serves it.
//
// A watch is a key range and a position in the history: the next revision to report. At most one
// batch per watch is in flight, so a slow watcher costs the node nothing.
#pragma once

#include "messages/inspect.hpp"
#include "messages/principal.hpp"
#include "messages/txn.hpp"

#include <cstdint>
#include <optional>
#include <variant>
#include <vector>

namespace quorate::kv {

/// Chosen by the watcher; unique on its connection.
using watch_id = strong<struct watch_id_tag, std::uint64_t>;

// -- to a node ------------------------------------------------------------------------------------

struct watch_begin {
  watch_id id{};
  key_range keys;
  /// The first revision to report. Zero starts at the first write after the watch is created.
  revision start_revision{};
  bool include_previous = false; ///< Events include the key's previous record.
  bool include_puts = true;
  bool include_deletions = true;
  /// The user who creates the watch. Not serialized here, but in `watch_request_batch::principals`.
  principal caller{};
};

/// The watcher has processed the newest batch, and is ready for the next.
struct watch_acknowledge {
  watch_id id{};
};

struct watch_end {
  watch_id id{};
};

/// Requests a progress notification: the node sends a batch, possibly empty, once it has sent all
/// events up to `target_revision`.
struct watch_request_progress {
  watch_id id{};
  revision target_revision{};
};

using watch_request = std::variant<watch_begin, watch_acknowledge, watch_end,
                                   watch_request_progress>;

struct watch_request_batch {
  std::vector<watch_request> requests;
  /// Used only for serialization: the caller of each `watch_begin` in `requests`, in order. Empty
  /// if all callers are trusted.
  std::vector<principal> principals{};
};

// -- from a node ----------------------------------------------------------------------------------

struct watch_begun {
  watch_id id{};
  revision next_revision{}; ///< The first revision that the watch reports.
};

struct watch_event {
  bool erased = false;
  record current; ///< For a deletion, only the key and the revision are set.
  std::optional<record> previous;
};

struct watch_batch {
  watch_id id{};
  std::vector<watch_event> events;
  revision next_revision{};         ///< All events before this revision have been sent.
  bool is_revision_complete = true; ///< False: the last event's revision continues in the next
                                    ///< batch.
};

/// Progress notification: all events before `next_revision` have been sent to every watch on this
/// connection, except those in `lagging_watches`.
struct watch_mark {
  revision next_revision{};
  std::vector<watch_id> lagging_watches;
};

/// The node has cancelled the watch.
struct watch_ended {
  watch_id id{};
  error reason;
  /// If `reason` is `compacted`, the oldest revision from which a watch can still start.
  revision at_revision{};
};

using watch_notification = std::variant<watch_begun, watch_batch, watch_mark, watch_ended>;

struct watch_update_batch {
  std::vector<watch_notification> updates;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, watch_begin> inspect(Inspector& f, watch_begin& x) {
  return f.object(x).fields(
    f.field("id", x.id), f.field("keys", x.keys), f.field("from", x.start_revision),
    f.field("previous", x.include_previous), f.field("puts", x.include_puts),
    f.field("erasures", x.include_deletions));
}

template <class Inspector>
inspected<Inspector, watch_acknowledge> inspect(Inspector& f, watch_acknowledge& x) {
  return f.object(x).fields(f.field("id", x.id));
}

template <class Inspector>
inspected<Inspector, watch_end> inspect(Inspector& f, watch_end& x) {
  return f.object(x).fields(f.field("id", x.id));
}

template <class Inspector>
inspected<Inspector, watch_request_progress> inspect(Inspector& f, watch_request_progress& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("reached", x.target_revision));
}

template <class Inspector>
inspected<Inspector, watch_request_batch> inspect(Inspector& f, watch_request_batch& x) {
  return f.object(x).fields(f.field("all", x.requests));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, watch_request_batch& x) {
  f(1, x.principals);
}

template <class Inspector>
inspected<Inspector, watch_begun> inspect(Inspector& f, watch_begun& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("next", x.next_revision));
}

template <class Inspector>
inspected<Inspector, watch_event> inspect(Inspector& f, watch_event& x) {
  return f.object(x).fields(f.field("erased", x.erased), f.field("now", x.current),
                            f.field("before", x.previous));
}

template <class Inspector>
inspected<Inspector, watch_batch> inspect(Inspector& f, watch_batch& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("events", x.events),
                            f.field("next", x.next_revision),
                            f.field("whole", x.is_revision_complete));
}

template <class Inspector>
inspected<Inspector, watch_mark> inspect(Inspector& f, watch_mark& x) {
  return f.object(x).fields(f.field("next", x.next_revision), f.field("behind", x.lagging_watches));
}

template <class Inspector>
inspected<Inspector, watch_ended> inspect(Inspector& f, watch_ended& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("why", x.reason),
                            f.field("at", x.at_revision));
}

template <class Inspector>
inspected<Inspector, watch_update_batch> inspect(Inspector& f, watch_update_batch& x) {
  return f.object(x).fields(f.field("all", x.updates));
}

} // namespace quorate::kv
