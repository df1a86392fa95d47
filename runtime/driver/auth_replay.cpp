#include "runtime/driver/auth_replay.hpp"

#include "runtime/kv/commands.hpp"

#include <algorithm>
#include <variant>

namespace quorate::driver {

auth_replay::auth_replay(const std::vector<raft::entry>& entries) {
  for (const auto& entry : entries) {
    if (entry.kind != raft::entry_kind::command || !kv::is_auth_change(entry.payload))
      continue;
    const auto command = kv::read_command(entry.payload);
    if (!command)
      continue;
    const auto operation = std::get<auth::session_change>(command->content).content.op;
    if (operation == auth::operation::enable)
      last_auth_enable_index_ = entry.index;
    else if (operation != auth::operation::store_token && operation != auth::operation::disable)
      last_change_index_ = entry.index;
  }
}

bool auth_replay::has_unapplied_change(log_index applied, log_index last,
                                       bool auth_enabled) const noexcept {
  const auto needed = auth_enabled ? std::max(last_auth_enable_index_, last_change_index_)
                                   : last_auth_enable_index_;
  return applied < std::min(needed, last);
}

} // namespace quorate::driver
