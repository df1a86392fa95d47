// Serves the engine's reads of items from the database, with replies like those of the store. The
// reads of a shard wait until that shard is current, and fail while it is refused.
//
// Thread safety: not thread-safe. One request is in flight, and the reads that arrive meanwhile
// share the next request.
#pragma once

#include "runtime/durable/sql/context.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <vector>

namespace quorate::durable::sql {

class item_reader {
public:
  using reply_callback = std::function<void(request_id, store_response)>;

  /// `shared` must outlive the reader. `read` and `send` never call `on_reply`.
  item_reader(context& shared, reply_callback on_reply)
    : context_(shared),
      on_reply_(std::move(on_reply)) {
    // nop
  }

  /// Takes a range with a single item or a page of rows, or a transaction whose first steps read
  /// single items. The store serves the further steps, at another time. Only the records of rows
  /// have keys.
  void read(request_id id, std::uint32_t shard, kv::store_request request);
  /// Fails the reads of the shards that are refused or released.
  void fail_refused();
  void send();
  /// Returns when `fail_refused` or `send` has to be called.
  std::uint64_t due_ms() const;

private:
  using step_results = std::vector<kv::txn_step_result>;
  struct pending_read {
    std::uint32_t shard = 0;
    bool is_transaction = false;
    std::vector<item_key> keys{};
    std::optional<row_query> rows{};
    std::uint32_t attempts = 0;
    std::optional<step_results> from_database{};
    std::optional<result<step_results>> from_store{};
  };

  const error* refusal_of(std::uint32_t shard) const;
  std::uint64_t send_ms() const;
  void on_store_reply(request_id id, const store_response& reply);
  void on_items(const std::vector<request_id>& sent, result<item_reply> reply,
                const std::set<std::uint32_t>& verified);
  void finish(request_id id);
  void fail(request_id id, const error& reason);

  context& context_;
  const reply_callback on_reply_;
  const error released_ = make_error(errc::unreachable, "The entity's shard has moved.");
  const error refused_ = unavailable_error();
  std::map<request_id, pending_read> reads_;
  std::map<std::uint32_t, std::vector<request_id>> queued_; ///< By shard.
  bool is_in_flight_ = false;
  std::uint64_t next_request_ms_ = 0;
};

} // namespace quorate::durable::sql
