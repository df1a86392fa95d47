// Tracks the keys by which a member reports faults to the coordinator: a limit on the shards that
// it accepts, and the processes that it can't reach. The keys are attached to the member's lease,
// so they survive a change of coordinator and expire with the member.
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
  /// Schedules a write of `key`, or its deletion if `value` is nullopt.
  void set(const std::string& key, const std::optional<std::string>& value) {
    const auto found = report_values_.find(key);
    if (found != report_values_.end() ? value == found->second : !value)
      return;
    dirty_keys_.insert(key);
    if (value)
      report_values_[key] = *value;
    else
      report_values_.erase(found);
  }

  /// Marks all keys for writing, after the store has lost them.
  void mark_all_dirty() {
    for (const auto& [key, value] : report_values_)
      dirty_keys_.insert(key);
  }

  bool needs_write() const noexcept {
    return !dirty_keys_.empty();
  }

  kv::txn make_write_txn(lease_id lease) {
    txns::txn_builder out;
    while (needs_write() && out.has_room_for(1)) {
      const auto& key = *keys_in_flight_.insert(dirty_keys_.extract(dirty_keys_.begin())).position;
      const auto found = report_values_.find(key);
      out.add(found != report_values_.end() ? txns::put(key, found->second, lease)
                                            : txns::erase(key));
    }
    return std::move(out).build();
  }

  void on_write_completed(bool succeeded) {
    if (!succeeded)
      dirty_keys_.merge(keys_in_flight_);
    keys_in_flight_.clear();
  }

private:
  std::map<std::string, std::string> report_values_;
  std::set<std::string> dirty_keys_;
  std::set<std::string> keys_in_flight_;
};

} // namespace quorate::sharding
