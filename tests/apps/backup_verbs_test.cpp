// Tests the subcommands `backup save`, `verify`, `show`, `restore` and `resume`.
#include "quorate/queue.hpp"
#include "tests/apps/command_cluster.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>

namespace quorate::app {

namespace {

using testing::HasSubstr;

TEST(backup_verbs, save_a_store_and_restore_it) {
  const temporary_directory directory;
  const auto file = directory / "a.backup";
  command_cluster quorate{1};
  quorate.run({"kv", "put", "greeting", "hello"});
  const auto saved = quorate.run({"backup", "save", file, "--json"}).object();
  EXPECT_EQ(saved["keys"], 1) << saved;
  EXPECT_EQ(quorate.run({"backup", "verify", file, "--json"}).object()["cluster"],
            saved["cluster"]);
  const auto shown = quorate.run({"backup", "show", file});
  EXPECT_THAT(shown.out, HasSubstr("saved")) << shown;
  EXPECT_THAT(shown.out, HasSubstr(saved["cluster"].get<std::string>()));
  std::ofstream{directory / "node.conf"} << "name = n1\ndata-dir = " << directory / "n1"
                                         << "\nlisten = 127.0.0.1:7400\n";
  const auto made = quorate.run(
    {"backup", "restore", file, "--config", directory / "node.conf", "--json"});
  ASSERT_EQ(made.code, exit_ok) << made;
  EXPECT_EQ(made.object()["changed"], true);
  EXPECT_GT(made.object()["revision"], saved["revision"]);
  const auto again = quorate.run(
    {"backup", "restore", file, "--name", "n1", "--data-dir", directory / "n1"});
  EXPECT_EQ(again.code, exit_ok) << again;
  EXPECT_THAT(again.out, HasSubstr("Nothing was changed"));
  const auto other = quorate.run(
    {"backup", "restore", file, "--name", "n2", "--data-dir", directory / "n1"});
  EXPECT_EQ(other.code, exit_refused) << other;
}

TEST(backup_verbs, restore_a_copy_and_name_its_pauses) {
  const temporary_directory directory;
  const auto file = directory / "a.backup";
  command_cluster quorate{1};
  ASSERT_TRUE(queue(quorate.nodes().client(), "mails").pause());
  ASSERT_EQ(quorate.run({"backup", "save", file}).code, exit_ok);
  const auto restore = [&](const char* folder, const char* flag) {
    return quorate.run({"backup", "restore", file, "--name", "n1", "--data-dir", directory / folder,
                        flag, "--json"});
  };
  const auto made = restore("copy", "--copy").object();
  EXPECT_EQ(made["copy"], true) << made;
  EXPECT_EQ(made["paused_queues"], nlohmann::json::array({"mails"}));
  EXPECT_EQ(restore("copy", "--copy").object()["changed"], false);
  EXPECT_EQ(restore("plain", "--keep-revision").object()["copy"], false);
  EXPECT_EQ(restore("plain", "--copy").code, exit_refused);
  EXPECT_EQ(restore("copy", "--keep-revision").code, exit_refused);
  EXPECT_THAT(
    quorate.run({"backup", "restore", file, "--name=n1", "--data-dir", directory / "3"}).out,
    HasSubstr("mails.\nWhen their jobs and deliveries may run, run 'quorate backup resume'."));
}

TEST(backup_verbs, resume_the_pauses_of_a_restore_which_status_reports) {
  command_cluster quorate{1};
  quorate.run({"kv", "put", "_quorate/1/claims/mails/paused", "schedules"});
  quorate.run({"kv", "put", "_quorate/1/restored/queues/mails", ""});
  EXPECT_THAT(quorate.run({"status"}).out, HasSubstr("quorate backup resume"));
  EXPECT_EQ(quorate.run({"status", "--json"}).object()["all_healthy"], false);
  EXPECT_EQ(quorate.run({"backup", "resume", "--json"}).object()["queues"],
            nlohmann::json::array({"mails"}));
  EXPECT_THAT(quorate.run({"backup", "resume"}).out, HasSubstr("Nothing is paused"));
  EXPECT_THAT(quorate.run({"status"}).out, testing::Not(HasSubstr("quorate backup resume")));
}

TEST(backup_verbs, save_history_only_on_request) {
  command_cluster quorate{1};
  quorate.run({"kv", "put", "greeting", "an erased secret"});
  quorate.run({"kv", "del", "greeting"});
  EXPECT_THAT(quorate.run({"backup", "save", "-"}).out, testing::Not(HasSubstr("erased secret")));
  EXPECT_THAT(quorate.run({"backup", "save", "-", "--with-history"}).out,
              HasSubstr("erased secret"));
}

TEST(backup_verbs, keep_the_marker_of_a_copy_which_status_shows) {
  const temporary_directory directory;
  const auto file = directory / "a.backup";
  command_cluster quorate{1};
  EXPECT_EQ(quorate.run({"status", "--json"}).object()["copy"], false);
  quorate.run({"kv", "put", "_quorate/1/copy", ""});
  EXPECT_EQ(quorate.run({"status", "--json"}).object()["copy"], true);
  EXPECT_THAT(quorate.run({"status"}).out, HasSubstr("COPY"));
  ASSERT_EQ(quorate.run({"backup", "save", file}).code, exit_ok);
  const auto made = quorate.run(
    {"backup", "restore", file, "--name", "n1", "--data-dir", directory / "n1", "--json"});
  EXPECT_EQ(made.object()["copy"], true) << made;
  EXPECT_THAT(made.err, HasSubstr("quorate kv del _quorate/1/copy"));
}

TEST(backup_verbs, save_a_valid_backup_to_standard_output) {
  const temporary_directory directory;
  command_cluster quorate{1};
  const auto saved = quorate.run({"backup", "save", "-"});
  ASSERT_EQ(saved.code, exit_ok) << saved.err;
  std::ofstream{directory / "piped", std::ios::binary} << saved.out;
  EXPECT_EQ(quorate.run({"backup", "verify", directory / "piped"}).code, exit_ok);
  EXPECT_EQ(quorate.run({"backup", "save", "-", "--json"}).code, exit_usage);
}

TEST(backup_verbs, report_invalid_files_and_arguments) {
  const temporary_directory directory;
  command_line quorate;
  EXPECT_EQ(quorate.run({"backup", "show", directory / "none", "--json"}).code, exit_refused);
  std::ofstream{directory / "other"} << "something else";
  const auto other = quorate.run({"backup", "verify", directory / "other"});
  EXPECT_EQ(other.code, exit_refused);
  EXPECT_THAT(other.err, HasSubstr("isn't a quorate backup"));
  EXPECT_EQ(quorate.run({"backup", "restore", directory / "other"}).code, exit_usage);
}

} // namespace

} // namespace quorate::app
