#include "tests/sim/models/store_model.hpp"

#include "runtime/base/limits.hpp"
#include "tests/sim/models/txn_model.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sim {

namespace {

kv::change_result refused(errc code, revision at) {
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
  changes batch{records_, {}};
  put_into(batch.now, step, revision{current_.value + 1}, has_history_);
  batch.events.push_back({key, {}, false});
  commit(std::move(batch));
}

void store_model::erase(const std::string& key) {
  changes batch{records_, {}};
  batch.now.erase(key);
  batch.events.push_back({key, {}, true});
  commit(std::move(batch));
}

void store_model::commit(changes batch) {
  records_ = std::move(batch.now);
  if (batch.events.empty())
    return;
  ++current_.value;
  for (auto& change : batch.events) {
    change.rev = current_;
    const auto found = records_.find(change.key);
    versions_[change.key].push_back(
      {current_, found != records_.end() ? std::optional{found->second} : std::nullopt});
    events_.push_back(std::move(change));
  }
}

// -- changes ------------------------------------------------------------------------------------------------------

void store_model::begin_history() {
  if (std::exchange(has_history_, true))
    return;
  if (!current_) {
    current_ = events_from_ = revision{1};
    return;
  }
  compacted_ = current_;
  events_from_ = revision{current_.value + 1};
}

kv::change_result store_model::execute(const kv::change& request) {
  if (const auto* x = std::get_if<kv::txn>(&request)) {
    txn_model todo{*this, *x, {}};
    if (const auto [code, at] = todo.refusal(); code != errc::none)
      return refused(code, at);
    auto out = refused(errc::none, {});
    out.results = todo.run();
    commit({todo.after(), todo.events()});
    out.at_revision = current_;
    return out;
  }
  if (const auto* compact = std::get_if<kv::compaction>(&request)) {
    if (compact->up_to_revision > current_)
      return refused(errc::future_revision, current_);
    if (compact->up_to_revision <= retained_from())
      return refused(errc::compacted, retained_from());
    if (archived_from_)
      archived_from_ = compact->up_to_revision;
    compacted_ = std::max(compacted_, compact->up_to_revision);
    events_from_ = std::max(events_from_, compact->up_to_revision);
  } else if (const auto* grant = std::get_if<kv::lease_grant>(&request)) {
    const auto ttl_ms = std::clamp(grant->ttl_ms, limits::lease_ttl_ms_min,
                                   limits::lease_ttl_ms_max);
    if (!leases_.emplace(grant->lease, ttl_ms).second)
      return refused(errc::lease_exists, current_);
    auto out = refused(errc::none, current_);
    out.lease = grant->lease;
    out.ttl_ms = ttl_ms;
    return out;
  } else if (const auto* revoked = std::get_if<kv::lease_revocation>(&request)) {
    if (leases_.count(revoked->lease) == 0)
      return refused(errc::lease_unknown, current_);
    remove_lease(revoked->lease);
  }
  return refused(errc::none, current_);
}

void store_model::execute(const kv::housekeeping& request) {
  for (const auto id : request.expired_leases)
    if (leases_.count(id) != 0)
      remove_lease(id);
  if (request.compact_to > compacted_ && request.compact_to <= current_) {
    compacted_ = request.compact_to;
    events_from_ = std::max(events_from_, compacted_);
  }
}

void store_model::execute(const kv::archiving& request) {
  if (request.enabled)
    archived_from_ = std::max(retained_from(), std::min(request.compact_to, compacted_));
  else
    archived_from_.reset();
}

/// Removes the lease and its attached keys.
void store_model::remove_lease(lease_id id) {
  leases_.erase(id);
  changes batch;
  for (const auto& [key, x] : records_)
    if (x.lease == id)
      batch.events.push_back({key, {}, true});
    else
      batch.now.emplace(key, x);
  commit(std::move(batch));
}

// -- history --------------------------------------------------------------------------------------

std::size_t store_model::first_event(revision at) const {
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
  if (!then || then >= current_)
    return records_;
  table out;
  for (const auto& [key, all] : versions_)
    if (auto x = find(key, then))
      out.emplace(key, std::move(*x));
  return out;
}

std::uint64_t store_model::times_put(const std::string& key, const std::string& value) const {
  const auto known = versions_.find(key);
  if (known == versions_.end())
    return 0;
  return static_cast<std::uint64_t>(
    std::count_if(known->second.begin(), known->second.end(),
                  [&](const version& x) { return x.record && x.record->value.view() == value; }));
}

// -- reads ----------------------------------------------------------------------------------------

kv::range_result store_model::range(const kv::range_query& request, revision then) const {
  return range_of(contents_at(request.at_revision ? request.at_revision : then), request);
}

kv::txn_result store_model::read(const kv::txn& request, revision then) const {
  return txn_model{*this, request, then}.run();
}

} // namespace quorate::sim
