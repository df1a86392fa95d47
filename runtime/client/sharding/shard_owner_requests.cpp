// The requests that a `shard_owner` sends to the store, and their responses.
#include "runtime/base/mutants.hpp"
#include "runtime/client/sharding/shard_owner.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sharding {

namespace {

/// The most claims and releases per transaction. Each needs up to six comparisons and steps.
constexpr std::size_t shards_per_batch_max = 100;
/// The delay before retrying to claim a shard that another process still owns.
constexpr std::uint64_t claim_retry_ms = 50;

const kv::record* first_record_of(const kv::txn_step_result& x) {
  const auto* range = std::get_if<kv::range_result>(&x);
  return range != nullptr && !range->records.empty() ? &range->records.front() : nullptr;
}

} // namespace

// -- requests -------------------------------------------------------------------------------------

std::optional<request> shard_owner::next_request(std::uint64_t now_ms) {
  process_timers(now_ms);
  const bool can_send = backoff_.may_send(now_ms) && in_flight_ == step::none;
  if (!can_send || !lease_ || refusal_.code != errc::none)
    return std::nullopt;
  if (!joined_ && is_draining_)
    return may_be_member_ ? std::optional{start_request(step::leave, writes().leave())}
                          : std::nullopt;
  if (!joined_ && name_state_ != name_state::registered) {
    const bool waits = name_state_ == name_state::taken && !is_successor_;
    return waits ? std::optional{start_request(step::wait, writes().wait_for_name())}
                 : std::nullopt;
  }
  if (!joined_)
    return start_request(
      step::join,
      writes().join(options_.layout(), {options_.weight, options_.address, options_.value}));
  if (is_draining_ && !drain_published_ && to_release_.empty())
    return publish_drain_at_ms_ == 0 || has_no_shards() ? std::optional{start_request(
             step::drain,
             txns::in_one_block(writes().drain(joined_, {0, options_.address, options_.value})))}
                                                        : std::nullopt;
  if (!is_draining_ && std::exchange(needs_verification_, false))
    return start_request(step::verify, writes().verify());
  // The quota precedes the release of failed shards, or the coordinator would send more of them.
  report_quota();
  const bool has_batch = !to_claim_.empty() || !to_release_.empty();
  if (!is_draining_ && reports_.needs_write() && !(has_batch && last_report_failed_))
    return start_request(step::report, reports_.next_write(lease_));
  if (has_batch)
    return start_request(step::batch, build_batch());
  if (is_draining_ && !delays_leave_ && has_no_shards())
    return start_request(step::leave, writes().leave());
  return std::nullopt;
}

request shard_owner::start_request(step kind, kv::txn content) {
  in_flight_ = kind;
  request_lease_ = lease_;
  return {kv::change{std::move(content)}, never};
}

std::uint64_t shard_owner::due_ms() const {
  auto out = std::min(callback_deadlines_.empty() ? never : callback_deadlines_.begin()->first,
                      cooldowns_.empty() ? never : cooldowns_.begin()->first);
  if (in_flight_ == step::none && backoff_.not_before_ms() != 0)
    out = std::min(out, backoff_.not_before_ms());
  if (publish_drain_at_ms_ != 0)
    out = std::min(out, publish_drain_at_ms_);
  return std::min(out, breaker_.due_ms());
}

member_writes shard_owner::writes() const {
  return {keys_, process_, lease_};
}

/// Batches releases and claims. Releases have priority, because other processes wait for them.
kv::txn shard_owner::build_batch() {
  const auto take = [](const std::set<std::uint32_t>& from, std::size_t at_most) {
    const auto count = std::min(from.size(), at_most);
    return std::vector<std::uint32_t>{from.begin(),
                                      std::next(from.begin(), static_cast<std::ptrdiff_t>(count))};
  };
  released_ = take(to_release_, shards_per_batch_max);
  claimed_ = take(to_claim_, shards_per_batch_max - released_.size());
  txns::txn_builder out;
  for (const auto number : released_) {
    auto& x = shards_.at(number);
    x.is_releasing = true;
    out.add(writes().release(number, x.token));
  }
  for (const auto number : claimed_)
    out.add(writes().claim(number));
  batch_publishes_drain_ = is_draining_ && !drain_published_;
  if (batch_publishes_drain_)
    out.add(writes().drain(joined_, {0, options_.address, options_.value}));
  return std::move(out).take();
}

// -- replies --------------------------------------------------------------------------------------

void shard_owner::on_reply(store_response reply, std::uint64_t now_ms) {
  const auto completed = std::exchange(in_flight_, step::none);
  const auto done = to_change_result(std::move(reply));
  if (done)
    backoff_.succeeded();
  else
    backoff_.failed(now_ms, done.error());
  const bool is_current = request_lease_ == lease_;
  if (completed == step::join && (done || is_transient(done.error().code)))
    may_be_member_ = true;
  if (completed == step::report)
    reports_.on_write_completed(done && is_current);
  last_report_failed_ = completed == step::report && !done;
  if (completed == step::verify && !done)
    needs_verification_ = true;
  if (completed == step::batch && is_current && !done)
    for (const auto number : claimed_)
      shards_.at(number).claim_in_doubt = true;
  if (completed == step::batch && is_current && done)
    on_batch_applied(*done, now_ms);
  if (!done || !is_current)
    return reconcile_all(now_ms);
  if (completed == step::wait)
    on_successor_published(*done);
  if (completed == step::verify)
    on_verified(*done);
  if (completed == step::join)
    on_joined(*done);
  if (completed == step::drain || (completed == step::batch && batch_publishes_drain_))
    drain_published_ = true;
  if (completed == step::leave) {
    joined_ = {};
    may_be_member_ = false;
  }
  if (completed == step::join)
    reconcile_all(now_ms);
}

/// The process's previous incarnation doesn't count: the only member may change the layout.
void shard_owner::on_successor_published(const kv::change_result& done) {
  is_successor_ = true;
  const auto& steps = done.results.blocks.at(0).steps;
  const auto* layout = first_record_of(steps.at(0));
  if (layout == nullptr || layout->value.view() == to_text(options_.layout()))
    return;
  for (const auto& member : std::get<kv::range_result>(steps.at(1)).records)
    if (member.key != keys_.member(process_))
      refuse_layout(layout->value.view());
}

void shard_owner::on_verified(const kv::change_result& done) {
  reports_.rewrite_all();
  const auto& block = done.results.blocks.at(0);
  const auto* member = block.succeeded ? first_record_of(block.steps.at(0)) : nullptr;
  has_diverged_ = member == nullptr || member->created != joined_;
  if (has_diverged_)
    return;
  std::map<std::string, revision> stored;
  for (const auto& held : std::get<kv::range_result>(block.steps.at(1)).records)
    if (held.lease == lease_)
      stored.emplace(held.key, held.created);
  for (const auto& [number, each] : shards_) {
    const auto found = stored.extract(keys_.held(number));
    const bool is_in_doubt = each.claim_in_doubt || each.is_releasing;
    if (!is_in_doubt && each.token != (found ? found.mapped() : revision{}))
      has_diverged_ = true;
  }
  has_diverged_ = has_diverged_ || !stored.empty();
}

void shard_owner::on_joined(const kv::change_result& done) {
  const auto& last = done.results.blocks.back();
  const auto* found = last.steps.empty() ? nullptr : first_record_of(last.steps.back());
  if (last.succeeded && found != nullptr) {
    joined_ = found->created;
    return;
  }
  may_be_member_ = false;
  refuse_layout(found != nullptr ? found->value.view() : "?");
}

void shard_owner::refuse_layout(std::string_view recorded) {
  const auto layout = read_layout(recorded);
  const auto difference =
    !layout || layout->count == options_.count
      ? "' use another shards_options::hash than this process. All processes need the same hash"
      : "' share " + std::to_string(layout->count) + " shards, but this process requests "
          + std::to_string(options_.count) + ". All processes need the same count";
  refusal_ = make_error(errc::invalid_argument, "The processes of '" + options_.name + difference
                                                  + "; to change it, stop all of them first.");
}

void shard_owner::on_batch_applied(const kv::change_result& done, std::uint64_t now_ms) {
  const auto& blocks = done.results.blocks;
  std::size_t index = 0;
  const auto next_block = [&]() -> const kv::block_result& {
    return blocks.at(std::get<kv::block_step>(blocks.front().steps.at(index++)).block);
  };
  for (const auto number : released_) {
    // Either outcome means that this process no longer owns the shard.
    static_cast<void>(next_block());
    auto& entry = shards_.at(number);
    entry.token = {};
    entry.claim_in_doubt = entry.is_releasing = false;
    entry.update_assignment(false, done.at_revision);
    last_release_revision_ = done.at_revision;
    reconcile(number, entry, now_ms);
  }
  for (const auto number : claimed_) {
    auto& x = shards_.at(number);
    on_claimed(x, next_block(), done.at_revision, now_ms);
    reconcile(number, x, now_ms);
  }
}

void shard_owner::on_claimed(shard& entry, const kv::block_result& done, revision applied_at,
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
    entry.token = held->created; // An earlier claim succeeded, but its reply was lost.
    return;
  }
  if (entry.assigned)
    backoff_.delay(now_ms, claim_retry_ms);
}

} // namespace quorate::sharding
