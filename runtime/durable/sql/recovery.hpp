// Makes shards current: compares the database's positions with the journal, and applies the missing
// records. Refuses a shard whose position isn't within its journal, and keeps trying. Also attaches
// a set that has no data yet.
//
// The positions are read before the journal. So a position beyond the journal's end can't come from
// a concurrent write.
//
// Thread safety: not thread-safe. One request is in flight, and it has one page of a journal at
// most.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/durable/sql/context.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>

namespace quorate::durable::sql {

class recovery {
public:
  /// `shared` must outlive this object.
  recovery(context& shared, base::random rng, std::function<void(std::uint32_t)> on_current)
    : context_(shared),
      origin_{0, rng.next()},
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
  void on_bounds(const store_response& reply);
  void compare(std::uint32_t shard);
  void bind();
  void on_bound(const result<item_reply>& reply);
  void replay_next();
  void read_page(std::uint32_t shard, journal_decoder decoder);
  void on_page(std::uint32_t shard, journal_decoder decoder, const kv::range_result& page);
  void on_applied(std::uint32_t shard, journal_decoder decoder, const position& reached,
                  const result<item_reply>& reply);
  void accept(std::uint32_t shard);
  void retry(std::uint32_t shard, const std::string& cause);
  void refuse(std::uint32_t shard, const std::string& cause);
  void refuse_all(const error& reason);

  context& context_;
  const position origin_;
  const std::function<void(std::uint32_t)> on_current_;
  bool is_attached_ = false; ///< The set has a journal.
  std::optional<item_reply> first_bound_;
  std::map<std::uint32_t, attempt> round_;         ///< Empty unless a request is in flight.
  std::map<std::uint32_t, std::uint32_t> retries_; ///< Since the shard was last current.
};

} // namespace quorate::durable::sql
