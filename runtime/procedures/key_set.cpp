#include "runtime/procedures/key_set.hpp"

#include "runtime/base/check.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <iterator>
#include <variant>

namespace quorate::procedures {

namespace {

bool ranges_overlap(const kv::key_range& a, const kv::key_range& b) {
  const auto& later = std::max(a.from, b.from);
  return kv::in_range(a, later) && kv::in_range(b, later);
}

key_set write_set_of_change(const kv::change& change) {
  if (const auto* transaction = std::get_if<kv::txn>(&change))
    return write_set_of(*transaction);
  if (const auto* grant = std::get_if<kv::lease_grant>(&change))
    return {{}, {}, {grant->lease}};
  if (const auto* revocation = std::get_if<kv::lease_revocation>(&change))
    return {{}, {}, {revocation->lease}};
  return {};
}

key_set write_set_of_job_dispatch(const kv::dispatch& changes) {
  key_set out;
  for (const auto& transaction : changes.transactions) { // These write single keys only.
    auto keys = write_set_of(transaction).keys;
    std::move(keys.begin(), keys.end(), std::back_inserter(out.keys));
  }
  if (changes.completed_jobs_lease.lease)
    out.leases.push_back(changes.completed_jobs_lease.lease);
  return out;
}

} // namespace

void key_set::add(const kv::key_range& more) {
  if (kv::is_single_key(more))
    keys.push_back(more.from);
  else
    ranges.push_back(more);
}

std::size_t key_set::bytes() const noexcept {
  auto out = leases.size() * sizeof(lease_id);
  for (const auto& each : keys)
    out += sizeof(std::string) + each.size();
  for (const auto& each : ranges)
    out += sizeof each + each.from.size() + each.to.size();
  return out;
}

key_set write_set_of(const kv::txn& transaction) {
  key_set out;
  for (const auto& block : transaction.blocks)
    for (const auto* branch : {&block.then, &block.otherwise})
      for (const auto& step : *branch)
        if (const auto* put = std::get_if<kv::put_step>(&step))
          out.keys.push_back(put->key);
        else if (const auto* erase = std::get_if<kv::erase_step>(&step))
          out.add(erase->keys);
  return out;
}

key_set write_set_of(const shared_bytes& command) {
  auto read = kv::read_command(command);
  QUORATE_CHECK(read, "why", to_string(read.error()));
  if (auto* write = std::get_if<kv::session_write>(&read->content))
    return {{std::visit([](auto& x) { return std::move(x.key); }, write->content)}, {}, {}};
  if (const auto* change = std::get_if<kv::session_change>(&read->content))
    return write_set_of_change(change->content);
  if (const auto* call = std::get_if<kv::session_procedure>(&read->content))
    return write_set_of(call->writes);
  if (const auto* dispatched = std::get_if<kv::dispatch>(&read->content))
    return write_set_of_job_dispatch(*dispatched);
  if (auto* upkeep = std::get_if<kv::housekeeping>(&read->content))
    return {{}, {}, std::move(upkeep->expired_leases)};
  return {};
}

// -- marks ----------------------------------------------------------------------------------------

void keys_in_use::mark_in_use(const key_set& accessed, log_index until) {
  for (const auto& key : accessed.keys)
    if (auto& known = keys_[key]; known < until) {
      known = until;
      keys_by_index_.emplace_back(until, key);
    }
  for (const auto& keys : accessed.ranges)
    ranges_.emplace_back(until, keys);
  for (const auto lease : accessed.leases)
    leases_[lease] = std::max(leases_[lease], until);
}

void keys_in_use::remove_up_to(log_index applied) {
  for (; !keys_by_index_.empty() && keys_by_index_.front().first <= applied;
       keys_by_index_.pop_front())
    if (const auto known = keys_.find(keys_by_index_.front().second);
        known != keys_.end() && known->second <= applied)
      keys_.erase(known);
  while (!ranges_.empty() && ranges_.front().first <= applied)
    ranges_.pop_front();
  for (auto next = leases_.begin(); next != leases_.end();)
    next = next->second <= applied ? leases_.erase(next) : std::next(next);
}

log_index keys_in_use::in_use_until_index(std::string_view key) const {
  const auto known = keys_.find(key);
  auto out = known != keys_.end() ? known->second : log_index{};
  for (const auto& [until, keys] : ranges_)
    if (kv::in_range(keys, key))
      out = std::max(out, until);
  return out;
}

log_index keys_in_use::in_use_until_index(const kv::key_range& keys) const {
  log_index out{};
  for (auto [next, end] = kv::find_range(keys_, keys); next != end; ++next)
    out = std::max(out, next->second);
  for (const auto& [until, marked] : ranges_)
    if (ranges_overlap(marked, keys))
      out = std::max(out, until);
  return out;
}

log_index keys_in_use::in_use_until_index(lease_id lease) const {
  const auto known = leases_.find(lease);
  return known != leases_.end() ? known->second : log_index{};
}

log_index keys_in_use::in_use_until_index(const key_set& accessed) const {
  log_index out{};
  for (const auto& key : accessed.keys)
    out = std::max(out, in_use_until_index(key));
  for (const auto& keys : accessed.ranges)
    out = std::max(out, in_use_until_index(keys));
  for (const auto lease : accessed.leases)
    out = std::max(out, in_use_until_index(lease));
  return out;
}

} // namespace quorate::procedures
