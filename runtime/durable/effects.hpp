// The output of `durable::engine`, which its host performs.
#pragma once

#include "messages/watch.hpp"
#include "runtime/client/store_request.hpp"
#include "runtime/durable/handler.hpp"
#include "runtime/durable/operator/call_record.hpp"
#include "runtime/durable/sql/item_database.hpp"

#include <algorithm>
#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <vector>

namespace quorate::durable {

/// Identifies a request to the store or the database.
using request_id = strong<struct durable_request_tag, std::uint64_t>;

using sharding::never;
using sharding::store_response;

/// The current time on both clocks.
struct instant {
  std::uint64_t steady_ms = 0;
  std::uint64_t wall_ms = 0; ///< Unix time.

  /// Returns the steady time at which the wall clock shows `time_ms`, or zero if that is earlier.
  std::uint64_t steady_ms_at(std::uint64_t time_ms) const noexcept {
    return time_ms == never ? never : std::max(time_ms + steady_ms, wall_ms) - wall_ms;
  }
};

/// A failure that an operator should see.
struct problem {
  std::string key; ///< Empty if the failure concerns no single entity.
  error reason;
  bool is_dead_letter = false;
  std::string traceparent{};

  /// Returns the problem of a handler call, whose message starts with `context`.
  static problem of_call(std::string key, const std::string& context, const error& reason,
                         std::string traceparent) {
    return {std::move(key), error{reason.code, context + ": " + reason.message}, false,
            std::move(traceparent)};
  }
};

struct effects {
  std::vector<std::pair<request_id, sharding::request>> requests;
  /// The host adds the JSON to an `apply_request`, and answers with `engine::on_item_reply`.
  std::vector<std::pair<request_id, sql::item_request>> item_requests;
  std::vector<kv::watch_begin> opened_watches; ///< To be opened before any watch is closed.
  std::vector<kv::watch_id> closed_watches;
  /// An encoded `reply_record`, or an error that didn't come from a handler.
  std::vector<std::pair<call_id, result<shared_bytes>>> replies;
  std::vector<problem> problems;
  std::vector<std::shared_ptr<committed_call>> committed_calls;
  std::vector<shared_call_record> logged_calls;
  /// The sets of a process take turns to run a delivery that is suspected of crashing it. The host
  /// handles `ends_turn` first, and answers `requests_turn` with `engine::grant_turn`.
  bool ends_turn = false;
  bool requests_turn = false;
};

} // namespace quorate::durable
