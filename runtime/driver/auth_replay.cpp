#include "runtime/driver/auth_replay.hpp"

#include "runtime/kv/commands.hpp"

#include <algorithm>
#include <optional>
#include <variant>

namespace quorate::driver {

namespace {

std::optional<auth::operation> auth_operation_of(const raft::entry& entry) {
  if (entry.kind != raft::entry_kind::command || !kv::is_auth_change(entry.payload))
    return std::nullopt;
  const auto command = kv::read_command(entry.payload);
  if (!command)
    return std::nullopt;
  return std::get<auth::session_change>(command->content).content.op;
}

} // namespace

bool auth_replay::may_restrict_access(const raft::entry& entry) {
  const auto operation = auth_operation_of(entry);
  return operation && operation != auth::operation::store_token
         && operation != auth::operation::disable;
}

auth_replay::auth_replay(const std::vector<raft::entry>& paged,
                         const std::vector<raft::entry>& tail) {
  for (const auto* entries : {&paged, &tail})
    for (const auto& entry : *entries)
      if (may_restrict_access(entry))
        (auth_operation_of(entry) == auth::operation::enable ? last_auth_enable_index_
                                                             : last_change_index_) = entry.index;
}

bool auth_replay::has_unapplied_change(log_index applied, log_index last,
                                       bool auth_enabled) const noexcept {
  const auto needed = auth_enabled ? std::max(last_auth_enable_index_, last_change_index_)
                                   : last_auth_enable_index_;
  return applied < std::min(needed, last);
}

} // namespace quorate::driver
