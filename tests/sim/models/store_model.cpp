#include "tests/sim/models/store_model.hpp"

#include "runtime/base/limits.hpp"
#include "tests/sim/models/txn_model.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sim {

namespace {

kv::change_result make_change_result(errc code, revision at) {
  kv::change_result out;
  out.outcome = code;
  out.at_revision = at;
  return out;
}

} // namespace

// -- one key ------------------------------------------------------------------------------------------------------

void store_model::put(const std::string& key, const shared_bytes& value) {
  kv::put_step step;
  step.key = key;
  step.value = value;
  write_batch batch{records_, {}};
  apply_put(batch.new_records, step, revision{current_revision_.value + 1}, has_history_);
  batch.events.push_back({key, {}, false});
  commit(std::move(batch));
}

void store_model::erase(const std::string& key) {
  write_batch batch{records_, {}};
  batch.new_records.erase(key);
  batch.events.push_back({key, {}, true});
  commit(std::move(batch));
}

void store_model::commit(write_batch batch) {
  records_ = std::move(batch.new_records);
  if (batch.events.empty())
    return;
  ++current_revision_.value;
  for (auto& change : batch.events) {
    change.rev = current_revision_;
    const auto found = records_.find(change.key);
    versions_[change.key].push_back(
      {current_revision_, found != records_.end() ? std::optional{found->second} : std::nullopt});
    events_.push_back(std::move(change));
  }
}

// -- changes ------------------------------------------------------------------------------------------------------

void store_model::begin_history() {
  if (std::exchange(has_history_, true))
    return;
  if (!current_revision_) {
    current_revision_ = oldest_event_revision_ = revision{1};
    return;
  }
  compacted_revision_ = current_revision_;
  oldest_event_revision_ = revision{current_revision_.value + 1};
}

kv::change_result store_model::execute(const kv::change& request) {
  if (const auto* x = std::get_if<kv::txn>(&request)) {
    txn_model todo{*this, *x, {}};
    if (const auto [code, at] = todo.find_error(); code != errc::none)
      return make_change_result(code, at);
    auto out = make_change_result(errc::none, {});
    out.results = todo.run();
    commit({todo.resulting_records(), todo.events()});
    out.at_revision = current_revision_;
    return out;
  }
  if (const auto* compact = std::get_if<kv::compaction>(&request)) {
    if (compact->up_to_revision > current_revision_)
      return make_change_result(errc::future_revision, current_revision_);
    if (compact->up_to_revision <= oldest_retained_revision())
      return make_change_result(errc::compacted, oldest_retained_revision());
    if (oldest_archived_revision_)
      oldest_archived_revision_ = compact->up_to_revision;
    compacted_revision_ = std::max(compacted_revision_, compact->up_to_revision);
    oldest_event_revision_ = std::max(oldest_event_revision_, compact->up_to_revision);
  } else if (const auto* grant = std::get_if<kv::lease_grant>(&request)) {
    const auto ttl_ms = std::clamp(grant->ttl_ms, limits::lease_ttl_ms_min,
                                   limits::lease_ttl_ms_max);
    if (!leases_.emplace(grant->lease, ttl_ms).second)
      return make_change_result(errc::lease_exists, current_revision_);
    auto out = make_change_result(errc::none, current_revision_);
    out.lease = grant->lease;
    out.ttl_ms = ttl_ms;
    return out;
  } else if (const auto* revoked = std::get_if<kv::lease_revocation>(&request)) {
    if (leases_.count(revoked->lease) == 0)
      return make_change_result(errc::lease_unknown, current_revision_);
    remove_lease(revoked->lease);
  }
  return make_change_result(errc::none, current_revision_);
}

void store_model::execute(const kv::housekeeping& request) {
  for (const auto id : request.expired_leases)
    if (leases_.count(id) != 0)
      remove_lease(id);
  if (request.compact_to > compacted_revision_
      && request.compact_to.value <= current_revision_.value + 1) {
    compacted_revision_ = std::min(request.compact_to, current_revision_);
    oldest_event_revision_ = std::max(oldest_event_revision_, request.compact_to);
  }
}

void store_model::execute(const kv::lease_checkpoint& request) {
  for (const auto& each : request.remaining)
    if (const auto found = leases_.find(each.lease); found != leases_.end())
      found->second = std::clamp<std::uint64_t>(each.ttl_ms, 1, found->second);
}

void store_model::execute(const kv::archiving& request) {
  if (request.enabled)
    oldest_archived_revision_ = std::max(oldest_retained_revision(),
                                         std::min(request.compact_to, compacted_revision_));
  else
    oldest_archived_revision_.reset();
}

/// Removes the lease and its attached keys.
void store_model::remove_lease(lease_id id) {
  leases_.erase(id);
  write_batch batch;
  for (const auto& [key, x] : records_)
    if (x.lease == id)
      batch.events.push_back({key, {}, true});
    else
      batch.new_records.emplace(key, x);
  commit(std::move(batch));
}

// -- history --------------------------------------------------------------------------------------

std::size_t store_model::first_event_index(revision at) const {
  const auto found = std::partition_point(events_.begin(), events_.end(),
                                          [at](const event& x) { return x.rev < at; });
  return static_cast<std::size_t>(found - events_.begin());
}

std::optional<kv::record> store_model::find(const std::string& key, revision then) const {
  const auto known = versions_.find(key);
  if (known == versions_.end())
    return std::nullopt;
  const auto& all = known->second;
  const auto after = std::partition_point(all.begin(), all.end(),
                                          [then](const version& x) { return x.rev <= then; });
  return after == all.begin() ? std::nullopt : std::prev(after)->record;
}

store_model::table store_model::contents_at(revision then) const {
  if (!then || then >= current_revision_)
    return records_;
  table out;
  for (const auto& [key, all] : versions_)
    if (auto x = find(key, then))
      out.emplace(key, std::move(*x));
  return out;
}

std::uint64_t store_model::count_puts_of_value(const std::string& key,
                                               const std::string& value) const {
  const auto known = versions_.find(key);
  if (known == versions_.end())
    return 0;
  return static_cast<std::uint64_t>(
    std::count_if(known->second.begin(), known->second.end(),
                  [&](const version& x) { return x.record && x.record->value.view() == value; }));
}

// -- reads ----------------------------------------------------------------------------------------

kv::range_result store_model::range(const kv::range_query& request, revision then) const {
  return evaluate_range_query(contents_at(request.at_revision ? request.at_revision : then),
                              request);
}

kv::txn_result store_model::read(const kv::txn& request, revision then) const {
  return txn_model{*this, request, then}.run();
}

} // namespace quorate::sim
