// Tests the log lines about unreachable members, the audit trail, and exceptions.
#include "service/diagnostics_log.hpp"

#include "actors/process/callbacks/user_callbacks.hpp"
#include "service/log_fields.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <stdexcept>

namespace quorate::service {

namespace {

using testing::ElementsAre;
using testing::IsEmpty;

struct diagnostics_log_test : testing::Test {
  diagnostics_log log_under_test{std::chrono::hours{1}};
  diagnostics_log::clock::time_point now;
  node_diagnostics diagnostics;

  std::vector<std::string> advance_and_collect_lines() {
    std::vector<std::string> texts;
    for (const auto& line :
         log_under_test.make_lines_for_changes(diagnostics, now += std::chrono::seconds{1}))
      texts.push_back(log_text(line.fields, log_format::text));
    return texts;
  }
};

TEST_F(diagnostics_log_test, logs_refused_nested_calls_with_a_rate_limit) {
  diagnostics.refused_nested_calls = 3;
  EXPECT_THAT(advance_and_collect_lines(),
              ElementsAre(testing::StartsWith("event=calls refused_nested=3 ")));
  diagnostics.refused_nested_calls = 7;
  EXPECT_THAT(advance_and_collect_lines(), IsEmpty());
  now += std::chrono::seconds{10};
  EXPECT_THAT(advance_and_collect_lines(),
              ElementsAre(testing::StartsWith("event=calls refused_nested=4 ")));
}

TEST_F(diagnostics_log_test, log_a_members_outage_once_even_across_a_lost_quorum) {
  diagnostics.members = {{node_id{4}, "db2", "db2:1", true, true, 2'000}};
  auto& reachable = diagnostics.members[0].reachable;
  EXPECT_THAT(advance_and_collect_lines(), IsEmpty());
  reachable = false;
  EXPECT_THAT(
    advance_and_collect_lines(),
    ElementsAre("event=member_unreachable name=db2 node=id:4 address=db2:1 role=voter silent_s=2"));
  diagnostics.waits_for = make_error(errc::no_leader);
  reachable.reset();
  EXPECT_THAT(advance_and_collect_lines(), IsEmpty());
  reachable = false;
  EXPECT_THAT(advance_and_collect_lines(), IsEmpty());
  reachable = true;
  EXPECT_THAT(
    advance_and_collect_lines(),
    ElementsAre("event=member_reachable name=db2 node=id:4 address=db2:1 role=voter silent_s=5"));
  EXPECT_THAT(advance_and_collect_lines(), IsEmpty());
}

TEST_F(diagnostics_log_test, log_each_audit_record_once_and_report_gaps) {
  diagnostics.audit = {{3, audit_kind::auth_change, "add_user", "root", "a\nlevel=error"}};
  EXPECT_THAT(advance_and_collect_lines(),
              ElementsAre("event=audit_gap left_out=2",
                          R"(event=auth_change operation=add_user user="a\nlevel=error" by=root)"));
  EXPECT_THAT(advance_and_collect_lines(), IsEmpty());
}

TEST(log, keeps_the_exception_of_a_callback_on_one_line) {
  testing::internal::CaptureStderr();
  api::call_and_catch_all([](void*) { throw std::invalid_argument{"x\nlevel=error \x1b[2J"}; },
                          nullptr);
  EXPECT_EQ(testing::internal::GetCapturedStderr(),
            "quorate: a callback has thrown: x\\nlevel=error \\x1b[2J\n");
}

} // namespace

} // namespace quorate::service
