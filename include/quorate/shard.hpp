// The types that a shard's owner receives in its callbacks: the shard, and incoming calls.
#pragma once

#include <quorate/export.hpp>
#include <quorate/fencing_token.hpp>
#include <quorate/result.hpp>
#include <quorate/txn.hpp>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <utility>

namespace quorate {

/// A shard that this process owns.
struct shard {
  std::uint32_t number = 0;
  fencing_token token{}; ///< Increases with each new owner.
  /// A transaction condition that is true only while this owner still holds the shard.
  comparison still_held{};
};

/// A call to the owner of a key's shard (`shard_callbacks::on_call`).
///
/// Thread safety: `reply` and `allow_next_call` may be called from any thread.
class QUORATE_EXPORT incoming_call {
public:
  class QUORATE_LOCAL state;
  explicit incoming_call(std::shared_ptr<state> implementation);
  incoming_call(incoming_call&&) noexcept;
  incoming_call& operator=(incoming_call&&) noexcept;
  /// If the call wasn't answered, the caller gets `outcome_unknown`.
  ~incoming_call();

  /// Returns the key that was called.
  std::string_view key() const noexcept;
  /// Returns the caller's input.
  std::string_view input() const noexcept;
  /// Returns the name of the calling process.
  std::string_view caller() const noexcept;
  /// Returns the key's shard. Use its `still_held` condition to fence writes.
  const shard& owned_shard() const noexcept;

  /// Sends the reply, immediately or later. Further replies are ignored. An error reaches the
  /// caller unchanged.
  void reply(result<std::string> output);
  /// Lets the next call for this key start before this call is answered. By default, calls for one
  /// key run one at a time.
  void allow_next_call();

private:
  std::shared_ptr<state> state_;
};

} // namespace quorate
