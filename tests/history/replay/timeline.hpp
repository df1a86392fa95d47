// Real time: whatever began after another had been answered has no lower place in the order.
#pragma once

#include "tests/history/replay/account.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate::history {

class timeline {
public:
  /// At that revision the key was written, with that value; empty: erased. In their order.
  void record_change(const std::string& key, std::uint64_t revision, const std::string& value);

  /// It made that revision.
  void record_write(const request& x, std::uint64_t revision);
  /// It saw the store as of that revision.
  void record_read(const request& x, std::uint64_t revision);
  /// It saw one key, and says no more than that.
  void record_key_read(const request& x);
  void record_watch(const watch& x);

  /// Throws a `refutation` if there is no order.
  void check() const;

private:
  enum class kind : std::uint8_t { writes, reads, reads_key, watch_event };
  struct observation {
    kind type;
    std::uint64_t revision;
    std::int64_t call;
    std::int64_t ret;
    std::uint32_t line;
    const request* source; ///< Null: a watch.
  };
  struct state {
    std::uint64_t from;
    std::string value;
  };

  static std::string label_of(const observation& x);
  void add(kind type, const request& x, std::uint64_t revision);
  std::uint64_t lowest_matching_revision(const observation& observed, std::uint64_t reached) const;
  [[noreturn]] static void refute_order(const observation& observed, std::uint64_t at,
                                        const observation& before, std::uint64_t reached);

  std::vector<observation> observations_;
  std::map<std::string, std::vector<state>> keys_;
};

} // namespace quorate::history
