// `backup save`, `verify`, `show` and `restore`.
#include "tests/apps/command_cluster.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <fstream>
#include <string>

namespace quorate::app {

namespace {

using testing::HasSubstr;

TEST(backup_verbs, save_a_store_and_restore_it) {
  const temporary_directory where;
  const auto file = where / "a.backup";
  command_cluster quorate{1};
  quorate.run({"kv", "put", "greeting", "hello"});
  const auto saved = quorate.run({"backup", "save", file, "--json"}).object();
  EXPECT_EQ(saved["keys"], 1) << saved;
  EXPECT_EQ(quorate.run({"backup", "verify", file, "--json"}).object()["cluster"],
            saved["cluster"]);
  const auto shown = quorate.run({"backup", "show", file});
  EXPECT_THAT(shown.out, HasSubstr("saved")) << shown;
  EXPECT_THAT(shown.out, HasSubstr(saved["cluster"].get<std::string>()));
  std::ofstream{where / "node.conf"} << "name = n1\ndata-dir = " << where / "n1"
                                     << "\nlisten = 127.0.0.1:7400\n";
  const auto made = quorate.run(
    {"backup", "restore", file, "--config", where / "node.conf", "--json"});
  ASSERT_EQ(made.code, exit_ok) << made;
  EXPECT_EQ(made.object()["changed"], true);
  EXPECT_GT(made.object()["revision"], saved["revision"]);
  const auto again = quorate.run(
    {"backup", "restore", file, "--name", "n1", "--data-dir", where / "n1"});
  EXPECT_EQ(again.code, exit_ok) << again;
  EXPECT_THAT(again.out, HasSubstr("Nothing was changed"));
  const auto other = quorate.run(
    {"backup", "restore", file, "--name", "n2", "--data-dir", where / "n1"});
  EXPECT_EQ(other.code, exit_refused) << other;
}

TEST(backup_verbs, write_to_standard_output_what_can_be_read_again) {
  const temporary_directory where;
  command_cluster quorate{1};
  const auto saved = quorate.run({"backup", "save", "-"});
  ASSERT_EQ(saved.code, exit_ok) << saved.err;
  std::ofstream{where / "piped", std::ios::binary} << saved.out;
  EXPECT_EQ(quorate.run({"backup", "verify", where / "piped"}).code, exit_ok);
  EXPECT_EQ(quorate.run({"backup", "save", "-", "--json"}).code, exit_usage);
}

TEST(backup_verbs, say_what_is_wrong) {
  const temporary_directory where;
  command_line quorate;
  EXPECT_EQ(quorate.run({"backup", "show", where / "none", "--json"}).code, exit_refused);
  std::ofstream{where / "other"} << "something else";
  const auto other = quorate.run({"backup", "verify", where / "other"});
  EXPECT_EQ(other.code, exit_refused);
  EXPECT_THAT(other.err, HasSubstr("isn't a quorate backup"));
  EXPECT_EQ(quorate.run({"backup", "restore", where / "other"}).code, exit_usage);
}

} // namespace

} // namespace quorate::app
