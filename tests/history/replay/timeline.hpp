// Checks real-time order: a request that starts after another has completed must not be ordered
// before it.
#pragma once

#include "tests/history/replay/txn_history.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate::history {

class timeline {
public:
  /// Records a write of `key`; an empty value means a deletion. Call in revision order.
  void record_change(const std::string& key, std::uint64_t revision, const std::string& value);

  /// Records that the request produced `revision`.
  void record_write(const request& x, std::uint64_t revision);
  /// Records that the request observed the store at `revision`.
  void record_read(const request& x, std::uint64_t revision);
  /// Records a request that observed one key, at an unknown store revision.
  void record_key_read(const request& x);
  void record_watch(const watch& x);

  /// Throws a `refutation` if no valid order exists.
  void check() const;

private:
  enum class observation_kind : std::uint8_t { write, store_read, single_key_read, watch_event };
  struct observation {
    observation_kind type;
    std::uint64_t revision;
    std::int64_t call_time;
    std::int64_t return_time;
    std::uint32_t line_number;
    const request* source; ///< The request that made the observation; null for a watch.
  };
  struct key_version {
    std::uint64_t since_revision;
    std::string value;
  };

  static std::string label_of(const observation& x);
  void add_observation(observation_kind type, const request& x, std::uint64_t revision);
  std::uint64_t lowest_matching_revision(const observation& observed, std::uint64_t reached) const;
  [[noreturn]] static void throw_order_violation(const observation& observed, std::uint64_t at,
                                                 const observation& before, std::uint64_t reached);

  std::vector<observation> observations_;
  std::map<std::string, std::vector<key_version>> versions_by_key_;
};

} // namespace quorate::history
