// The fixture for store benchmarks: 100,000 keys with values of 256 bytes, and a writer.
#pragma once

#include "messages/txn.hpp"
#include "runtime/kv/sessions.hpp"
#include "runtime/kv/store.hpp"

#include <cstdint>
#include <string>

namespace quorate::micro {

inline constexpr std::uint64_t store_key_count = 100'000;

std::string key_of(std::uint64_t number);

/// Maps consecutive sequence numbers deterministically to widely spaced keys.
std::uint64_t scattered_key_number(std::uint64_t sequence);

/// Returns an encoded put of the next key, as a client would send it.
shared_bytes encode_put_command(std::uint64_t sequence);

/// A store that receives writes as a replica does: encoded, and through a session.
class populated_store {
public:
  /// Creates all keys. If `with_history` is set, records history from the first write.
  explicit populated_store(bool with_history);

  kv::write_result put_next_key();
  kv::change_result execute_txn(kv::txn transaction);

  /// Writes until the history reaches its default size limit. `put_and_compact` then keeps the size
  /// steady, as a leader does.
  void fill_history();
  kv::write_result put_and_compact();

  const kv::store& content() const noexcept {
    return store_;
  }
  kv::store& content() noexcept {
    return store_;
  }

private:
  kv::store store_;
  kv::sessions sessions_;
  std::uint64_t sequence_ = 0;
};

} // namespace quorate::micro
