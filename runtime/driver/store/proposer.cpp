#include "runtime/driver/store/proposer.hpp"

#include "runtime/kv/commands.hpp"
#include "runtime/machine/memory.hpp"

#include <utility>

namespace quorate::driver {

result<log_index> proposer::append(request_token token, const std::optional<kv::write_id>& id,
                                   shared_bytes command, const principal& caller) {
  const auto& state = node_.state();
  auto refusal = node_.check_disk_space();
  if (refusal.code == errc::none)
    refusal = machine::check_memory_limit(state, command, node_.settings().memory_limit_bytes);
  if (refusal.code != errc::none) {
    node_.count_refusal(refusal.code);
    return refusal;
  }
  const bool changes_auth = kv::is_auth_change(command);
  if (!is_trusted(caller) && state.auth_registry().revision() != 0)
    command = kv::prepend_principal(caller, command);
  const auto position = node_.propose(std::move(command));
  if (!position)
    return position.error();
  if (changes_auth)
    auth_.on_change_proposed(position->index);
  pending_.add(*position, id, token);
  return position->index;
}

std::optional<pending_write> proposer::take(log_index index) {
  const auto found = pending_.find(index);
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
