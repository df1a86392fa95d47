// Tests the rate, size and age limits of the audit trail.
#include "runtime/driver/health/audit_trail.hpp"

#include "runtime/kv/commands.hpp"

#include <gtest/gtest.h>

namespace quorate::driver {

namespace {

TEST(audit_trail, limits_the_rate_of_denials_and_counts_the_rest) {
  audit_trail trail;
  const reply_body denial = kv::reply{make_error(errc::permission_denied)};
  trail.record_if_auditable(request_class::write, "app", kv::reply{make_error(errc::not_leader)});
  for (int i = 0; i < 100; ++i)
    trail.record_if_auditable(request_class::write, "app", denial);
  EXPECT_EQ(trail.records().size(), audit_trail::denial_records_per_window_max);
  EXPECT_EQ(trail.denied_total(), 100U);
  trail.tick(audit_trail::denial_window_ms);
  EXPECT_EQ(trail.records().back().suppressed, 100 - audit_trail::denial_records_per_window_max);
  trail.record_if_auditable(request_class::read, "app", denial);
  EXPECT_EQ(trail.records().back().operation, "read");
}

TEST(audit_trail, is_bounded_in_count_size_and_time) {
  auth::session_change change;
  change.content = {auth::operation::add_user, std::string(1'000, 'u')};
  const applied_auth_change applied{log_index{1}, 1, kv::make_auth_entry(change)};
  audit_trail trail;
  for (std::size_t i = 0; i <= audit_trail::records_max; ++i)
    trail.record_if_auditable(applied);
  const auto records = trail.records();
  ASSERT_EQ(records.size(), audit_trail::records_max);
  EXPECT_EQ(records.front().number, 2U);
  EXPECT_EQ(records.front().user, std::string(256, 'u') + "...");
  trail.tick(audit_trail::retention_ms + 1);
  EXPECT_TRUE(trail.records().empty());
}

} // namespace

} // namespace quorate::driver
