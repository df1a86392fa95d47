// Tests the input, output and errors of `kv call`.
#include "tests/apps/command_cluster.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>

namespace quorate::app {

namespace {

TEST(kv_call, prints_the_result_or_the_error) {
  cluster_shape shape;
  shape.procedures["echo"] = [](procedure_call& call) { return '<' + call.input() + '>'; };
  shape.procedures["refuse"] = [](procedure_call&) -> result<std::string> {
    return make_error(errc::procedure_failed, "Not today.");
  };
  command_cluster c{1, shape};
  EXPECT_EQ(c.run({"kv", "call", "echo", "a b"}).out, "<a b>");
  EXPECT_EQ(c.run({"kv", "call", "echo"}).out, "<>");
  EXPECT_EQ(c.run({"kv", "call", "echo", "-"}, "typed\n").out, "<typed\n>");
  EXPECT_EQ(c.run({"kv", "call", "echo", "x", "--json"}).object().value("answer", ""), "<x>");
  const auto refused = c.run({"kv", "call", "refuse"});
  EXPECT_EQ(refused.code, exit_refused) << refused;
  EXPECT_THAT(refused.err, testing::HasSubstr("Not today."));
  EXPECT_THAT(c.run({"kv", "call", "other"}).err, testing::HasSubstr("unknown_procedure"));
}

} // namespace

} // namespace quorate::app
