// A fixture for tests that write to a simulated cluster in sessions of their own.
#pragma once

#include "runtime/kv/commands.hpp"
#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <cstddef>
#include <cstdint>
#include <utility>

namespace quorate::driver {

class cluster_fixture : public ::testing::Test {
protected:
  kv::session_id open_session() {
    const auto reply = cluster_.ask<kv::reply>(cluster_.leader(),
                                               kv::request{kv::open_session_request{}});
    return std::get<kv::session_opened>(reply.value()).session;
  }

  kv::reply write(kv::session_id session, kv::write content) {
    const auto request = kv::make_write_request({session, ++sequence_, 1, std::move(content)});
    return cluster_.ask<kv::reply>(cluster_.leader(), kv::request{request}).value();
  }

  /// Sends a change without waiting for its reply.
  void submit(kv::session_id session, kv::change content) {
    const auto request = kv::make_change_request({session, ++sequence_, 1, std::move(content)});
    cluster_.world.ask(cluster_.leader(), kv::store_request{request}, nullptr);
  }

  const machine::machine& state_of(std::size_t node) const {
    return *cluster_.world.at(node).node->state_machine();
  }
  bool has_lease(lease_id id) {
    return state_of(cluster_.leader()).store().leases().find(id) != nullptr;
  }

  cluster cluster_;
  std::uint64_t sequence_ = 0;
};

} // namespace quorate::driver
