// Where the store has what processes share about their work: which of them are there, and who does
// which shard.
//
// Thread safety: functions without shared state.
#pragma once

#include "messages/txn.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/kv/key_names.hpp"

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::sharding {

using kv::escaped;
using kv::unescaped;

/// Of the processes that are there; each key hangs on its process's lease.
std::string processes_prefix();
std::string key_of_process(std::string_view name);
/// Has the value `announced_no` while the process has no `presence`. Release 0.3.0 doesn't write
/// it.
std::string key_of_announcement(std::string_view name);
inline constexpr std::string_view announced_no = "no";

/// What a key of a set of shards is about.
enum class shard_key_kind : std::uint8_t {
  count,       ///< The `shard_layout`.
  step,        ///< How many changes the plan has had.
  member,      ///< A process that takes part. Hangs on its lease.
  successor,   ///< A process that waits until the former one of its name is gone. On its lease.
  deaths,      ///< How often a process has ended without giving back what it had.
  assigned,    ///< A shard that the plan gives to a process.
  held,        ///< A shard that a process has. Hangs on its lease.
  quota,       ///< The most shards that a failing process accepts. Attached to its lease.
  unreachable, ///< A caller can't connect to a process. Attached to the caller's lease.
  evicted,     ///< An operator has evicted a process.
};

struct shard_key {
  shard_key_kind kind{};
  std::string process;      ///< Unless it is about the whole set, or `held`.
  std::uint32_t number = 0; ///< Of `assigned` and `held`.
  std::string reporter{};   ///< The caller that wrote an `unreachable` key.
};

/// The keys of the shards of one name.
class shard_keys {
public:
  explicit shard_keys(std::string_view name);

  const std::string& prefix() const noexcept {
    return prefix_;
  }
  std::string count() const {
    return prefix_ + "count";
  }
  std::string step() const {
    return prefix_ + "step";
  }
  std::string members() const {
    return prefix_ + "member/";
  }
  std::string member(std::string_view process) const {
    return members() + escaped(process);
  }
  std::string successor(std::string_view process) const {
    return prefix_ + "heir/" + escaped(process);
  }
  std::string deaths(std::string_view process) const {
    return prefix_ + "deaths/" + escaped(process);
  }
  std::string assigned(std::string_view process) const {
    return prefix_ + "assigned/" + escaped(process) + '/';
  }
  std::string assigned(std::string_view process, std::uint32_t number) const;
  std::string quota(std::string_view process) const {
    return prefix_ + "quota/" + escaped(process);
  }
  std::string evicted(std::string_view process) const {
    return prefix_ + "evicted/" + escaped(process);
  }
  /// Without `process`, the prefix of all reports of `reporter`.
  std::string unreachable(std::string_view reporter, std::string_view process = {}) const {
    return prefix_ + "unreachable/" + escaped(reporter) + '/' + escaped(process);
  }
  std::string held() const {
    return prefix_ + "held/";
  }
  std::string held(std::uint32_t number) const;
  /// Who has what, and what members say of themselves: all that a reader needs.
  kv::key_range held_and_members() const;

  /// None: the key has another form, so somebody else has written it.
  std::optional<shard_key> parse(std::string_view key) const;

private:
  std::string prefix_;
};

/// What a member says of itself: `WEIGHT ADDRESS VALUE`. The address is where it takes calls, or
/// `-`.
struct member_value {
  std::uint32_t weight = 0;
  std::string address;
  std::string value;
};

std::string to_text(const member_value& x);
std::optional<member_value> read_member_value(std::string_view text);

/// `64` or `64 mixed`. Release 0.3.0 compares this text, so it can't join a set with another hash.
std::string to_text(const shard_layout& layout);
std::optional<shard_layout> read_layout(std::string_view text);

/// A number that stands alone in a value. None: something else does.
std::optional<std::uint64_t> read_number(std::string_view text);

} // namespace quorate::sharding
