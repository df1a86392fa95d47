// A follower's state at some moment after a linearizable read began. It tells the leader as much as
// that follower's reply to a heartbeat would (docs/internals/adr/0059).
#pragma once

#include "messages/inspect.hpp"

namespace quorate::raft {

struct read_witness {
  node_id id{}; ///< Zero if the read has no witness.
  storage_id storage{};
  boot_number boot{};
  term current_term{};

  friend bool operator==(const read_witness& a, const read_witness& b) {
    return a.id == b.id && a.storage == b.storage && a.boot == b.boot
           && a.current_term == b.current_term;
  }
};

template <class Inspector>
inspected<Inspector, read_witness> inspect(Inspector& f, read_witness& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("storage", x.storage),
                            f.field("boot", x.boot), f.field("term", x.current_term));
}

} // namespace quorate::raft
