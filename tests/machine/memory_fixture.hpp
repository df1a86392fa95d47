// A state machine at its memory limit, and builders for its writes.
#pragma once

#include "runtime/base/codec.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/machine/write_admission.hpp"
#include "runtime/membership/plan.hpp"

#include <gtest/gtest.h>

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>
#include <vector>

namespace quorate::machine::memory_fixture {

inline kv::txn_step make_put_step(const std::string& key, std::size_t bytes) {
  kv::put_step out;
  out.key = key;
  out.value = std::string(bytes, 'v');
  return out;
}

inline kv::txn_step make_erase_step(const std::string& key) {
  return kv::erase_step{kv::single_key(key), false};
}

inline kv::txn_step make_erase_range_step(std::string from, std::string to) {
  return kv::erase_step{{std::move(from), std::move(to)}, false};
}

inline kv::txn make_txn(std::vector<kv::txn_step> steps) {
  return {{{{}, std::move(steps), {}}}};
}

inline kv::comparison key_exists(const std::string& key) {
  return {kv::single_key(key), kv::compare_target::version, kv::relation::greater, 0, {}};
}

/// A single-node state machine. The default memory limit is one byte, so memory is always full.
class a_machine_at_memory_limit : public testing::Test {
public:
  a_machine_at_memory_limit() {
    const membership::initial_member self{"n1", "h1", storage_id{7, 1}, {}, membership::this_build};
    const auto bootstrap = membership::make_bootstrap_delta({fingerprint{1, 2}, "home"}, self, {})
                             .value();
    raft::entry first;
    first.kind = raft::entry_kind::membership;
    first.payload = shared_bytes{base::encode(bootstrap)};
    first.config = std::make_shared<const raft::configuration>(bootstrap.config);
    apply(std::move(first));
    session_ = std::get<kv::session_opened>(apply(kv::make_open_session_entry())).session;
  }

  shared_bytes encode_command(kv::change request) {
    ++last_sequence_;
    return kv::make_change_request({session_, last_sequence_, last_sequence_, std::move(request)})
      .command;
  }
  shared_bytes encode_command(kv::put request) {
    ++last_sequence_;
    return kv::make_write_request({session_, last_sequence_, last_sequence_, std::move(request)})
      .command;
  }

  apply_outcome apply(shared_bytes payload) {
    raft::entry next;
    next.kind = raft::entry_kind::command;
    next.payload = std::move(payload);
    return apply(std::move(next));
  }
  /// Writes a key, bypassing the memory limit.
  void put_ignoring_limit(const std::string& key, std::size_t bytes) {
    apply(encode_command(make_txn({make_put_step(key, bytes)})));
  }

  /// Returns true if the leader would propose the write.
  template <class What>
  bool is_write_accepted(What request, std::uint64_t limit = 1) {
    const auto reserve = write_admission{limit}.check(state_machine,
                                                      encode_command(std::move(request)));
    const auto code = reserve ? errc::none : reserve.error().code;
    EXPECT_TRUE(code == errc::none || code == errc::memory_full) << to_string(code);
    return code == errc::none;
  }

  /// Returns the expected memory estimate: keys and values counted twice, plus the per-key overhead
  /// and the session.
  std::uint64_t expected_memory_bytes() const {
    return 2 * state_machine.store().key_value_bytes()
           + kv::store::key_overhead_bytes * state_machine.store().size()
           + state_machine.sessions().memory_bytes();
  }

  machine state_machine;

private:
  apply_outcome apply(raft::entry next) {
    next.index = log_index{state_machine.applied().index.value + 1};
    next.entry_term = term{1};
    next.log_time_ms = 1'000;
    return state_machine.apply(next);
  }

  kv::session_id session_{};
  std::uint64_t last_sequence_ = 0;
};

} // namespace quorate::machine::memory_fixture
