#include "tests/sim/models/store_model.hpp"

#include "runtime/base/limits.hpp"
#include "tests/sim/models/txn_model.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sim {

namespace {

kv::change_result refused(errc why, revision at) {
  kv::change_result out;
  out.outcome = why;
  out.at_revision = at;
  return out;
}

} // namespace

// -- one key ------------------------------------------------------------------------------------------------------

void store_model::put(const std::string& key, const shared_bytes& value) {
  kv::put_step step;
  step.key = key;
  step.value = value;
  changes what{now_, {}};
  put_into(what.now, step, revision{current_.value + 1}, has_history_);
  what.events.push_back({key, {}, false});
  commit(std::move(what));
}

void store_model::erase(const std::string& key) {
  changes what{now_, {}};
  what.now.erase(key);
  what.events.push_back({key, {}, true});
  commit(std::move(what));
}

void store_model::commit(changes what) {
  now_ = std::move(what.now);
  if (what.events.empty())
    return;
  ++current_.value;
  for (auto& x : what.events) {
    x.at = current_;
    const auto found = now_.find(x.key);
    versions_[x.key].push_back(
      {current_, found != now_.end() ? std::optional{found->second} : std::nullopt});
    events_.push_back(std::move(x));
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

kv::change_result store_model::execute(const kv::change& what) {
  if (const auto* x = std::get_if<kv::txn>(&what)) {
    txn_model todo{*this, *x, {}};
    if (const auto [why, at] = todo.refusal(); why != errc::none)
      return refused(why, at);
    auto out = refused(errc::none, {});
    out.results = todo.run();
    commit({todo.after(), todo.events()});
    out.at_revision = current_;
    return out;
  }
  if (const auto* x = std::get_if<kv::compaction>(&what)) {
    if (x->up_to > current_)
      return refused(errc::future_revision, current_);
    if (x->up_to <= kept_from())
      return refused(errc::compacted, kept_from());
    if (archived_from_)
      archived_from_ = x->up_to;
    compacted_ = std::max(compacted_, x->up_to);
    events_from_ = std::max(events_from_, x->up_to);
  } else if (const auto* grant = std::get_if<kv::lease_grant>(&what)) {
    const auto ttl_ms = std::clamp(grant->ttl_ms, limits::lease_ttl_ms_min,
                                   limits::lease_ttl_ms_max);
    if (!leases_.emplace(grant->lease, ttl_ms).second)
      return refused(errc::lease_exists, current_);
    auto out = refused(errc::none, current_);
    out.lease = grant->lease;
    out.ttl_ms = ttl_ms;
    return out;
  } else if (const auto* revoked = std::get_if<kv::lease_revocation>(&what)) {
    if (leases_.count(revoked->lease) == 0)
      return refused(errc::lease_unknown, current_);
    end_lease(revoked->lease);
  }
  return refused(errc::none, current_);
}

void store_model::execute(const kv::housekeeping& what) {
  for (const auto id : what.expired_leases)
    if (leases_.count(id) != 0)
      end_lease(id);
  if (what.compact_to > compacted_ && what.compact_to <= current_) {
    compacted_ = what.compact_to;
    events_from_ = std::max(events_from_, compacted_);
  }
}

void store_model::execute(const kv::archiving& what) {
  if (what.enabled)
    archived_from_ = std::max(kept_from(), std::min(what.compact_to, compacted_));
  else
    archived_from_.reset();
}

/// With the keys that are on it now.
void store_model::end_lease(lease_id which) {
  leases_.erase(which);
  changes what;
  for (const auto& [key, x] : now_)
    if (x.lease == which)
      what.events.push_back({key, {}, true});
    else
      what.now.emplace(key, x);
  commit(std::move(what));
}

// -- what was -----------------------------------------------------------------------------------------------------

std::size_t store_model::first_event(revision at) const {
  const auto found = std::partition_point(events_.begin(), events_.end(),
                                          [at](const event& x) { return x.at < at; });
  return static_cast<std::size_t>(found - events_.begin());
}

std::optional<kv::record> store_model::find(const std::string& key, revision then) const {
  const auto known = versions_.find(key);
  if (known == versions_.end())
    return std::nullopt;
  const auto& all = known->second;
  const auto after = std::partition_point(all.begin(), all.end(),
                                          [then](const version& x) { return x.at <= then; });
  return after == all.begin() ? std::nullopt : std::prev(after)->has;
}

store_model::table store_model::at(revision then) const {
  if (!then || then >= current_)
    return now_;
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
                  [&](const version& x) { return x.has && x.has->value.view() == value; }));
}

// -- answers ------------------------------------------------------------------------------------------------------

kv::range_result store_model::range(const kv::range_query& what, revision then) const {
  return range_of(at(what.at_revision ? what.at_revision : then), what);
}

kv::txn_result store_model::read(const kv::txn& what, revision then) const {
  return txn_model{*this, what, then}.run();
}

} // namespace quorate::sim
