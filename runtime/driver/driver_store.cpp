// Validates clients' requests, and routes them and the related events to the store services.
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/validation.hpp"

#include <string_view>
#include <utility>

namespace quorate::driver {

// -- requests -------------------------------------------------------------------------------------

void driver::request(request_token token, kv::request content, const principal& caller) {
  if (!is_active())
    return outbox_.respond(token, kv::reply{make_error(errc::node_halted)});
  kv::command decoded; // Filled in only for a write.
  if (auto valid = kv::check_request(content, &decoded); !valid)
    return outbox_.respond(token, kv::reply{valid.error()});
  if (!node_.can_serve() || has_announced_shutdown())
    return outbox_.respond(token, kv::reply{node_.not_leader()});
  if (auto* read = std::get_if<kv::read_request>(&content))
    return reads_.submit(token, std::move(*read), caller);
  auto* write = std::get_if<kv::write_request>(&content);
  if (write == nullptr)
    return disk_writes_.submit(token, std::nullopt, kv::make_open_session_entry(), caller, decoded);
  const auto id = kv::write_id_of(write->command);
  disk_writes_.submit(token, id, std::move(write->command), caller, decoded);
}

void driver::request(request_token token, kv::store_request content, const principal& caller) {
  if (!is_active())
    return outbox_.respond(token, kv::reply{make_error(errc::node_halted)});
  kv::command decoded;
  if (auto valid = kv::check_request(content, &decoded); !valid)
    return outbox_.respond(token, to_store_refusal(valid.error()));
  if (const auto* download = std::get_if<kv::image_request>(&content);
      download != nullptr && !download->node_address.empty() && hashes_.is_diverged())
    return outbox_.respond(token, to_store_refusal(hashes_.divergence()));
  if (!node_.can_serve() || has_announced_shutdown())
    return outbox_.respond(token, kv::reply{node_.not_leader()});
  if (auto* call = std::get_if<kv::procedure_request>(&content))
    return procedures_.submit(token, std::move(*call), caller);
  if (auto* auth_change = std::get_if<auth::session_change>(&content))
    return disk_writes_.submit_auth_change(token, std::move(*auth_change), caller);
  if (std::holds_alternative<kv::poll_request>(content)
      || std::holds_alternative<kv::queue_list_request>(content))
    return queues_.submit(token, std::move(content), caller);
  if (auto* change = std::get_if<kv::change_request>(&content)) {
    const auto id = kv::write_id_of(change->command);
    return disk_writes_.submit(token, id, std::move(change->command), caller, decoded);
  }
  if (auto* renewal = std::get_if<kv::keep_alive_request>(&content))
    return leases_.keep_alive(token, std::move(renewal->leases), caller);
  reads_.submit(token, std::move(content), caller);
}

void driver::watch(kv::watcher_id watcher, kv::watch_request call) {
  // A node that isn't online ignores leaders, so a new watch would silently miss events.
  const auto* new_watch = std::get_if<kv::watch_begin>(&call);
  if (new_watch != nullptr && (!node_.can_serve() || !is_online()))
    return watches_.refuse(watcher, new_watch->id,
                           is_active() ? node_.not_leader() : make_error(errc::node_halted));
  watches_.handle(watcher, std::move(call));
}

void driver::remove_watcher(kv::watcher_id id) {
  watches_.remove_watcher(id);
}

// -- pending requests -----------------------------------------------------------------------------

/// Passes reads whose read index is applied back to the services that started them.
void driver::serve_reads(const std::vector<pending_read>& reads) {
  if (node_.replica->is_diverged) {
    for (const auto& read : reads)
      fail_read(read, node_.not_leader());
    return;
  }
  std::vector<std::string_view> keys;
  for (const auto& read : reads)
    if (const auto* get = std::get_if<single_key_read>(&read))
      keys.push_back(get->key);
  if (keys.size() > 1)
    node_.replica->state.store().prefetch(keys, true);
  for (const auto& read : reads) {
    if (const auto* get = std::get_if<single_key_read>(&read))
      reads_.serve(*get);
    else if (const auto* query = std::get_if<store_read>(&read))
      reads_.serve(*query);
    else if (const auto* renewal = std::get_if<pending_keep_alive>(&read))
      leases_.renew(*renewal);
    else if (const auto* new_watch = std::get_if<kv::pending_watch>(&read))
      watches_.start(*new_watch);
    else
      confirm_join(std::get<membership_check>(read));
  }
}

/// A failed join confirmation needs no reply, because its node retries.
void driver::fail_read(const pending_read& read, error reason) {
  if (const auto* get = std::get_if<single_key_read>(&read))
    context_.refuse(get->token, std::move(reason));
  else if (const auto* query = std::get_if<store_read>(&read))
    context_.refuse(query->token, std::move(reason));
  else if (const auto* renewal = std::get_if<pending_keep_alive>(&read))
    context_.refuse(renewal->token, std::move(reason));
  else if (const auto* new_watch = std::get_if<kv::pending_watch>(&read))
    watches_.refuse(*new_watch, reason);
}

void driver::fail_confirmed_reads() {
  for (const auto& read : node_.replica->reads.take_confirmed())
    fail_read(read, node_.not_leader());
}

/// Fails pending writes and reads with the given codes. If `reads` is `none`, reads stay pending
/// until the Raft core fails them.
void driver::fail_pending_requests(errc writes, errc reads) {
  if (node_.replica == nullptr)
    return;
  proposer_.fail_all(writes);
  if (const auto transfer = std::exchange(node_.replica->leader_transfer, {}))
    outbox_.respond(transfer->token, ops::transfer_reply{node_.not_leader(), {}});
  if (reads == errc::none)
    return;
  archive_.fail_reads(reads);
  for (const auto token : node_.replica->snapshots.download().cancel_reads())
    context_.refuse(token, make_error(reads));
  scans_.fail_all(reads);
  for (const auto& read : node_.replica->reads.take_unconfirmed())
    fail_read(read, make_error(reads));
  for (const auto& read : node_.replica->reads.take_confirmed())
    fail_read(read, make_error(reads));
}

// -- events ---------------------------------------------------------------------------------------

/// Called after each applied entry, so that a watch gets no event after it lost its permission.
void driver::enforce_auth_change() {
  if (!auth_.take_applied_change())
    return;
  watches_.cancel_unauthorized();
  queues_.refuse_polls(); // Workers retry their polls, which are then authorized again.
  // Persist the commit index, so that after a restart without a leader the node enforces the change
  // instead of refusing all local reads.
  if (!mutated(mutant::restart_forgets_auth_change))
    node_.replica->core.persist_commit();
}

void driver::on_chunk_read(kv::chunk_read_result found) {
  archive_.on_chunk_read(std::move(found));
}

void driver::on(const std::string&, kv::archive_message& m) {
  if (!hashes_.is_diverged())
    archive_.receive(m);
}

void driver::on(const std::string&, procedure_list& m) {
  procedures_.receive(m);
}

void driver::on(const std::string&, faulty_call& m) {
  procedures_.receive(m);
}

void driver::on(const std::string&, hash_report& m) {
  hashes_.receive(m);
}

void driver::on(const std::string&, tls_required& m) {
  const auto& cluster = node_.marker.cluster;
  if (node_.settings.has_exposed_port && (!cluster || m.cluster == cluster))
    halt(exposed_port_error(node_.settings.has_plaintext_port));
}

} // namespace quorate::driver
