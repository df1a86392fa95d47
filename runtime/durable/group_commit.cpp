#include "runtime/durable/group_commit.hpp"

#include "runtime/base/debug_check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/durable/sql/journal_writer.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/lease_ids.hpp"
#include "runtime/kv/reply_leases.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/queues/transitions.hpp"

#include <iterator>
#include <map>
#include <ranges>
#include <string_view>

namespace quorate::durable {

namespace {

// The store allows 128 steps along a path of nested blocks, and 1,024 in total. The root block has
// a condition for each shard, for the marker, and for the control record. The writes go
// into nested blocks.
constexpr std::size_t batch_shards_max = 94;
constexpr std::size_t block_steps_max = 28;
constexpr std::size_t batch_steps_max = 790;
constexpr std::size_t steps_per_job = 6; // Including the record of a job's question.
static_assert(limits::durable_outputs_max * steps_per_job + 16 <= batch_steps_max);
// A job that requires a free name has one more step. A change set with many such jobs is alone in
// its batch, and uses the steps that are reserved for the conditions of other shards.
static_assert(limits::durable_outputs_max * (steps_per_job + 1) + 16 <= 960);
// Each unused output may also let a handler call delete one dead letter.
static_assert(limits::durable_row_writes_per_output + 1 <= steps_per_job);

/// A batch is closed at this size, so that it doesn't delay other clients for long.
constexpr std::size_t batch_bytes_target = std::size_t{1} << 20;
constexpr std::size_t batch_change_sets_max = 4'096;
/// All keys of a lease are deleted in one step of the store.
constexpr std::size_t replies_per_lease = 5'000;

// Both values have the same size, so that a full store accepts either.
constexpr const char* marker_committed = "c";
constexpr const char* marker_aborted = "a";

const std::string& key_of_job(const kv::txn_block& job) {
  return std::get<kv::put_step>(job.then.front()).key;
}

std::size_t job_steps_of(const change_set& changes) {
  std::size_t out = 0;
  for (const auto* jobs : {&changes.jobs, &changes.withdrawals})
    for (const auto& job : *jobs)
      out += 1 + job.conditions.size() + job.then.size() + job.otherwise.size();
  return out;
}

/// Merges change sets, which must outlive this object. The last write of a key wins. A job without
/// a value is merged with an earlier job of its name.
class merged_changes {
public:
  bool has_capacity_for(const change_set& changes) const {
    // A transaction must not write a key that it also deletes.
    for (const auto* range : erased_ranges_)
      for (const auto& write : changes.writes)
        if (kv::in_range(*range, write.key))
          return false;
    // A condition doesn't see the writes of its own transaction.
    for (const auto& block : changes.withdrawals)
      if (const auto& key = block.conditions.front().keys.from;
          asked_keys_.count(key) + writes_.count(key) != 0)
        return false;
    for (const auto& job : changes.jobs)
      if (!job.otherwise.empty() && jobs_.count(key_of_job(job)) != 0)
        return false;
    return bytes_ < batch_bytes_target
           && erased_rows_ + changes.erased_rows <= batch_erased_rows_max
           && writes_.size() + erased_ranges_.size() + changes.writes.size()
                  + changes.erased_ranges.size() + job_steps_ + job_steps_of(changes)
                < batch_steps_max;
  }

  void add(const change_set& changes) {
    bytes_ += changes.bytes();
    erased_rows_ += changes.erased_rows;
    for (const auto& range : changes.erased_ranges) {
      const auto [first, end] = kv::find_range(writes_, range);
      writes_.erase(first, end);
      erased_ranges_.push_back(&range);
    }
    for (const auto& write : changes.writes) {
      if (write.record != nullptr)
        bytes_ = bytes_ + write.record->encoded_bytes - write.record->memory_bytes;
      if (const auto* replaced = std::exchange(writes_[write.key], &write))
        bytes_ -= replaced->stored_bytes();
      expiring_keys_ += write.expires ? 1 : 0;
    }
    for (const auto& job : changes.jobs) {
      jobs_.emplace(key_of_job(job), &job);
      asked_keys_.insert(std::get<kv::put_step>(job.then.back()).key);
    }
    for (const auto& block : changes.withdrawals)
      withdrawals_.push_back(&block);
    job_steps_ += job_steps_of(changes);
  }

  std::size_t expiring_keys() const noexcept {
    return expiring_keys_;
  }

  std::vector<kv::txn_step> to_steps(lease_id lease) const {
    std::vector<kv::txn_step> out;
    out.reserve(writes_.size() + erased_ranges_.size());
    for (const auto& [key, write] : writes_) {
      auto value = write->stored_value();
      out.push_back(value.empty() ? txns::erase(key)
                                  : txns::put(write->key, std::move(value),
                                              write->expires ? lease : lease_id{}));
    }
    for (const auto* range : erased_ranges_)
      out.emplace_back(kv::erase_step{*range});
    return out;
  }

  /// Adds the `steps` and the jobs to `root`.
  kv::txn to_txn(kv::txn_block root, std::vector<kv::txn_step> steps) const {
    auto out = txns::single_block_txn(std::move(root));
    auto& blocks = out.blocks;
    auto open_block = [&, current = std::size_t{0}]() mutable {
      if (blocks[current].then.size() >= block_steps_max)
        current = txns::nest_block(out, 0, {});
      return current;
    };
    for (auto& step : steps) {
      const auto block = open_block();
      blocks[block].then.push_back(std::move(step));
    }
    for (const auto& [key, job] : jobs_)
      txns::nest_block(out, open_block(), *job);
    for (const auto* block : withdrawals_)
      txns::nest_block(out, open_block(), *block);
    return out;
  }

private:
  std::map<std::string_view, const key_write*> writes_;
  std::map<std::string_view, const kv::txn_block*> jobs_;
  std::set<std::string_view> asked_keys_; ///< The last key that each job writes.
  std::vector<const kv::key_range*> erased_ranges_;
  std::vector<const kv::txn_block*> withdrawals_;
  std::size_t erased_rows_ = 0;
  std::size_t job_steps_ = 0;
  std::size_t bytes_ = 0;
  std::size_t expiring_keys_ = 0;
};

kv::comparison is_unmodified_since(const std::string& key, revision seen) {
  return {
    kv::single_key(key), kv::compare_target::modified, kv::relation::less, seen.value + 1, {}};
}

/// Returns the record that a step has read, or an empty record.
kv::record record_read_by(const kv::txn_step_result& step) {
  const auto* record = sharding::first_record_of(step);
  return record != nullptr ? *record : kv::record{};
}

} // namespace

shared_bytes key_write::stored_value() const {
  return record != nullptr ? write_entity_record(record->reminders->to_list(), record->rows)
                           : value;
}

void change_set::add_record(std::string key, shared_reminders reminders, row_status rows,
                            std::size_t change_count) {
  const auto encoded_bytes = reminders->record_bytes(rows);
  auto memory_bytes = reminders->unshared_bytes(change_count);
  for (const auto& range : rows.dropped)
    memory_bytes += range.from.size() + range.to.size();
  writes.push_back({std::move(key),
                    {},
                    false,
                    std::make_shared<const staged_record>(std::move(reminders), std::move(rows),
                                                          encoded_bytes, memory_bytes)});
}

std::size_t change_set::bytes() const noexcept {
  std::size_t out = sizeof(change_set);
  for (const auto& range : erased_ranges)
    out += range.from.size() + range.to.size();
  for (const auto& write : writes)
    out += sizeof(key_write) + write.key.size()
           + (write.record != nullptr ? write.record->memory_bytes : write.value.size());
  for (const auto& job : jobs)
    for (const auto& step : job.then)
      if (const auto* put = std::get_if<kv::put_step>(&step))
        out += (&step == &job.then.front() ? steps_per_job : 1) * put->key.size()
               + put->value.size();
  return out;
}

group_commit::group_commit(const std::string& set, std::uint64_t retention_ms,
                           sql::journal_writer* journal, base::random rng)
  : keys_(set),
    shard_keys_(set),
    retention_ms_(retention_ms),
    journal_(journal),
    rng_(rng),
    writer_id_(rng_.next()),
    batch_size_max_(batch_change_sets_max) {
  // nop
}

void group_commit::stage(change_set changes) {
  release(changes.activation);
  staged_bytes_ += changes.bytes();
  staged_.push_back(std::move(changes));
}

void group_commit::hold(change_set changes, std::uint64_t now_ms) {
  const auto id = changes.activation;
  const auto bytes = changes.bytes();
  auto& burst = held_.try_emplace(id, held_burst{now_ms + hold_ms_max}).first->second;
  held_due_ms_ = std::min(held_due_ms_, burst.due_ms);
  staged_bytes_ += bytes;
  burst.bytes += bytes;
  burst.changes.push_back(std::move(changes));
  if (burst.bytes >= limits::durable_reminder_bytes_max)
    release(id);
}

void group_commit::release(activation_id id) {
  if (const auto burst = held_.extract(id))
    std::ranges::move(burst.mapped().changes, std::back_inserter(staged_));
}

void group_commit::release_due(std::uint64_t now_ms) {
  if (now_ms < held_due_ms_)
    return;
  held_due_ms_ = never;
  for (auto next = held_.begin(); next != held_.end();)
    if (const auto current = next++; current->second.due_ms <= now_ms)
      release(current->first);
    else
      held_due_ms_ = std::min(held_due_ms_, current->second.due_ms);
}

void group_commit::discard(const ownership& shard) {
  if (batch_shards_.count(shard) != 0)
    discarded_shards_.insert(shard);
  discard_if([&shard](const change_set& x) { return x.shard == shard; });
}

void group_commit::accept_control(revision modified, const std::set<activation_id>& discarded) {
  QUORATE_DEBUG_CHECK(is_idle(), "batch", batch_size_);
  control_revision_ = modified;
  discard_if([&discarded](const change_set& x) { return discarded.count(x.activation) != 0; });
}

void group_commit::discard_if(const std::function<bool(const change_set&)>& matches) {
  const auto forget = [&](const change_set& changes) {
    const bool is_discarded = matches(changes);
    staged_bytes_ -= is_discarded ? changes.bytes() : 0;
    return is_discarded;
  };
  staged_.erase(std::remove_if(staged_.begin() + static_cast<std::ptrdiff_t>(batch_size_),
                               staged_.end(), forget),
                staged_.end());
  for (auto next = held_.begin(); next != held_.end();) {
    std::erase_if(next->second.changes, forget);
    next = next->second.changes.empty() ? held_.erase(next) : std::next(next);
  }
}

// -- requests -------------------------------------------------------------------------------------

std::uint64_t group_commit::batch_due_ms() const {
  if (staged_.empty() || (journal_ != nullptr && !journal_->accepts(staged_.front())))
    return never;
  return journal_ != nullptr ? journal_->start_ms(staged_.size()) : 0;
}

std::uint64_t group_commit::due_ms() const {
  if (has_decision())
    return 0;
  const auto held_ms = held_.empty() ? never : held_due_ms_;
  if (backoff_.not_before_ms() != 0)
    return std::min(held_ms, backoff_.not_before_ms());
  if (phase_ != phase::idle)
    return held_ms;
  return std::min(
    {held_ms, batch_due_ms(), lease_expiries_.empty() ? never : lease_expiries_.front().first});
}

std::optional<sharding::request> group_commit::next_request(std::uint64_t now_ms) {
  release_due(now_ms);
  if (!backoff_.may_send(now_ms) || is_in_flight_ || phase_ == phase::applying)
    return std::nullopt;
  if (phase_ == phase::idle && !lease_expiries_.empty()
      && lease_expiries_.front().first <= now_ms) {
    is_in_flight_ = true;
    phase_ = phase::revoking;
    return sharding::request{kv::change{kv::lease_revocation{lease_expiries_.front().second}}};
  }
  if (phase_ == phase::idle && batch_due_ms() > now_ms)
    return std::nullopt;
  is_in_flight_ = true;
  if (phase_ == phase::idle)
    return sharding::request{start_batch(now_ms)};
  return sharding::request{kv::change{txns::single_block_txn(fenced_block(marker_aborted))}};
}

/// A lease is never renewed. It outlasts the retention by more than the time for which it is used.
std::uint64_t group_commit::lease_ttl_ms() const noexcept {
  return grant_delay_ms_
         + (retention_ms_ != 0 ? retention_ms_ + retention_ms_ / 4 : kv::reply_leases::ttl_ms);
}

bool group_commit::lease_accepts(std::size_t key_count, std::uint64_t now_ms) const noexcept {
  const auto use_ms = retention_ms_ != 0 ? retention_ms_ / 8
                                         : kv::reply_leases::use_ms(lease_.keys + key_count);
  return lease_.started_ms && now_ms < *lease_.started_ms + use_ms
         && lease_.keys < replies_per_lease;
}

kv::change group_commit::start_batch(std::uint64_t now_ms) {
  merged_changes merged;
  for (const auto& changes : staged_) {
    if (batch_size_ == batch_size_max_ || batch_shards_.size() == batch_shards_max
        || (batch_size_ != 0 && !merged.has_capacity_for(changes))
        || (journal_ != nullptr && !journal_->accepts(changes)))
      break;
    // After a refusal, no other change may use the memory that is reserved for deliveries.
    if (batch_size_max_ < batch_change_sets_max
        && changes.may_use_reserve != staged_.front().may_use_reserve)
      break;
    merged.add(changes);
    batch_shards_.insert(changes.shard);
    ++batch_size_;
  }
  if (journal_ == nullptr && merged.expiring_keys() > 0
      && !lease_accepts(merged.expiring_keys(), now_ms)) {
    phase_ = phase::granting;
    const auto bits = rng_.next();
    const auto id = retention_ms_ != 0
                      ? kv::random_lease_id(bits)
                      : kv::reply_leases::make_id(static_cast<std::uint32_t>(bits));
    lease_ = {id, {}, 0, now_ms};
    return kv::lease_grant{lease_.id, lease_ttl_ms()};
  }
  phase_ = phase::committing;
  lease_.keys += merged.expiring_keys();
  batch_clock_ = clock_;
  auto steps = merged.to_steps(lease_.id);
  if (journal_ != nullptr)
    journal_->encode(steps);
  return merged.to_txn(fenced_block(marker_committed), std::move(steps));
}

kv::txn_block group_commit::fenced_block(const char* marker_value) const {
  kv::txn_block out;
  const auto marker = keys_.commit_marker(batch_shards_.begin()->first);
  if (!mutated(mutant::durable_message_repeated))
    out.conditions.push_back(is_unmodified_since(marker, batch_clock_));
  out.then.push_back(txns::put(marker, marker_value));
  out.otherwise.emplace_back(txns::key_value_query(kv::single_key(marker)));
  if (!mutated(mutant::durable_edit_overwritten))
    out.conditions.push_back(is_unmodified_since(keys_.control(), control_revision_));
  out.otherwise.emplace_back(txns::key_value_query(kv::single_key(keys_.control())));
  if (!mutated(mutant::durable_former_owner_writes))
    for (const auto& [shard, token] : batch_shards_)
      out.conditions.push_back(
        txns::create_revision_equals(shard_keys_.ownership_key(shard), token));
  out.otherwise.emplace_back(
    txns::keys_only_query({shard_keys_.ownership_key(batch_shards_.begin()->first),
                           shard_keys_.ownership_key(batch_shards_.rbegin()->first) + '\0'}));
  return out;
}

// -- replies --------------------------------------------------------------------------------------

commit_result group_commit::on_reply(store_response reply, std::uint64_t now_ms) {
  QUORATE_DEBUG_CHECK(is_in_flight_, "batch", batch_size_);
  is_in_flight_ = false;
  const auto changed = sharding::to_change_result(std::move(reply));
  if (phase_ == phase::revoking) {         // If this request fails, the lease still expires.
    constexpr std::uint64_t pause_ms = 10; // Commits go on between overdue revocations.
    lease_expiries_.pop_front();
    if (!lease_expiries_.empty())
      lease_expiries_.front().first = std::max(lease_expiries_.front().first, now_ms + pause_ms);
    end_batch();
    return {};
  }
  if (!changed)
    return on_error(changed.error(), now_ms);
  backoff_.record_success();
  observe(changed->at_revision);
  if (phase_ == phase::granting) {
    // The TTL may have run since the request.
    lease_.started_ms = lease_.requested_ms + grant_delay_ms_;
    if (retention_ms_ != 0)
      lease_expiries_.emplace_back(now_ms + lease_ttl_ms(), lease_.id);
    constexpr std::uint64_t first_delay_ms = 250;
    grant_delay_ms_ = lease_accepts(replies_per_lease, now_ms)
                        ? 0
                        : 2 * grant_delay_ms_ + first_delay_ms;
  } else if (const auto& root = changed->results.blocks.at(0); !root.succeeded) {
    return on_conflict(root);
  } else if (phase_ == phase::committing) {
    return on_committed(changed->at_revision);
  }
  end_batch();
  return {};
}

commit_result group_commit::on_error(const error& reason, std::uint64_t now_ms) {
  const bool is_transient = sharding::is_transient(reason.code)
                            || reason.code == errc::response_lost
                            || reason.code == errc::lease_exists;
  if (reason.code == errc::lease_unknown)
    lease_ = {};
  // Nothing else may be written while a batch is in doubt, so even a refusal is retried then.
  if (is_transient || phase_ == phase::resolving) {
    const bool is_reported = !is_transient && reason.code != backoff_.last_error().code;
    backoff_.record_failure(now_ms, reason);
    if (phase_ == phase::granting)
      end_batch();
    else
      phase_ = phase::resolving;
    return {{}, is_reported ? reason : error{}};
  }
  batch_size_max_ = 1;
  if (batch_size_ > 1) {
    end_batch();
    return {};
  }
  if (reason.code == errc::key_absent)
    return decide(queues::explain_absent_key(staged_.front().jobs).value_or(reason));
  if (reason.code != errc::memory_full || phase_ != phase::committing
      || !marked_shards_.insert(batch_shards_.begin()->first).second)
    return decide(reason);
  phase_ = phase::marking; // The creation of the marker may have been the only growth.
  return {};
}

/// A condition has failed, and will fail for every copy of the batch that may still arrive.
commit_result group_commit::on_conflict(const kv::block_result& reads) {
  std::vector<ownership> lost;
  std::map<std::string_view, revision> tokens;
  for (const auto& owner : std::get<kv::range_result>(reads.steps.at(2)).records)
    tokens.emplace(owner.key, owner.create_revision);
  for (const auto& shard : batch_shards_)
    if (const auto found = tokens.find(shard_keys_.ownership_key(shard.first));
        found == tokens.end() || found->second != shard.second)
      lost.push_back(shard);
  const auto marker = record_read_by(reads.steps.front());
  const bool is_marked = phase_ == phase::resolving && marker.mod_revision > batch_clock_;
  commit_result out;
  if (is_marked && !lost.empty() && lost.front() == *batch_shards_.begin()) {
    // The shard's next owner may have written the marker.
    if (journal_ != nullptr)
      journal_->on_outcome_unknown();
    out = decide(make_error(errc::outcome_unknown, "A shard moved while the write was in doubt."));
  } else if (is_marked && marker.value.view() == marker_committed) {
    out = on_committed(marker.mod_revision);
  } else {
    end_batch();
  }
  for (const auto& shard : lost)
    discard(shard);
  out.lost = std::move(lost);
  if (auto control = record_read_by(reads.steps.at(1)); control.mod_revision > control_revision_)
    out.control = std::move(control);
  return out;
}

commit_result group_commit::on_committed(revision committed) {
  if (journal_ == nullptr)
    return decide({});
  phase_ = phase::applying;
  journal_->on_committed(committed);
  return {};
}

// -- decisions ------------------------------------------------------------------------------------

bool group_commit::has_decision() const {
  if (phase_ == phase::applying)
    return !journal_->is_applying();
  return journal_ != nullptr && phase_ == phase::idle && !staged_.empty()
         && journal_->refuses(staged_.front());
}

/// The shards of a batch have separate outcomes. The applied change sets are decided first.
std::optional<commit_result> group_commit::take_decision() {
  if (!has_decision())
    return std::nullopt;
  if (phase_ == phase::idle) {
    while (batch_size_ < staged_.size() && journal_->refuses(staged_[batch_size_]))
      ++batch_size_;
    return decide(sql::unavailable_error());
  }
  const auto batch = std::views::take(staged_, static_cast<std::ptrdiff_t>(batch_size_));
  const auto is_applied = [this](const change_set& x) {
    return journal_->has_applied(x.shard.first);
  };
  if (std::ranges::all_of(batch, is_applied))
    return decide({});
  const auto unapplied = std::ranges::stable_partition(batch, is_applied);
  if (unapplied.size() < batch_size_)
    return take_decided(batch_size_ - unapplied.size());
  return decide(
    make_error(errc::outcome_unknown, "The database failed before it had confirmed the write."));
}

commit_result group_commit::take_decided(std::size_t count) {
  commit_result out;
  out.decided.reserve(count);
  for (; count > 0; --count, --batch_size_) {
    out.decided.push_back(staged_.front().activation);
    staged_bytes_ -= staged_.front().bytes();
    staged_.pop_front();
  }
  return out;
}

commit_result group_commit::decide(error failure) {
  auto out = take_decided(batch_size_);
  out.failure = std::move(failure);
  end_batch();
  if (out.failure.code == errc::none) {
    batch_size_max_ = std::min(2 * batch_size_max_, batch_change_sets_max);
  } else {
    const std::set<activation_id> failed{out.decided.begin(), out.decided.end()};
    discard_if([&failed](const change_set& x) { return failed.count(x.activation) != 0; });
  }
  return out;
}

/// Undecided change sets stay at the front, and go into the next batch.
void group_commit::end_batch() {
  phase_ = phase::idle;
  batch_size_ = 0;
  batch_shards_.clear();
  for (const auto& shard : std::exchange(discarded_shards_, {}))
    discard(shard);
}

} // namespace quorate::durable
