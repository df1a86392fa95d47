// Requests that need a store with history: ranges, transactions, leases and snapshot downloads.
#include "runtime/base/mutants.hpp"
#include "runtime/driver/driver.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/validation.hpp"
#include "runtime/membership/feature_levels.hpp"

#include <string>
#include <utility>
#include <variant>

namespace quorate::driver {

namespace {

/// A client that lists keys may request the next page at the same revision, or watch from it.
bool needs_history(const kv::store_request& content) {
  const auto* range = std::get_if<kv::range_request>(&content);
  return range != nullptr && (range->query.at_revision || !kv::is_one_key(range->query.keys));
}

kv::store_reply to_store_refusal(const error& reason) {
  return kv::refusal{reason, reason.at};
}

bool needs_archive(const kv::store_request& content, const kv::store& store) {
  const auto* range = std::get_if<kv::range_request>(&content);
  return range != nullptr && kv::past_range::is_needed(range->query, store);
}

} // namespace

void driver::request(request_token token, kv::store_request content, const principal& caller) {
  if (!is_active())
    return respond(token, kv::reply{make_error(errc::node_halted)});
  kv::command decoded;
  if (auto fits = kv::check_request(content, is_trusted(caller) ? nullptr : &decoded); !fits)
    return respond(token, to_store_refusal(fits.error()));
  if (replica_ == nullptr || departed())
    return respond(token, kv::reply{not_leader()});
  if (auto* procedure = std::get_if<kv::procedure_request>(&content))
    return call(token, std::move(*procedure), caller);
  if (auto* auth_change = std::get_if<auth::session_change>(&content))
    return change_rights(token, std::move(*auth_change), caller);
  if (std::holds_alternative<kv::poll_request>(content)
      || std::holds_alternative<kv::queue_list_request>(content))
    return request_of_queues(token, std::move(content), caller);
  auto* change = std::get_if<kv::change_request>(&content);
  if (!has_history() && (change == nullptr || !mutated(mutant::changes_below_their_level)))
    return respond(token, kv::reply{without_history()});
  if (change != nullptr) {
    const auto name = kv::write_id_of(change->command);
    return propose(token, name, std::move(change->command), caller, decoded);
  }
  const auto* image = std::get_if<kv::image_request>(&content);
  const bool reads_locally = image != nullptr
                             || kv::consistency_of(content) == kv::consistency::local;
  if (reads_locally && !can_authorize_locally(caller))
    return respond(token, kv::reply{not_leader()});
  if (image != nullptr) {
    const auto allowed = replica_->state.authorizer_for(caller).check_request(content);
    return allowed ? copy_image(token, *image) : respond(token, to_store_refusal(allowed.error()));
  }
  history_needed_ = history_needed_ || needs_history(content);
  const bool is_lease_request = std::holds_alternative<kv::keep_alive_request>(content)
                                || std::holds_alternative<kv::lease_request>(content);
  if (is_lease_request && !leads())
    return respond(token, kv::reply{not_leader()});
  if (auto* renewal = std::get_if<kv::keep_alive_request>(&content))
    return keep_alive(token, std::move(renewal->leases), caller);
  if (kv::consistency_of(content) == kv::consistency::local || mutated(mutant::range_without_round))
    return read_store({token, std::move(content), caller});
  // The read lease covers only immediate replies, because it is checked again when the reply is
  // sent.
  if (const auto until_ms = replica_->read_lease_expiry_ms();
      now_ms_ < until_ms && !needs_archive(content, replica_->state.store()))
    return send_reply({token, look_up(content, caller), until_ms});
  await_read(token, store_read{token, std::move(content), caller});
}

/// Serves a read for which the replica has applied enough of the log.
void driver::read_store(const store_read& read) {
  const auto& state = replica_->state;
  if (state.is_applying())
    return replica_->reads.postpone(read);
  if (needs_archive(read.request, state.store())
      && (is_trusted(read.caller) || state.authorizer_for(read.caller).check_request(read.request)))
    return read_past(read.token, std::get<kv::range_request>(read.request).query);
  send_reply({read.token, look_up(read.request, read.caller)});
}

kv::store_reply driver::reply_to(result<kv::range_result> found) const {
  if (!found)
    return to_store_refusal(found.error());
  return kv::range_reply{std::move(found).value(), replica_->state.store().current()};
}

bool driver::has_history() const noexcept {
  return replica_ != nullptr && replica_->state.store().has_history();
}

error driver::without_history() const {
  return below_level(machine::store_feature_level, "ranges, transactions, watches and leases");
}

/// Only the leader reports a low feature level; a lagging replica may not know that it has risen.
error driver::below_level(std::uint16_t needed, const char* feature) const {
  if (!leads())
    return not_leader();
  const auto& nodes = replica_->state.nodes();
  const auto outdated = membership::names_below_level(nodes, needed);
  return make_error(
    errc::feature_level_too_low,
    std::string{feature} + " need feature level " + std::to_string(needed)
      + ", and the cluster is at level " + std::to_string(nodes.feature_level()) + ": "
      + (outdated.empty() ? "the level rises as soon as the current membership change completes."
                          : "the level rises when these nodes run a newer build, without a lower "
                            "--feature-level: "
                              + outdated + '.'));
}

kv::store_reply driver::look_up(const kv::store_request& content, const principal& caller) const {
  if (!is_trusted(caller))
    if (const auto allowed = replica_->state.authorizer_for(caller).check_request(content);
        !allowed)
      return to_store_refusal(allowed.error());
  if (const auto* query = std::get_if<auth::question>(&content)) {
    auto found = replica_->state.auth_registry().evaluate(*query, log_time_ms());
    return found ? kv::store_reply{std::move(found).value()} : to_store_refusal(found.error());
  }
  const auto& store = replica_->state.store();
  if (const auto* range = std::get_if<kv::range_request>(&content))
    return reply_to(store.range(range->query));
  if (const auto* read = std::get_if<kv::txn_read_request>(&content)) {
    auto found = store.read(read->transaction);
    if (!found)
      return to_store_refusal(found.error());
    return kv::txn_read_reply{std::move(found).value(), store.current()};
  }
  if (const auto* leases = std::get_if<kv::lease_request>(&content))
    return look_up(*leases);
  kv::store_state out;
  out.current = store.current();
  out.first_readable = store.retained_from();
  out.keys = store.size();
  out.bytes = store.bytes();
  out.history_events = store.events().end() - store.events().first();
  out.history_bytes = store.history_bytes();
  out.history_bytes_max = history_limit_bytes();
  out.leases = store.leases().size();
  out.watches = watches_.size();
  return out;
}

void driver::serve(const store_read& content) {
  const auto* image = std::get_if<kv::image_request>(&content.request);
  if (image == nullptr)
    return read_store(content);
  const auto begun = replica_->download.begin(image->id, now_ms_);
  respond(content.token, begun ? part_of_image(*image) : to_store_refusal(begun.error()));
}

} // namespace quorate::driver
