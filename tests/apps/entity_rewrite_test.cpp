// Tests `entity rewrite`.
#include "quorate/durable.hpp"
#include "quorate/durable/inspection.hpp"
#include "tests/apps/command_cluster.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace quorate::app {

namespace {

template <std::uint32_t Version>
struct gauge_reading {
  int value = 0;
  QUORATE_SCHEMA("gauge", Version, value)
};

template <std::uint32_t Version>
durable_entities host_gauge(command_cluster& quorate, const std::string& key) {
  using state = gauge_reading<Version>;
  durable_behavior<state> behavior;
  behavior.template on<state>([](auto& self, const state&) { self.save(); });
  durable_options options;
  options.database = quorate.database;
  const auto store = quorate.nodes().client();
  auto out = durable_entities::join(store, "s", behavior, options).value();
  EXPECT_TRUE(out.request(key, state{}));
  return out;
}

TEST(entity_verbs, rewrite_prints_the_types_and_names_unreadable_states) {
  command_cluster quorate{1};
  EXPECT_EQ(quorate.run({"entity", "rewrite", "s"}).code, exit_refused);
  {
    const auto first = host_gauge<1>(quorate, "old\xff");
    EXPECT_EQ(quorate.run({"entity", "rewrite", "s"}).out, "1 state rewritten as gauge/1.\n");
    quorate.environment["QUORATE_POSTGRES"] = "postgresql://";
    const auto complete = quorate.run({"entity", "rewrite", "s"});
    EXPECT_EQ(complete.code, exit_ok);
    EXPECT_EQ(complete.out, "1 state rewritten as gauge/1.\n");
  }
  const auto second = host_gauge<2>(quorate, "new");
  const auto partial = quorate.run({"entity", "rewrite", "s", "--json"});
  EXPECT_EQ(partial.code, exit_failed);
  EXPECT_THAT(partial.err, testing::HasSubstr("'gauge' version 1"));
  EXPECT_EQ(partial.object()["types"][0]["type"], "gauge/2");
  EXPECT_EQ(partial.object()["failed"], 1);
  EXPECT_EQ(partial.object()["failures"][0]["key_encoding"], "base64");
}

} // namespace

} // namespace quorate::app
