// What a leader has for the calls of procedures. All of it is empty where nobody calls one.
//
// Thread safety: none; owned by the driver.
#pragma once

#include "quorate/types.hpp"
#include "runtime/procedures/backlog.hpp"
#include "runtime/procedures/unapplied_writes.hpp"

#include <cstdint>
#include <deque>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace quorate::driver {

struct procedure_calls {
  /// What another replica has said last.
  struct peer_list {
    std::vector<std::string> names;
    std::uint64_t received_ms = 0;
  };

  procedures::unapplied_writes unapplied;
  procedures::backlog waiting;
  /// Those in the log, by the index of their entries: they may have to run again.
  std::deque<std::pair<log_index, procedures::waiting_call>> proposed;
  std::size_t proposed_bytes = 0; ///< Of their inputs.
  std::map<node_id, peer_list> peer_lists;
};

} // namespace quorate::driver
