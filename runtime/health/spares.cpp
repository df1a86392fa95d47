#include "quorate/health.hpp"

namespace quorate {

spare_counts count_spares(const nodes_page& page, const std::vector<node_row>& rows) {
  if (page.spares)
    return *page.spares;
  spare_counts out{0, page.waiting, page.parked, 0};
  for (const auto& [record, role] : rows) {
    if (record.versions.kind != node_kind::worker) {
      out.warm += role == node_role::learner ? 1U : 0U;
      continue;
    }
    ++out.workers;
    auto& counted_as = record.state == node_state::standby ? out.parked : out.waiting;
    if (role == node_role::outsider && counted_as != 0)
      --counted_as;
  }
  // `page.waiting` omits dead workers, so the subtraction above may hide a live spare.
  out.waiting = page.waiting_servers.value_or(out.waiting);
  return out;
}

} // namespace quorate
