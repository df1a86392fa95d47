// Tests the subcommands `backup save`, `verify`, `show` and `restore`.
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
