// The requests that a `shard_owner` sends to the store, and their responses.
#include "runtime/base/mutants.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/shard_owner.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sharding {

namespace {

/// Maximum number of claims and releases per transaction. Each needs up to six comparisons and
/// steps.
constexpr std::size_t shards_per_batch_max = 100;
/// The delay before retrying to claim a shard that another process still owns.
constexpr std::uint64_t claim_retry_ms = 50;

} // namespace

// -- requests -------------------------------------------------------------------------------------

std::optional<request> shard_owner::next_request(std::uint64_t now_ms) {
  process_timers(now_ms);
  check_invariants();
  const bool can_send = backoff_.may_send(now_ms) && request_in_flight_ == request_kind::none;
  if (!can_send || !lease_ || layout_mismatch_error_.code != errc::none)
    return std::nullopt;
  if (!join_revision_ && is_draining_)
    return may_be_member_
             ? std::optional{start_request(request_kind::leave, txn_factory().make_leave_txn())}
             : std::nullopt;
  if (!join_revision_ && name_state_ != name_registration_state::registered) {
    const bool waits = name_state_ == name_registration_state::taken && !is_waiting_as_successor_;
    return waits ? std::optional{start_request(request_kind::register_successor,
                                               txn_factory().make_register_successor_txn())}
                 : std::nullopt;
  }
  if (!join_revision_)
    return start_request(
      request_kind::join,
      txn_factory().make_join_txn(options_.layout(),
                                  {options_.weight, options_.address, options_.user_data},
                                  options_.is_qualified));
  if (is_draining_ && !drain_published_ && shards_to_release_.empty())
    return publish_drain_at_ms_ == 0 || has_no_shards() ? std::optional{start_request(
             request_kind::publish_drain,
             txns::single_block_txn(txn_factory().make_drain_block(
               join_revision_, {0, options_.address, options_.user_data})))}
                                                        : std::nullopt;
  if (!is_draining_ && std::exchange(needs_ownership_check_, false))
    return start_request(request_kind::verify_ownership, txn_factory().make_verify_ownership_txn());
  // Publish the shard quota before releasing failed shards. Otherwise the coordinator would assign
  // new shards to this failing process.
  report_shard_quota();
  const bool has_batch = !shards_to_claim_.empty() || !shards_to_release_.empty();
  if (!is_draining_ && fault_reports_.needs_write() && !(has_batch && last_report_failed_))
    return start_request(request_kind::report_faults, fault_reports_.make_write_txn(lease_));
  if (has_batch)
    return start_request(request_kind::claim_and_release, build_claim_release_txn());
  if (is_draining_ && !is_leave_postponed_ && has_no_shards())
    return start_request(request_kind::leave, txn_factory().make_leave_txn());
  return std::nullopt;
}

request shard_owner::start_request(request_kind kind, kv::txn content) {
  request_in_flight_ = kind;
  request_lease_ = lease_;
  return {kv::change{std::move(content)}, never};
}

std::uint64_t shard_owner::due_ms() const {
  auto out = std::min(callback_deadlines_.empty() ? never : callback_deadlines_.begin()->first,
                      shard_cooldown_timers_.empty() ? never
                                                     : shard_cooldown_timers_.begin()->first);
  if (request_in_flight_ == request_kind::none && backoff_.not_before_ms() != 0)
    out = std::min(out, backoff_.not_before_ms());
  if (publish_drain_at_ms_ != 0)
    out = std::min(out, publish_drain_at_ms_);
  return std::min(out, circuit_breaker_.due_ms());
}

member_txn_factory shard_owner::txn_factory() const {
  return {keys_, process_name_, lease_, reports_entities_};
}

/// Batches releases and claims. Releases have priority, because other processes wait for them.
kv::txn shard_owner::build_claim_release_txn() {
  const auto take = [](const std::set<std::uint32_t>& from, std::size_t limit) {
    const auto count = std::min(from.size(), limit);
    return std::vector<std::uint32_t>{from.begin(),
                                      std::next(from.begin(), static_cast<std::ptrdiff_t>(count))};
  };
  releases_in_flight_ = take(shards_to_release_, shards_per_batch_max);
  claims_in_flight_ = take(shards_to_claim_, shards_per_batch_max - releases_in_flight_.size());
  txns::txn_builder out;
  for (const auto number : releases_in_flight_) {
    auto& x = shards_.at(number);
    x.is_releasing = true;
    out.add(txn_factory().make_release_block(number, x.token));
  }
  for (const auto number : claims_in_flight_)
    out.add(txn_factory().make_claim_block(number));
  batch_publishes_drain_ = is_draining_ && !drain_published_;
  if (batch_publishes_drain_)
    out.add(
      txn_factory().make_drain_block(join_revision_, {0, options_.address, options_.user_data}));
  return std::move(out).build();
}

// -- replies --------------------------------------------------------------------------------------

void shard_owner::on_reply(store_response reply, std::uint64_t now_ms) {
  const auto completed = std::exchange(request_in_flight_, request_kind::none);
  const auto done = to_change_result(std::move(reply));
  if (done)
    backoff_.record_success();
  else
    backoff_.record_failure(now_ms, done.error());
  const bool is_current = request_lease_ == lease_;
  if (completed == request_kind::join && (done || is_transient(done.error().code)))
    may_be_member_ = true;
  if (completed == request_kind::report_faults)
    fault_reports_.on_write_completed(done && is_current);
  last_report_failed_ = completed == request_kind::report_faults && !done;
  if (completed == request_kind::verify_ownership && !done)
    needs_ownership_check_ = true;
  if (completed == request_kind::claim_and_release && is_current && !done)
    for (const auto number : claims_in_flight_)
      shards_.at(number).claim_in_doubt = true;
  if (completed == request_kind::claim_and_release && is_current && done)
    on_batch_applied(*done, now_ms);
  if (!done || !is_current)
    return reconcile_all_shards(now_ms);
  if (completed == request_kind::register_successor)
    on_successor_published(*done);
  if (completed == request_kind::verify_ownership)
    on_ownership_verified(*done);
  if (completed == request_kind::join)
    on_joined(*done);
  if (completed == request_kind::publish_drain
      || (completed == request_kind::claim_and_release && batch_publishes_drain_))
    drain_published_ = true;
  if (completed == request_kind::leave) {
    join_revision_ = {};
    may_be_member_ = false;
  }
  if (completed == request_kind::join || completed == request_kind::register_successor) {
    layout_compared_at_ = done->at_revision;
    rejoin_if_layout_replaced();
  }
  if (completed == request_kind::join)
    reconcile_all_shards(now_ms);
}

/// Checks the stored layout after registering as a successor. A different layout is an error only
/// if the set has a member other than this process's previous incarnation. A host ignores callers.
void shard_owner::on_successor_published(const kv::change_result& done) {
  is_waiting_as_successor_ = true;
  const auto& steps = done.results.blocks.at(0).steps;
  const auto* layout = first_record_of(steps.at(0));
  if (layout == nullptr)
    return;
  if (const auto stored = parse_layout(layout->value.view());
      stored && stored->count == options_.shard_count && stored->hash == options_.hash
      && (stored->restricted == restriction::none || options_.is_qualified))
    return;
  for (const auto& member : std::get<kv::range_result>(steps.at(1)).records) {
    const auto value = parse_member_value(member.value.view());
    const bool yields = options_.weight > 0 && value && value->weight == 0;
    if (member.key != keys_.member_key(process_name_) && !yields)
      on_other_layout(layout->value.view());
  }
}

void shard_owner::on_ownership_verified(const kv::change_result& done) {
  fault_reports_.mark_all_dirty();
  const auto& block = done.results.blocks.at(0);
  const auto* member = block.succeeded ? first_record_of(block.steps.at(0)) : nullptr;
  has_diverged_from_store_ = member == nullptr || member->create_revision != join_revision_;
  if (has_diverged_from_store_)
    return;
  std::map<std::string, revision> stored;
  for (const auto& held : std::get<kv::range_result>(block.steps.at(1)).records)
    if (held.lease == lease_)
      stored.emplace(held.key, held.create_revision);
  for (const auto& [number, each] : shards_) {
    const auto found = stored.extract(keys_.ownership_key(number));
    const bool is_in_doubt = each.claim_in_doubt || each.is_releasing;
    if (!is_in_doubt && each.token != (found ? found.mapped() : revision{}))
      has_diverged_from_store_ = true;
  }
  has_diverged_from_store_ = has_diverged_from_store_ || !stored.empty();
}

void shard_owner::on_joined(const kv::change_result& done) {
  const auto& last = done.results.blocks.back();
  const auto* found = last.steps.empty() ? nullptr : first_record_of(last.steps.back());
  if (last.succeeded && found != nullptr) {
    join_revision_ = found->create_revision;
    return;
  }
  may_be_member_ = false;
  on_other_layout(found != nullptr ? found->value.view() : "?");
}

void shard_owner::on_layout_changed(const kv::record& stored) {
  layout_written_at_ = stored.mod_revision;
  rejoin_if_layout_replaced();
  if (!join_revision_ && request_in_flight_ != request_kind::join)
    adopt_shard_count(stored.value.view());
}

/// Runs after both the watch event and the reply to a join, which can arrive in either order.
void shard_owner::rejoin_if_layout_replaced() {
  if (!layout_compared_at_ || layout_written_at_ <= layout_compared_at_)
    return;
  join_revision_ = layout_compared_at_ = {};
  layout_mismatch_error_ = {};
}

bool shard_owner::adopt_shard_count(std::string_view recorded) {
  const auto count = count_to_follow(options_, recorded);
  options_.shard_count = count.value_or(options_.shard_count);
  return count.has_value();
}

/// Adopts the recorded shard count for the next attempt to join, or else refuses the join.
void shard_owner::on_other_layout(std::string_view recorded) {
  if (adopt_shard_count(recorded))
    return;
  const auto layout = parse_layout(recorded);
  if (layout && layout->restricted != restriction::none && !options_.is_qualified) {
    layout_mismatch_error_ = make_error(
      errc::invalid_argument, "A database is attached to '" + options_.name
                                + "', so each host needs durable_options::database. Start the "
                                  "process with the database, or run 'quorate entity detach'.");
    return;
  }
  const auto difference = !layout || layout->count == options_.shard_count
                            ? std::string{"' use another hash than this process, which has "}
                                + (options_.hash == shard_hash::mixed ? "mixed" : "fnv1a")
                                + ". All processes need the same shards_options::hash"
                            : "' share " + std::to_string(layout->count)
                                + " shards, but this process requests "
                                + std::to_string(options_.shard_count)
                                + ". All processes need the same count";
  layout_mismatch_error_ = make_error(errc::invalid_argument,
                                      "The processes of '" + options_.name + difference
                                        + "; to change it, stop all of them first.");
}

void shard_owner::on_batch_applied(const kv::change_result& done, std::uint64_t now_ms) {
  const auto& blocks = done.results.blocks;
  std::size_t index = 0;
  const auto next_block = [&]() -> const kv::block_result& {
    return blocks.at(std::get<kv::block_step>(blocks.front().steps.at(index++)).block_index);
  };
  for (const auto number : releases_in_flight_) {
    // Skip the release's result: whether or not its condition held, this process no longer owns the
    // shard.
    static_cast<void>(next_block());
    auto& entry = shards_.at(number);
    entry.token = {};
    entry.claim_in_doubt = entry.is_releasing = false;
    entry.update_assignment(false, done.at_revision);
    last_release_revision_ = done.at_revision;
    reconcile_shard(number, entry, now_ms);
  }
  for (const auto number : claims_in_flight_) {
    auto& x = shards_.at(number);
    on_claim_result(x, next_block(), done.at_revision, now_ms);
    reconcile_shard(number, x, now_ms);
  }
}

void shard_owner::on_claim_result(shard& entry, const kv::block_result& done, revision applied_at,
                                  std::uint64_t now_ms) {
  entry.claim_in_doubt = false;
  entry.update_assignment(done.succeeded || first_record_of(done.steps.at(1)) != nullptr,
                          applied_at);
  if (done.succeeded) {
    entry.token = applied_at;
    return;
  }
  const auto* held = first_record_of(done.steps.at(0));
  if (held != nullptr && (held->lease == lease_ || mutated(mutant::held_shard_adopted))) {
    entry.token = held->create_revision; // An earlier claim succeeded, but its reply was lost.
    return;
  }
  if (entry.is_assigned)
    backoff_.delay_next_request(now_ms, claim_retry_ms);
}

} // namespace quorate::sharding
