#include "runtime/driver/store/proposer.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

void proposer::on_elected() {
  inherited_memory_growth_ = 0;
  const auto limit = node_.memory_limit();
  const auto& log = node_.core().entries();
  for (auto index = log.last().index;
       index > node_.state().applied().index && inherited_memory_growth_ < limit; --index.value)
    if (const auto& entry = log.entry_at(index); entry.kind == raft::entry_kind::command)
      inherited_memory_growth_ += machine::memory_growth_max(entry.payload);
}

std::uint64_t proposer::doubled_memory_percent(bool with_pending_writes) const {
  if (!node_.settings().consensus.has_paged_disk || mutated(mutant::doubled_memory_unchecked))
    return 0;
  return machine::doubled_memory_percent(node_.state(), node_.settings().memory_limit_bytes,
                                         with_pending_writes ? pending_.memory_growth_max() : 0);
}

/// Returns the reserve to charge for `command`, or why the node has no resources for it.
result<machine::memory_reserve> proposer::check_resources(const shared_bytes& command) const {
  auto low_disk = node_.check_disk_space();
  if (low_disk.code != errc::none
      && (low_disk.code != errc::storage_full || !node_.can_use_disk_reserve()))
    return low_disk;
  if (node_.local_replica().is_apply_backlog_full())
    return make_error(errc::overloaded, "The leader has too many entries to apply.");
  if (node_.local_replica().snapshots.is_behind())
    return make_error(errc::overloaded, "The writes are faster than the leader's snapshot.");
  if (const auto limit = node_.memory_limit(); limit != 0) {
    // The limit is checked against the applied state, so the pending writes may overshoot it.
    const auto overshoot_max = node_.settings().consensus.uncommitted_bytes_max / 4;
    const auto pending_growth = pending_.memory_growth_max()
                                + (node_.leads() ? 0 : inherited_memory_growth_);
    const auto used = memory_.used_bytes();
    const auto occupied = used + memory_.reclaimable_bytes();
    if (std::min(occupied, limit) + pending_growth > limit + overshoot_max
        && !mutated(mutant::memory_limit_ignores_pending_writes))
      return make_error(errc::overloaded, "The pending writes may reach the memory limit.");
    if (used < limit && occupied >= limit && machine::may_add_user_data(node_.state(), command))
      return make_error(errc::overloaded, "The leader is reclaiming the memory of deleted data.");
  }
  constexpr std::size_t checks_per_step = 8;
  const base::work_budget step{node_.settings().keys_per_loop_iteration};
  return admission_.check(node_.state(), command, step.slice(checks_per_step),
                          memory_.excess_padding_bytes(), low_disk);
}

result<log_index> proposer::append(request_token token, const std::optional<kv::write_id>& id,
                                   shared_bytes command, const principal& caller,
                                   const kv::command* decoded) {
  const auto& state = node_.state();
  const auto reserve = check_resources(command);
  if (!reserve) {
    node_.count_refusal(reserve.error().code);
    return reserve.error();
  }
  const auto memory_growth_max = node_.memory_limit() != 0
                                   ? machine::memory_growth_max(command, decoded)
                                   : 0;
  const bool changes_auth = kv::is_auth_change(command);
  if (!is_trusted(caller) && state.auth_registry().revision() != 0)
    command = kv::prepend_principal(caller, command);
  const auto position = node_.propose(std::move(command));
  if (!position)
    return position.error();
  if (changes_auth)
    auth_.on_change_proposed(position->index);
  pending_.add(*position, id, token, memory_growth_max, *reserve);
  return position->index;
}

std::optional<pending_write> proposer::on_applied(log_index index) {
  const auto found = pending_.find(index);
  admission_.on_applied(
    node_.state(), found != pending_.end() ? found->second.reserve : machine::memory_reserve::none,
    node_.is_any_disk_low());
  if (found == pending_.end())
    return std::nullopt;
  const auto write = found->second;
  pending_.erase(found);
  return write;
}

void proposer::complete(request_token token, reply_body&& body) {
  for (const auto retry : pending_.take_retries(token))
    node_.respond(retry, reply_body{body});
  node_.respond(token, std::move(body));
}

void proposer::abort(request_token token, const kv::write_id& id, reply_body&& body) {
  pending_.unreserve_write_id(id);
  complete(token, std::move(body));
}

void proposer::on_snapshot_installed(log_index last) {
  for (auto it = pending_.begin(); it != pending_.end() && it->first <= last;
       it = pending_.erase(it))
    complete(it->second.token, kv::reply{make_error(errc::outcome_unknown)});
}

void proposer::fail_all(errc code) {
  for (const auto& [index, write] : pending_)
    complete(write.token, kv::reply{make_error(code)});
  pending_.clear();
}

} // namespace quorate::driver
