// The store that its benchmarks work on: 100,000 keys with values of 256 bytes, and a writer.
#pragma once

#include "messages/txn.hpp"
#include "runtime/kv/sessions.hpp"
#include "runtime/kv/store.hpp"

#include <cstdint>
#include <string>

namespace quorate::micro {

inline constexpr std::uint64_t keys = 100'000;

std::string key_of(std::uint64_t number);

/// Keys far from each other, in an order that is always the same.
std::uint64_t next_key(std::uint64_t sequence);

/// A put of the next key, as a client makes it.
shared_bytes command_of(std::uint64_t sequence);

/// A store as a replica has it: what is written comes encoded, through a session.
class populated_store {
public:
  /// All keys are there. `with_history`: everything since the first one, too.
  explicit populated_store(bool with_history);

  kv::write_result put();
  kv::change_result change(kv::txn transaction);

  /// Writes until there is as much history as is kept by default, and then a write frees as much as
  /// it makes. From then on, `put_and_compact` keeps it so, as a leader does.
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
