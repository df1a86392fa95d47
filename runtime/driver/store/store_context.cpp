#include "runtime/driver/store/store_context.hpp"

namespace quorate::driver {

bool store_context::has_applied_admission() const {
  const auto& nodes = state().nodes();
  const auto* row = nodes.find(self().id);
  return row != nullptr && row->storage == self().storage
         && nodes.role_of(self().id) != node_role::outsider
         && nodes.version() > node_.floor.version;
}

void store_context::await_read_index(request_token token, pending_read&& read,
                                     const raft::read_witness& witness) {
  if (core().current_status().role != raft::role_kind::leader)
    return refuse(token, not_leader());
  if (const auto started = local_replica().start_read(std::move(read), witness); !started)
    refuse(token, started.error().code == errc::not_leader ? not_leader() : started.error());
}

void store_context::refuse(request_token token, error reason) {
  respond(token, kv::reply{std::move(reason)});
}

kv::store_reply to_store_refusal(const error& reason) {
  return kv::refusal{reason, reason.at};
}

kv::store_reply to_range_reply(result<kv::range_result> found, revision store_revision) {
  if (!found)
    return to_store_refusal(found.error());
  return kv::range_reply{std::move(found).value(), store_revision};
}

} // namespace quorate::driver
