#include "tests/sim/workers/sql_servers.hpp"

namespace quorate::sim {

sql_servers::sql_servers(std::uint32_t shard_count) {
  for (std::uint32_t shard = 0; shard < shard_count; ++shard)
    primary_.tables.positions[shard] = origin;
  standby_ = primary_;
}

durable::sql::item_reply sql_servers::execute(const durable::sql::item_request& request,
                                              std::uint64_t now_ms) {
  auto reply = primary_.tables.execute(request, now_ms);
  if (!reply.applied.empty())
    ++primary_.log_position;
  for (auto& [shard, server] : reply.replication)
    server = {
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
