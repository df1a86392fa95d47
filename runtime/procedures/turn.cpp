#include "runtime/procedures/turn.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/comparisons.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/validation.hpp"

#include <algorithm>

namespace quorate::procedures {

namespace {

/// "A procedure reads 10 keys at most."
error beyond(errc code, const char* does, std::size_t limit, const char* what) {
  return make_error(code, std::string{"A procedure "} + does + ' ' + std::to_string(limit) + ' '
                            + what + " at most.");
}

} // namespace

turn::turn(const kv::store& applied, const unapplied_writes& ahead, const auth::authorizer& caller,
           const std::string& input)
  : applied_(applied),
    ahead_(ahead),
    caller_(caller),
    input_(input) {
  // nop
}

// -- reading --------------------------------------------------------------------------------------

std::optional<shared_bytes> turn::get(const std::string& key) {
  if (!may(caller_.check_key(auth::mode::read, key)))
    return std::nullopt;
  if (const auto own = own_.find(key); own != own_.end()) {
    const auto& value = own->second.value;
    return take_step(value ? value->size() : 0) ? value : std::nullopt;
  }
  const auto* has = look_at(key);
  wait_for(ahead_.uncertain().of(key));
  reads_.keys.push_back(key);
  if (!take_step(key.size() + (has != nullptr ? has->value.size() : 0)) || has == nullptr)
    return std::nullopt;
  return has->value.bytes();
}

std::vector<std::pair<std::string, shared_bytes>> turn::range(const kv::key_range& keys,
                                                              std::size_t limit) {
  if (limit == 0 || limit > limits::procedure_range_max)
    fail(beyond(errc::invalid_argument, "asks a range for one key at least, and for",
                limits::procedure_range_max, "keys"));
  std::vector<std::pair<std::string, shared_bytes>> out;
  if (!may(caller_.check_range(auth::mode::read, keys))
      || !take_step(keys.from.size() + keys.to.size()))
    return out;
  auto from = keys.from;
  for (const auto* key = first_from(from, keys); key != nullptr && out.size() < limit;
       key = first_from(from, keys)) {
    from = *key + '\0';
    std::optional<shared_bytes> value;
    if (const auto own = own_.find(*key); own != own_.end())
      value = own->second.value;
    else if (const auto* has = look_at(*key))
      value = has->value.bytes();
    if (value && !take_step(key->size() + value->size()))
      break;
    if (value)
      out.emplace_back(*key, std::move(*value));
  }
  depend_on(out.size() == limit ? kv::key_range{keys.from, from} : keys);
  return out;
}

bool turn::holds(const kv::comparison& what) {
  if (!may(caller_.check_range(auth::mode::read, what.keys))
      || !take_step(what.keys.from.size() + what.keys.to.size()))
    return false;
  depend_on(what.keys);
  // Revisions and versions of what isn't applied depend on the entries between.
  if (what.what != kv::compared::value && what.what != kv::compared::lease
      && !mutated(mutant::procedure_guesses_revisions))
    for (auto [next, end] = kv::find_range(ahead_.known(), what.keys); next != end; ++next)
      wait_for(next->second.by);
  bool is_empty = true;
  for (const auto* key = first_from(what.keys.from, what.keys); key != nullptr;
       key = first_from(*key + '\0', what.keys))
    if (const auto* has = look_at(*key)) {
      if (!take_step(0) || !kv::comparison_holds(what, *has))
        return false;
      is_empty = false;
    }
  return !is_empty || kv::comparison_holds(what, {});
}

/// What the key has without this run's writes, unless its lease ends first.
const kv::content* turn::look_at(const std::string& key) {
  const auto* has = ahead_.find(key, applied_);
  if (has != nullptr && has->lease && !mutated(mutant::procedure_overlooks_lease_end))
    wait_for(ahead_.uncertain().of(has->lease));
  return has;
}

/// The first key of the range from there on that has a value or is written; null: there is none.
const std::string* turn::first_from(const std::string& from, const kv::key_range& keys) const {
  const auto* stored = applied_.first_at_or_after(from);
  const auto* out = stored != nullptr ? &stored->first : nullptr;
  const auto consider = [&](const auto& written) {
    const auto next = written.lower_bound(from);
    if (next != written.end() && (out == nullptr || next->first < *out))
      out = &next->first;
  };
  consider(ahead_.known());
  consider(own_);
  return out != nullptr && kv::in_range(keys, *out) ? out : nullptr;
}

void turn::depend_on(const kv::key_range& keys) {
  wait_for(ahead_.uncertain().of(keys));
  reads_.add(keys);
}

void turn::wait_for(log_index entry) {
  if (!mutated(mutant::procedure_never_waits))
    waits_for_ = std::max(waits_for_, entry);
}

// -- writing --------------------------------------------------------------------------------------

void turn::put(std::string key, shared_bytes value, lease_id lease) {
  if (auto fits = kv::check_value(value.view()); !fits)
    return fail(fits.error());
  if (!lease || (may(caller_.check_lease_keys(auth::mode::write, lease)) && has_room_on(lease)))
    write(std::move(key), {std::move(value), lease});
}

void turn::erase(std::string key) {
  write(std::move(key), {});
}

/// The store would say so, too, but then all procedures behind this one would have to run again.
bool turn::has_room_on(lease_id lease) {
  wait_for(ahead_.uncertain().of(lease));
  const auto* found = applied_.leases().find(lease);
  if (found == nullptr)
    fail(make_error(errc::lease_unknown));
  else if (found->keys.size() >= limits::keys_per_change_max)
    fail(make_error(errc::too_many_keys));
  return failure_.code == errc::none;
}

void turn::write(std::string key, own_write what) {
  if (auto fits = kv::check_key(key); !fits)
    return fail(fits.error());
  if (!may(caller_.check_key(auth::mode::write, key)) || !take_step(0))
    return;
  const auto [place, is_new] = own_.try_emplace(std::move(key));
  write_bytes_ += bytes_of(place->first, what);
  write_bytes_ -= is_new ? 0 : bytes_of(place->first, place->second);
  place->second = std::move(what);
  if (own_.size() > limits::txn_steps_max)
    fail(beyond(errc::too_many_keys, "writes", limits::txn_steps_max, "keys"));
  else if (write_bytes_ > limits::procedure_write_bytes_max)
    fail(beyond(errc::value_too_large, "writes", limits::procedure_write_bytes_max, "bytes"));
}

/// An erasure names its key twice, as both ends of a range.
std::size_t turn::bytes_of(const std::string& key, const own_write& what) {
  return key.size() + (what.value ? what.value->size() : key.size());
}

kv::txn turn::writes() const {
  kv::txn out;
  if (own_.empty())
    return out;
  auto& steps = out.blocks.emplace_back().then;
  steps.reserve(own_.size());
  for (const auto& [key, what] : own_)
    if (what.value)
      steps.emplace_back(kv::put_step{key, *what.value, what.lease, false, false, false});
    else
      steps.emplace_back(kv::erase_step{kv::single_key(key), false});
  return out;
}

// -- limits ---------------------------------------------------------------------------------------

bool turn::may(const result<void>& verdict) {
  if (!verdict)
    fail(verdict.error());
  return static_cast<bool>(verdict);
}

/// False: the run has failed, now or before.
bool turn::take_step(std::size_t read_bytes) {
  read_bytes_ += read_bytes;
  if (++steps_ > limits::procedure_steps_max)
    fail(beyond(errc::too_many_keys, "looks at", limits::procedure_steps_max, "keys"));
  else if (read_bytes_ > limits::procedure_read_bytes_max)
    fail(beyond(errc::answer_too_long, "reads", limits::procedure_read_bytes_max, "bytes"));
  return failure_.code == errc::none;
}

void turn::fail(error why) {
  if (failure_.code == errc::none)
    failure_ = std::move(why);
}

} // namespace quorate::procedures
