// The leader's state for procedure calls. It stays empty in a cluster without procedures.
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
  /// The procedure names that another replica last reported.
  struct peer_list {
    std::vector<std::string> names;
    std::uint64_t received_ms = 0;
  };

  procedures::unapplied_writes unapplied;
  procedures::backlog waiting;
  /// Proposed calls in log order. They are kept because they may have to run again.
  std::deque<std::pair<log_index, procedures::waiting_call>> proposed;
  std::size_t proposed_bytes = 0; ///< Total input size of `proposed`.
  std::map<node_id, peer_list> peer_lists;
};

} // namespace quorate::driver
