// Reads evicted states from the database, in batches. A load fails unless the database has reached
// the marks that the store had when it lacked the state.
//
// Thread safety: not thread-safe. One batch is read at a time.
#pragma once

#include "runtime/durable/database/context.hpp"
#include "runtime/durable/database/row_value.hpp"
#include "runtime/durable/handler.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <string>
#include <utility>

namespace quorate::durable {

struct state_load {
  activation_id activation{};
  request_id id{};
  std::string key;
  export_marks marks;
  revision store_revision{}; ///< At this revision, the store had `marks` and lacked the state.
  std::uint64_t deadline_ms = 0;
};

/// Returns the row of `load` in a reply.
result<row_value> loaded_state(const state_load& load, const database_reply& reply);

class loader {
public:
  using callback = std::function<void(const state_load&, result<row_value>)>;

  loader(database_context& context, callback on_loaded)
    : context_(context),
      on_loaded_(std::move(on_loaded)) {
    // nop
  }

  /// Returns whether an entity that the store lacks needs no load. `marks` are those of its
  /// partition.
  bool is_new(const export_marks& marks) const noexcept;
  /// While the database fails, only one load at a time waits for it. The other loads fail here, so
  /// that they don't delay resident entities.
  result<void> add(state_load load);
  /// Fails overdue loads, and sends the next batch.
  void advance();
  std::uint64_t due_ms() const noexcept;

private:
  void end_without_database();
  void on_reply(const result<database_reply>& reply);
  void fail_all(const error& reason);

  database_context& context_;
  const callback on_loaded_;
  std::deque<state_load> loads_; ///< Starts with the current batch.
  std::size_t batch_size_ = 0;   ///< Zero after a timeout, although the request is in flight.
  bool is_in_flight_ = false;
  sharding::retry_backoff backoff_;
};

} // namespace quorate::durable
