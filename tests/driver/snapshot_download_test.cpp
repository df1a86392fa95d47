// Tests snapshot downloads from a replica of a running cluster.
#include "runtime/driver/snapshots/snapshot_download.hpp"

#include "tests/driver/cluster.hpp"

#include <gtest/gtest.h>

#include <string>
#include <variant>

namespace quorate::driver {
namespace {

constexpr kv::image_id first_download{71};
constexpr kv::image_id second_download{72};

kv::store_reply request_part(cluster& c, std::size_t node, kv::image_id id,
                             std::uint64_t offset = 0) {
  const auto reply = c.ask<kv::store_reply>(node,
                                            kv::store_request{kv::image_request{id, "", offset}});
  return reply.value_or(kv::store_reply{kv::refusal{make_error(errc::no_leader), {}}});
}

errc refusal_code_of(const kv::store_reply& x) {
  const auto* refused = std::get_if<kv::refusal>(&x);
  return refused != nullptr ? refused->reason.code : errc::none;
}

/// Polls until the snapshot is complete, and returns its first part.
kv::image_part download_first_part(cluster& c, std::size_t node, kv::image_id id = first_download) {
  for (int i = 0; i < 200; ++i) {
    const auto reply = request_part(c, node, id);
    const auto* part = std::get_if<kv::image_part>(&reply);
    if (part == nullptr)
      break;
    if (part->image_bytes != 0)
      return *part;
    c.world.run_for(sim::ms(10));
  }
  ADD_FAILURE() << "there is no image";
  return {};
}

machine::machine load_state(const kv::image_part& x) {
  EXPECT_EQ(x.content.size(), x.image_bytes);
  auto out = machine::machine::load(x.content.view(), {x.metadata->applied_index, term{1}});
  EXPECT_TRUE(out) << to_string(out.error());
  return out ? std::move(*out) : machine::machine{};
}

TEST(a_snapshot_download, from_any_replica_includes_all_acknowledged_writes) {
  cluster c;
  c.found(3);
  for (const auto node : {c.follower(), c.leader()})
    for (int i = 1; i <= 3; ++i) {
      const auto value = std::to_string(node) + " " + std::to_string(i);
      c.put("k", value);
      const auto part = download_first_part(
        c, node, kv::image_id{100 * (node + 1) + static_cast<unsigned>(i)});
      ASSERT_TRUE(part.metadata);
      const auto state = load_state(part);
      EXPECT_EQ(state.store().get("k").value, shared_bytes{value});
      EXPECT_EQ(state.state_hash(), part.metadata->state_hash);
      EXPECT_EQ(part.metadata->key_count, state.store().size());
      EXPECT_EQ(part.metadata->store_revision, state.store().current_revision());
      EXPECT_FALSE(part.node_address.empty());
      // A request at the end offset releases the snapshot for the next download.
      EXPECT_EQ(
        refusal_code_of(request_part(
          c, node, kv::image_id{100 * (node + 1) + static_cast<unsigned>(i)}, part.image_bytes)),
        errc::none);
    }
}

TEST(a_snapshot_download, is_consistent_despite_concurrent_writes) {
  cluster c;
  c.defaults.snapshot_step_bytes = 100;
  c.found(3);
  for (int i = 0; i < 30; ++i)
    c.put("key " + std::to_string(i), "before");
  const auto node = c.follower();
  ASSERT_EQ(refusal_code_of(request_part(c, node, first_download)), errc::none);
  for (int i = 0; i < 30; ++i)
    c.put("key " + std::to_string(i), "after");
  const auto part = download_first_part(c, node);
  ASSERT_TRUE(part.metadata);
  const auto state = load_state(part);
  EXPECT_EQ(state.state_hash(), part.metadata->state_hash);
  bool after_ends = false;
  for (int i = 0; i < 30; ++i) { // The keys were written in this order.
    const auto value = state.store().get("key " + std::to_string(i)).value;
    ASSERT_TRUE(value);
    after_ends |= *value == shared_bytes{"before"};
    EXPECT_EQ(*value == shared_bytes{"before"}, after_ends) << i;
  }
}

TEST(a_snapshot_download, excludes_other_downloads_until_it_times_out) {
  cluster c;
  c.found(1);
  c.put("k", "v");
  download_first_part(c, 0);
  EXPECT_EQ(refusal_code_of(request_part(c, 0, second_download)), errc::overloaded);
  EXPECT_EQ(refusal_code_of(request_part(c, 0, second_download, 5)), errc::deadline_exceeded);
  c.world.run_for(sim::ms(snapshot_download::idle_timeout_ms + 100));
  EXPECT_EQ(refusal_code_of(request_part(c, 0, first_download, 5)), errc::deadline_exceeded)
    << "it is gone";
  download_first_part(c, 0, second_download);
}

TEST(a_snapshot_download, is_not_restarted_by_a_late_request) {
  cluster c;
  c.found(1);
  download_first_part(c, 0);
  request_part(c, 0, first_download, UINT64_MAX);
  EXPECT_EQ(refusal_code_of(request_part(c, 0, first_download)), errc::deadline_exceeded);
  download_first_part(c, 0, second_download);
}

TEST(a_snapshot_download, fails_after_a_node_restart) {
  cluster c;
  c.found(3);
  const auto node = c.follower();
  download_first_part(c, node);
  c.restart(node);
  ASSERT_TRUE(c.settles());
  EXPECT_EQ(refusal_code_of(request_part(c, node, first_download, 5)), errc::deadline_exceeded);
}

} // namespace
} // namespace quorate::driver
