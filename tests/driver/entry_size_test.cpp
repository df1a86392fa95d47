// Tests the size limit of a log entry on each path into the log.
#include "runtime/base/limits.hpp"
#include "runtime/kv/commands.hpp"
#include "tests/driver/cluster.hpp"
#include "tests/sim/clients/limit_client.hpp"

#include <gtest/gtest.h>

#include <string>

namespace quorate::driver {
namespace {

TEST(the_largest_request, is_committed_and_one_more_byte_is_refused) {
  cluster c;
  c.found(3);
  const auto opened = c.ask<kv::reply>(c.leader(), kv::request{kv::open_session_request{}});
  const auto session = std::get<kv::session_opened>(opened.value()).session;
  for (const std::size_t beyond : {1U, 0U}) {
    auto request = sim::make_txn_request_of_size(session, 1, limits::request_bytes_max + beyond);
    ASSERT_EQ(request.command.size(), limits::request_bytes_max + beyond);
    const auto reply = c.ask<kv::store_reply>(c.leader(), kv::store_request{std::move(request)});
    const auto* refusal = std::get_if<kv::refusal>(&reply.value());
    EXPECT_EQ(refusal != nullptr ? refusal->reason.code : errc::none,
              beyond != 0 ? errc::value_too_large : errc::none);
  }
  EXPECT_EQ(c.put("small", "write").outcome, errc::none);
}

TEST(the_largest_request, fits_into_an_entry_with_the_longest_user_name) {
  const principal user{proof::password, std::string(limits::name_bytes_max, 'u'), UINT64_MAX, true};
  const auto request = sim::make_txn_request_of_size(kv::session_id{1}, 1,
                                                     limits::request_bytes_max);
  EXPECT_LE(kv::prepend_principal(user, request.command).size(), limits::entry_bytes_max);
}

TEST(the_largest_entry, fits_into_a_frame) {
  raft::entry entry;
  entry.index = log_index{UINT64_MAX};
  entry.entry_term = term{UINT64_MAX};
  entry.log_time_ms = UINT64_MAX;
  entry.payload = std::string(limits::entry_bytes_max, 'x');
  EXPECT_NO_THROW(sim::require_entries_fit_in_frame({entry}));
  entry.payload = std::string(limits::frame_payload_bytes_max, 'x');
  EXPECT_ANY_THROW(sim::require_entries_fit_in_frame({entry}));
}

} // namespace
} // namespace quorate::driver
