#include "runtime/procedures/execution_context.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/comparisons.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/validation.hpp"

#include <algorithm>

namespace quorate::procedures {

namespace {

/// Builds an error such as "A procedure reads 10 keys at most."
error limit_error(errc code, const char* action, std::size_t limit, const char* unit) {
  return make_error(code, std::string{"A procedure "} + action + ' ' + std::to_string(limit) + ' '
                            + unit + " at most.");
}

} // namespace

execution_context::execution_context(const kv::store& applied, const unapplied_writes& unapplied,
                                     const auth::authorizer& authorizer, const std::string& input)
  : applied_store_(applied),
    unapplied_writes_(unapplied),
    authorizer_(authorizer),
    input_(input) {
  // nop
}

// -- reading --------------------------------------------------------------------------------------

std::optional<shared_bytes> execution_context::get(const std::string& key) {
  if (!check_permitted(authorizer_.check_key_access(auth::mode::read, key)))
    return std::nullopt;
  if (const auto own = buffered_writes_.find(key); own != buffered_writes_.end()) {
    const auto& value = own->second.value;
    return count_operation(value ? value->size() : 0) ? value : std::nullopt;
  }
  const auto* content = find_key_version(key);
  raise_awaited_index(unapplied_writes_.possible_writes().in_use_until_index(key));
  read_set_.keys.push_back(key);
  if (!count_operation(key.size() + (content != nullptr ? content->value.size() : 0))
      || content == nullptr)
    return std::nullopt;
  return content->value.bytes();
}

std::vector<std::pair<std::string, shared_bytes>> execution_context::range(
  const kv::key_range& keys, std::size_t limit) {
  if (limit == 0 || limit > limits::procedure_range_keys_max)
    fail(limit_error(errc::invalid_argument, "asks a range for one key at least, and for",
                     limits::procedure_range_keys_max, "keys"));
  std::vector<std::pair<std::string, shared_bytes>> out;
  if (!check_permitted(authorizer_.check_range_access(auth::mode::read, keys))
      || !count_operation(keys.from.size() + keys.to.size()))
    return out;
  auto from = keys.from;
  for (const auto* key = first_key_at_or_after(from, keys); key != nullptr && out.size() < limit;
       key = first_key_at_or_after(from, keys)) {
    from = *key + '\0';
    std::optional<shared_bytes> value;
    if (const auto own = buffered_writes_.find(*key); own != buffered_writes_.end())
      value = own->second.value;
    else if (const auto* content = find_key_version(*key))
      value = content->value.bytes();
    if (value && !count_operation(key->size() + value->size()))
      break;
    if (value)
      out.emplace_back(*key, std::move(*value));
  }
  add_read_dependency(out.size() == limit ? kv::key_range{keys.from, from} : keys);
  return out;
}

bool execution_context::evaluate_comparison(const kv::comparison& condition) {
  if (!check_permitted(authorizer_.check_range_access(auth::mode::read, condition.keys))
      || !count_operation(condition.keys.from.size() + condition.keys.to.size()))
    return false;
  add_read_dependency(condition.keys);
  // The revisions and versions of unapplied writes depend on the entries before them, so wait until
  // they are applied.
  if (condition.target != kv::compare_target::value && condition.target != kv::compare_target::lease
      && !mutated(mutant::procedure_guesses_revisions))
    for (auto [next, end] = kv::find_range(unapplied_writes_.procedure_writes(), condition.keys);
         next != end; ++next)
      raise_awaited_index(next->second.index);
  bool is_empty = true;
  for (const auto* key = first_key_at_or_after(condition.keys.from, condition.keys); key != nullptr;
       key = first_key_at_or_after(*key + '\0', condition.keys))
    if (const auto* content = find_key_version(*key)) {
      if (!count_operation(0) || !kv::comparison_holds(condition, *content))
        return false;
      is_empty = false;
    }
  return !is_empty || kv::comparison_holds(condition, {});
}

/// Returns the key's content without this run's writes. The run must wait if an unapplied entry may
/// remove the key's lease.
const kv::key_version* execution_context::find_key_version(const std::string& key) {
  const auto* content = unapplied_writes_.find(key, applied_store_);
  if (content != nullptr && content->lease && !mutated(mutant::procedure_overlooks_lease_end))
    raise_awaited_index(unapplied_writes_.possible_writes().in_use_until_index(content->lease));
  return content;
}

/// Returns the first stored or written key of the range at or after `from`, or null.
const std::string* execution_context::first_key_at_or_after(const std::string& from,
                                                            const kv::key_range& keys) const {
  const auto* stored = applied_store_.first_key_at_or_after(from);
  const auto* out = stored != nullptr ? &stored->first : nullptr;
  const auto consider = [&](const auto& written) {
    const auto next = written.lower_bound(from);
    if (next != written.end() && (out == nullptr || next->first < *out))
      out = &next->first;
  };
  consider(unapplied_writes_.procedure_writes());
  consider(buffered_writes_);
  return out != nullptr && kv::in_range(keys, *out) ? out : nullptr;
}

void execution_context::add_read_dependency(const kv::key_range& keys) {
  raise_awaited_index(unapplied_writes_.possible_writes().in_use_until_index(keys));
  read_set_.add(keys);
}

void execution_context::raise_awaited_index(log_index entry) {
  if (!mutated(mutant::procedure_never_waits))
    awaited_index_ = std::max(awaited_index_, entry);
}

// -- writing --------------------------------------------------------------------------------------

void execution_context::put(std::string key, shared_bytes value, lease_id lease) {
  if (auto fits = kv::check_value(value.view()); !fits)
    return fail(fits.error());
  if (!lease
      || (check_permitted(authorizer_.check_lease_keys_access(auth::mode::write, lease))
          && can_attach_to_lease(lease)))
    write(std::move(key), {std::move(value), lease});
}

void execution_context::erase(std::string key) {
  write(std::move(key), {});
}

/// Checks that a key can be attached to the lease. The store would also reject the write when
/// applying it, but then all later calls would have to run again.
bool execution_context::can_attach_to_lease(lease_id lease) {
  raise_awaited_index(unapplied_writes_.possible_writes().in_use_until_index(lease));
  const auto* found = applied_store_.leases().find(lease);
  if (found == nullptr)
    fail(make_error(errc::lease_unknown));
  else if (found->keys.size() >= limits::keys_per_change_max)
    fail(make_error(errc::too_many_keys));
  return failure_.code == errc::none;
}

void execution_context::write(std::string key, buffered_write update) {
  if (auto fits = kv::check_key(key); !fits)
    return fail(fits.error());
  if (!check_permitted(authorizer_.check_key_access(auth::mode::write, key)) || !count_operation(0))
    return;
  const auto [it, is_new] = buffered_writes_.try_emplace(std::move(key));
  write_bytes_ += write_size_bytes(it->first, update);
  write_bytes_ -= is_new ? 0 : write_size_bytes(it->first, it->second);
  it->second = std::move(update);
  if (buffered_writes_.size() > limits::txn_steps_max)
    fail(limit_error(errc::too_many_keys, "writes", limits::txn_steps_max, "keys"));
  else if (write_bytes_ > limits::procedure_write_bytes_max)
    fail(limit_error(errc::value_too_large, "writes", limits::procedure_write_bytes_max, "bytes"));
}

/// Returns the size that the write adds to the log entry. A deletion counts its key twice, because
/// the key is encoded as both ends of a range.
std::size_t execution_context::write_size_bytes(const std::string& key,
                                                const buffered_write& update) {
  return key.size() + (update.value ? update.value->size() : key.size());
}

kv::txn execution_context::writes() const {
  kv::txn out;
  if (buffered_writes_.empty())
    return out;
  auto& steps = out.blocks.emplace_back().then;
  steps.reserve(buffered_writes_.size());
  for (const auto& [key, update] : buffered_writes_)
    if (update.value)
      steps.emplace_back(kv::put_step{key, *update.value, update.lease, false, false, false});
    else
      steps.emplace_back(kv::erase_step{kv::single_key(key), false});
  return out;
}

// -- limits ---------------------------------------------------------------------------------------

bool execution_context::check_permitted(const result<void>& allowed) {
  if (!allowed)
    fail(allowed.error());
  return static_cast<bool>(allowed);
}

/// Counts one operation against the limits. Returns false if the run has failed, now or earlier.
bool execution_context::count_operation(std::size_t read_bytes) {
  read_bytes_ += read_bytes;
  if (++operation_count_ > limits::procedure_key_accesses_max)
    fail(limit_error(errc::too_many_keys, "looks at", limits::procedure_key_accesses_max, "keys"));
  else if (read_bytes_ > limits::procedure_read_bytes_max)
    fail(limit_error(errc::response_too_large, "reads", limits::procedure_read_bytes_max, "bytes"));
  return failure_.code == errc::none;
}

void execution_context::fail(error reason) {
  if (failure_.code == errc::none)
    failure_ = std::move(reason);
}

} // namespace quorate::procedures
