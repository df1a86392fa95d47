// The keys in which a member reports faults to the coordinator: its own quota, and the processes
// that it can't reach. The keys are attached to the member's lease, so they survive a change of the
// coordinator and expire with the member.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/kv/txn_builder.hpp"

#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace quorate::sharding {

class member_reports {
public:
  /// Sets a key, or deletes it.
  void set(const std::string& key, const std::optional<std::string>& value) {
    const auto found = values_.find(key);
    if (found != values_.end() ? value == found->second : !value)
      return;
    unwritten_.insert(key);
    if (value)
      values_[key] = *value;
    else
      values_.erase(found);
  }

  /// Marks all keys for writing, after the store has lost them.
  void rewrite_all() {
    for (const auto& [key, value] : values_)
      unwritten_.insert(key);
  }

  bool needs_write() const noexcept {
    return !unwritten_.empty();
  }

  kv::txn next_write(lease_id lease) {
    txns::txn_builder out;
    while (needs_write() && out.has_room_for(1)) {
      const auto& key = *in_flight_.insert(unwritten_.extract(unwritten_.begin())).position;
      const auto found = values_.find(key);
      out.add(found != values_.end() ? txns::put(key, found->second, lease) : txns::erase(key));
    }
    return std::move(out).take();
  }

  void on_write_completed(bool succeeded) {
    if (!succeeded)
      unwritten_.merge(in_flight_);
    in_flight_.clear();
  }

private:
  std::map<std::string, std::string> values_;
  std::set<std::string> unwritten_;
  std::set<std::string> in_flight_;
};

} // namespace quorate::sharding
