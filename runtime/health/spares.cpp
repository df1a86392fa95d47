#include "quorate/health.hpp"

namespace quorate {

spare_counts count_spares(const nodes_page& page, const std::vector<node_row>& rows) {
  spare_counts out{0, page.waiting, page.parked, 0};
  for (const auto& [record, role] : rows) {
    if (record.versions.kind != node_kind::worker) {
      out.warm += role == node_role::learner ? 1U : 0U;
      continue;
    }
    ++out.workers;
    // The leader doesn't count a dead worker as waiting, so until it removes the row a few seconds
    // later, the spares may be undercounted.
    auto& counted_as = record.state == node_state::standby ? out.parked : out.waiting;
    if (role == node_role::outsider && counted_as != 0)
      --counted_as;
  }
  return out;
}

} // namespace quorate
