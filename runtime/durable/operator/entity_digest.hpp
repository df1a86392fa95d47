// The digest of an entity's stored state, rows and timers, which an export shows as the entity's
// *stamp*. It is the sum of the digests of the values, so it is zero for an absent entity, and an
// import can extend it part by part. The *timers* are the reminders and the expiry, without the
// timeouts of questions.
//
// Thread safety: functions without shared state.
#pragma once

#include "runtime/base/hash.hpp"
#include "runtime/base/text/hex.hpp"
#include "runtime/durable/records.hpp"
#include "runtime/durable/row_set.hpp"
#include "runtime/kv/key_names.hpp"

#include <algorithm>
#include <charconv>
#include <cstdint>
#include <iterator>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::durable {

struct entity_content {
  std::string key{};
  shared_bytes state{}; ///< Empty if the entity has only rows or timers.
  row_map rows{};
  reminder_list timers{};

  bool empty() const noexcept {
    return state.empty() && rows.empty() && timers.empty();
  }
};

inline reminder_list timers_among(const reminder_list& reminders) {
  reminder_list out;
  std::copy_if(reminders.begin(), reminders.end(), std::back_inserter(out),
               [](const delivery& x) { return !x.is_timeout(); });
  return out;
}

inline bool is_repeating(const delivery& timer) {
  const auto kind = timer.open().kind;
  return kind == kv::envelope_kind::periodic_reminder || kind == kv::envelope_kind::cron_reminder;
}

/// For a reminder that fails, returns the time of the occurrence, not of the next retry.
inline std::uint64_t occurrence_ms(const delivery& timer) noexcept {
  return timer.phase_ms.value_or(timer.due_ms);
}

/// Omits the due times that advance by themselves, which would leave no time for a repair.
inline std::uint64_t timers_digest(const reminder_list& timers) {
  std::uint64_t sum = 0;
  for (const auto& timer : timers) {
    base::hasher hash;
    hash.add(timer.reminder);
    hash.add(timer.message.view());
    hash.add(timer.is_failing() || is_repeating(timer) ? UINT64_MAX : timer.due_ms);
    sum += hash.value();
  }
  return sum;
}

/// Returns the digest without the timers, which is the stamp in an export of release 0.7.0.
/// O(size of the entity).
inline std::uint64_t entity_digest(std::string_view state, const row_map& rows) {
  const auto digest_of = [](std::string_view row_key, std::string_view value) {
    base::hasher hash;
    hash.add(row_key);
    hash.add(value);
    return hash.value();
  };
  auto sum = state.empty() ? 0 : digest_of({}, state);
  for (const auto& [key, value] : rows)
    sum += digest_of(key, value.view());
  return sum;
}

inline std::uint64_t stamp_of(const entity_content& entity) {
  return entity_digest(entity.state.view(), entity.rows) + timers_digest(entity.timers);
}

inline constexpr std::size_t stamp_digits = 16;

inline std::string write_stamp(std::uint64_t digest) {
  return base::fixed_hex(digest, stamp_digits);
}

inline std::optional<std::uint64_t> read_stamp(std::string_view text) {
  std::uint64_t out = 0;
  const auto* const end = text.data() + text.size();
  return text.size() == stamp_digits && std::from_chars(text.data(), end, out, 16).ptr == end
           ? std::optional{out}
           : std::nullopt;
}

} // namespace quorate::durable
