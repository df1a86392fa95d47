#include "runtime/driver/store/read_service.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/validation.hpp"
#include "runtime/machine/memory.hpp"

#include <utility>

namespace quorate::driver {

namespace {

/// Returns whether the request suggests that the client will need the store's history. A client
/// that lists keys may request the next page at the same revision, or watch from that revision.
bool needs_history(const kv::store_request& request) {
  const auto* range = std::get_if<kv::range_request>(&request);
  return range != nullptr && (range->query.at_revision || !kv::is_single_key(range->query.keys));
}

bool needs_archive(const kv::store_request& request, const kv::store& store) {
  const auto* range = std::get_if<kv::range_request>(&request);
  return range != nullptr && kv::past_range::needs_archive(range->query, store);
}

} // namespace

// -- single keys ----------------------------------------------------------------------------------

void read_service::submit(request_token token, kv::read_request&& request,
                          const principal& caller) {
  auto& local = node_.local_replica();
  if (request.level == kv::consistency::local) {
    if (!auth_.can_authorize_locally(caller))
      return node_.refuse(token, node_.not_leader());
    if (!local.is_readable())
      return local.reads.postpone(single_key_read{token, std::move(request.key), caller});
    return node_.respond(token, get(request.key, caller));
  }
  if (const auto expiry_ms = local.read_lease_expiry_ms(); node_.now_ms() < expiry_ms)
    return node_.respond(token, get(request.key, caller), expiry_ms);
  node_.await_read_index(token, single_key_read{token, std::move(request.key), caller},
                         request.witness);
}

void read_service::serve(const single_key_read& read) {
  node_.respond(read.token, get(read.key, read.caller));
}

kv::reply read_service::get(const std::string& key, const principal& caller) const {
  const auto& state = node_.state();
  if (!is_trusted(caller))
    if (const auto allowed = state.authorizer_for(caller).check_key_access(auth::mode::read, key);
        !allowed)
      return allowed.error();
  return state.store().get(key);
}

// -- ranges, transactions and queries -------------------------------------------------------------

void read_service::submit(request_token token, kv::store_request&& request,
                          const principal& caller) {
  const auto* download = std::get_if<kv::image_request>(&request);
  const bool is_local = download != nullptr
                        || kv::consistency_of(request) == kv::consistency::local;
  if (is_local && !auth_.can_authorize_locally(caller))
    return node_.refuse(token, node_.not_leader());
  if (download != nullptr) {
    if (const auto allowed = node_.state().authorizer_for(caller).check_request(request); !allowed)
      return node_.respond(token, to_store_refusal(allowed.error()));
    return download_snapshot(token, *download);
  }
  if (needs_history(request))
    watches_.record_history_demand();
  if (std::holds_alternative<kv::lease_request>(request) && !node_.leads())
    return node_.refuse(token, node_.not_leader());
  if (is_local || mutated(mutant::range_without_round))
    return serve(store_read{token, std::move(request), caller});
  // The read lease covers only immediate replies, because it is checked again on delivery.
  const auto expiry_ms = node_.local_replica().read_lease_expiry_ms();
  if (node_.now_ms() < expiry_ms && !needs_archive(request, node_.store()))
    if (auto reply = try_evaluate(request, caller))
      return node_.respond(token, std::move(*reply), expiry_ms);
  const auto* carried = kv::witness_in(request);
  const auto witness = carried != nullptr ? *carried : raft::read_witness{};
  node_.await_read_index(token, store_read{token, std::move(request), caller}, witness);
}

void read_service::serve(const store_read& read) {
  if (const auto* download = std::get_if<kv::image_request>(&read.request)) {
    const auto started = node_.local_replica().snapshots.download().begin(download->id,
                                                                          node_.now_ms());
    return started ? read_snapshot_part(read.token, *download)
                   : node_.respond(read.token, to_store_refusal(started.error()));
  }
  if (!node_.local_replica().is_readable())
    return node_.local_replica().reads.postpone(read);
  if (const auto allowed = authorize(read.request, read.caller); !allowed)
    return node_.respond(read.token, to_store_refusal(allowed.error()));
  if (needs_archive(read.request, node_.store()))
    return archive_.read_range(read.token, std::get<kv::range_request>(read.request).query);
  if (scan_service::is_scan(read.request))
    return scans_.start(read.token, read.request);
  node_.respond(read.token, evaluate_query(read.request));
}

result<void> read_service::authorize(const kv::store_request& request,
                                     const principal& caller) const {
  if (is_trusted(caller))
    return {};
  return node_.state().authorizer_for(caller).check_request(request);
}

/// Returns the reply from the state in memory, or nullopt if the read needs several steps.
std::optional<kv::store_reply> read_service::try_evaluate(const kv::store_request& request,
                                                          const principal& caller) {
  if (const auto allowed = authorize(request, caller); !allowed)
    return to_store_refusal(allowed.error());
  if (scan_service::is_scan(request))
    return scans_.try_on_arrival(request);
  return evaluate_query(request);
}

kv::store_reply read_service::evaluate_query(const kv::store_request& request) {
  if (const auto* query = std::get_if<auth::question>(&request)) {
    auto found = node_.state().auth_registry().evaluate(*query, node_.log_time_ms());
    return found ? kv::store_reply{std::move(found).value()} : to_store_refusal(found.error());
  }
  const auto* query = std::get_if<kv::lease_request>(&request);
  if (query == nullptr)
    return store_status();
  if (!scans_.try_charge(leases_.listed_count(*query)))
    return to_store_refusal(make_error(errc::overloaded, "Too many large reads are running."));
  return leases_.describe(*query);
}

kv::store_state read_service::store_status() const {
  const auto& store = node_.store();
  kv::store_state out;
  out.current_revision = store.current_revision();
  out.first_readable_revision = store.oldest_retained_revision();
  out.key_count = store.size();
  out.key_value_bytes = store.key_value_bytes();
  out.history_event_count = store.events().end_event_number() - store.events().first_event_number();
  out.history_bytes = store.history_bytes();
  out.history_bytes_max = housekeeper_.history_limit_bytes();
  out.lease_count = store.leases().size();
  out.watch_count = watches_.size();
  if (const auto limit = node_.memory_limit(); limit != 0)
    out.memory_percent = static_cast<std::uint32_t>(machine::memory_bytes(node_.state()) * 100
                                                    / limit);
  return out;
}

// -- snapshot downloads ---------------------------------------------------------------------------

/// A new download starts with a read-index round, so the snapshot includes every acknowledged write
/// on any replica.
void read_service::download_snapshot(request_token token, const kv::image_request& request) {
  if (request.offset != 0
      || node_.local_replica().snapshots.download().is_current_download(request.id))
    return read_snapshot_part(token, request);
  if (!node_.local_replica().start_read(store_read{token, request}))
    node_.refuse(token, node_.not_leader());
}

void read_service::read_snapshot_part(request_token token, const kv::image_request& request) {
  auto& download = node_.local_replica().snapshots.download();
  if (auto part = download.read_part(token, request, node_.now_ms()))
    send_snapshot_part(token, std::move(*part));
}

void read_service::send_download_parts() {
  auto& snapshots = node_.local_replica().snapshots;
  std::uint64_t damaged_file = 0;
  for (auto& [token, part] : snapshots.download().take_read_parts(damaged_file))
    send_snapshot_part(token, std::move(part));
  if (damaged_file != 0)
    snapshots.on_file_damaged(damaged_file);
}

void read_service::send_snapshot_part(request_token token, result<kv::image_part> part) {
  if (!part)
    return node_.respond(token, to_store_refusal(part.error()));
  part->node_address = node_.settings().address;
  node_.respond(token, kv::store_reply{std::move(*part)});
}

} // namespace quorate::driver
