// Makes shards current: compares the database's positions with the journal, and applies the missing
// records. Refuses a shard whose position isn't within its journal, and keeps trying.
//
// The positions are read before the journal. So a position beyond the journal's end can't come from
// a concurrent write.
//
// Thread safety: not thread-safe. One request is in flight, and it has one page of a journal at
// most.
#pragma once

#include "runtime/durable/sql/context.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace quorate::durable::sql {

/// Returns the reads for `layouts_in`.
std::vector<kv::txn_step> layout_queries(const set_keys& keys);
/// Returns the recorded layouts among `records`.
layout_map layouts_in(const set_keys& keys, const std::vector<kv::record>& records);

class recovery {
public:
  /// `shared` must outlive this object.
  recovery(context& shared, std::function<void(std::uint32_t)> on_current)
    : context_(shared),
      on_current_(std::move(on_current)) {
    // nop
  }

  void advance();
  std::uint64_t due_ms() const;

private:
  /// A shard in the current round.
  struct attempt {
    std::uint64_t epoch = 0;
    std::optional<stored_position> found{};
    position first{};
    position last{};
  };

  bool is_wanted(std::uint32_t shard) const;
  void on_positions(const result<item_reply>& reply);
  void on_bounds(const store_response& reply, bool has_layouts);
  void compare(std::uint32_t shard);
  void replay_next();
  void read_page(std::uint32_t shard, journal_decoder decoder);
  void on_page(std::uint32_t shard, journal_decoder decoder, const kv::range_result& page);
  void on_applied(std::uint32_t shard, journal_decoder decoder, const position& reached,
                  const result<item_reply>& reply);
  void accept(std::uint32_t shard);
  void retry(std::uint32_t shard, const std::string& cause);
  void refuse(std::uint32_t shard, const std::string& cause,
              errc code = errc::database_unavailable);
  void refuse_mismatch(std::uint32_t shard, const std::string& cause) {
    refuse(shard, cause, errc::precondition_failed);
  }
  void refuse_all(const std::string& cause);

  context& context_;
  const std::function<void(std::uint32_t)> on_current_;
  std::map<std::uint32_t, attempt> round_;         ///< Empty unless a request is in flight.
  std::map<std::uint32_t, std::uint32_t> retries_; ///< Since the shard was last current.
};

} // namespace quorate::durable::sql
