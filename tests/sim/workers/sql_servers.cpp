#include "tests/sim/workers/sql_servers.hpp"

namespace quorate::sim {

durable::sql::item_reply sql_servers::execute(const durable::sql::item_request& request,
                                              std::uint64_t now_ms) {
  const bool was_empty = primary_.tables.positions.empty();
  auto reply = primary_.tables.execute(request, now_ms);
  if (reply.is_applied || (was_empty && !reply.positions.empty()))
    ++primary_.log_position;
  reply.replication = {
    primary_id_, primary_.log_position, {{"standby", is_restored_ ? 0 : standby_.log_position}}};
  return reply;
}

void sql_servers::replicate() {
  if (!is_restored_)
    standby_ = primary_;
}

bool sql_servers::fail_over() {
  const bool loses_changes = !is_restored_ && primary_.log_position != standby_.log_position;
  primary_ = standby_;
  ++primary_id_;
  is_restored_ = false;
  return loses_changes;
}

void sql_servers::restore_dump() {
  primary_ = dump_;
  ++primary_id_;
  is_restored_ = true;
}

} // namespace quorate::sim
