// The recent handler calls of one set in one process, in the order of their outcomes. The oldest
// calls make room for new calls, whichever entity they belong to (ADR 58).
//
// Thread safety: not thread-safe. Complexity: O(1) to add a call; O(calls) to find or remove the
// calls of an entity.
#pragma once

#include "quorate/durable/history.hpp"
#include "runtime/durable/effects.hpp"
#include "runtime/durable/operator/call_record.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <string_view>
#include <vector>

namespace quorate::durable {

struct found_calls {
  history_start start = history_start::disabled;
  std::uint64_t since_ms = 0;
  std::vector<shared_call_record> calls{}; ///< The oldest first.
};

/// Decodes the calls. Omits the payloads that precede an erasure of the entity.
entity_history to_entity_history(const found_calls& found);

class call_history {
public:
  /// `output` must outlive the history.
  call_history(const history_options& options, effects& output) noexcept
    : options_(options),
      effects_(output) {
    // nop
  }

  bool is_enabled() const noexcept {
    return options_.bytes_max != 0 || options_.is_logged;
  }
  bool has_payloads() const noexcept {
    return options_.has_payloads && is_enabled();
  }
  std::size_t bytes() const noexcept {
    return bytes_;
  }

  void add(std::string_view key, shared_call_record call);
  /// Drops the calls of an entity that an operator has removed.
  void remove(std::string_view key, std::uint64_t wall_ms);
  /// Drops all calls, because a removal may go unnoticed.
  void clear(std::uint64_t wall_ms);

  /// Returns the latest calls since the shard was acquired with `token`, at the Unix time
  /// `acquired_ms`.
  found_calls find(std::string_view key, revision token, std::uint64_t acquired_ms,
                   std::size_t limit) const;

private:
  struct entry {
    std::uint64_t key_hash = 0;
    shared_call_record call; ///< Has no bytes for a removal.
  };

  void append(entry added);

  const history_options options_;
  effects& effects_;
  std::deque<entry> entries_;
  std::size_t bytes_ = 0;
  history_start start_ = history_start::acquired;
  std::uint64_t dropped_until_ms_ = 0;
};

} // namespace quorate::durable
