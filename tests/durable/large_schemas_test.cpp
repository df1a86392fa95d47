// The cost of a message, a question and a reply doesn't depend on the size of their schemas.
#include "quorate/quorate.hpp"
#include "runtime/durable/keys.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <optional>
#include <string>
#include <vector>

namespace quorate::large_schemas {
namespace {

using testing::HasSubstr;

/// Can contain 2^Depth - 1 structs.
template <int Depth>
struct tree {
  std::vector<tree<Depth - 1>> left{};
  std::vector<tree<Depth - 1>> right{};
  QUORATE_SCHEMA("tree", 1, left, right)
};
template <>
struct tree<1> {
  int leaf = 0;
  QUORATE_SCHEMA("tree", 1, leaf)
};

template <int Depth>
struct order {
  using reply = order;
  int id = 0;
  std::optional<tree<Depth>> details{};
  QUORATE_SCHEMA("order", 1, id, details)
};
struct newer_order {
  using reply = newer_order;
  int id = 0;
  std::optional<tree<8>> details{};
  std::string currency = "EUR";
  QUORATE_SCHEMA("order", 1, id, details, currency)
};
struct conflicting_order {
  unsigned id = 0;
  std::optional<tree<8>> details{};
  QUORATE_SCHEMA("order", 1, id, details)
};
struct sum {
  using reply = int;
  int value = 0;
  QUORATE_SCHEMA("sum", 1, value)
};
struct start {
  QUORATE_SCHEMA("start", 1)
};

class a_large_schema : public testing::Test {
protected:
  template <class State>
  durable_entities join(const std::string& set, const durable_behavior<State>& behavior) {
    durable_options options;
    options.shards.count = 1;
    options.on_problem = [this](const std::string&, const error& problem) {
      conflict_count += problem.message.contains("conflicts") ? 1 : 0;
    };
    return durable_entities::join(store, set, behavior, options).value();
  }
  template <class Order>
  durable_entities join_receivers(const std::string& set) {
    return join(set, durable_behavior<sum>{}.on<Order>(
                       [](auto& self, const Order& x) { return Order{self->value += x.id}; }));
  }
  /// Each `start` asks the entity `k` of `receivers`.
  template <class Order>
  durable_entities join_askers(const std::string& set, const std::string& receivers,
                               const Order& question) {
    durable_behavior<sum> behavior;
    behavior.on<start>([receivers, question](auto& self, const start&) {
      self.ask(entity_ref<Order>{receivers, "k"}, question);
    });
    behavior.on_reply<Order>([](auto& self, const Order& asked, const result<Order>& reply) {
      self->value += reply ? 10 * asked.id + reply->id : 0;
    });
    behavior.on_read<sum>([](const auto& self, const sum&) { return self->value; });
    return join(set, behavior);
  }
  std::size_t bytes_in(const std::string& set, durable::folder kind) {
    std::size_t out = 0;
    const auto found = store.range(prefix(durable::set_keys{set}.prefix(kind))).value();
    for (const auto& entry : found.entries)
      out += entry.key.size() + entry.value.size();
    return out;
  }

  /// Returns the stored bytes of a waiting question, of its asker's record, and of its reply.
  template <int Depth>
  std::vector<std::size_t> costs_of() {
    const auto askers = "askers" + std::to_string(Depth);
    const auto receivers = "receivers" + std::to_string(Depth);
    const auto asker = join_askers(askers, receivers, order<Depth>{1});
    asker.request("k", start{}).value();
    std::vector out{bytes_in(receivers, durable::folder::inbox),
                    bytes_in(askers, durable::folder::open)};
    pause_durable_set(store, askers).value();
    const auto receiver = join_receivers<order<Depth>>(receivers);
    EXPECT_TRUE(wait_until([&] { return bytes_in(askers, durable::folder::inbox) != 0; }));
    out.push_back(bytes_in(askers, durable::folder::inbox));
    resume_durable_set(store, askers).value();
    EXPECT_TRUE(wait_until([&] { return asker.request("k", sum{}).value() == 11; }));
    return out;
  }

  std::atomic<int> conflict_count{0};
  local_cluster cluster = start_single_node();
  client store = cluster.client();
};

TEST_F(a_large_schema, costs_no_more_than_a_flat_one) {
  const auto flat = costs_of<1>();
  const auto large = costs_of<8>();
  for (std::size_t i = 0; i < flat.size(); ++i)
    EXPECT_LE(large[i], flat[i] * 12 / 10) << i;
}

TEST_F(a_large_schema, of_another_release_is_found_in_the_store) {
  const auto asker = join_askers("askers", "receivers", newer_order{1});
  ASSERT_TRUE(asker.request("k", start{}));
  EXPECT_EQ(list_durable_items(store, "receivers", durable_item_kind::message)->items.at(0).json,
            R"({"id":1,"details":null,"currency":"EUR"})");
  const auto receiver = join_receivers<order<8>>("receivers");
  EXPECT_TRUE(wait_until([&] { return asker.request("k", sum{}).value() == 11; }));

  durable_behavior<sum> sender;
  sender.on<start>(
    [](auto& self, const start&) { self.send("receivers", "k", conflicting_order{1}); });
  ASSERT_TRUE(join("senders", sender).request("k", start{}));
  EXPECT_TRUE(wait_until([&] { return conflict_count != 0; }));
  EXPECT_NE(bytes_in("receivers", durable::folder::inbox), 0U) << "The message waits.";
  EXPECT_EQ(bytes_in("receivers", durable::folder::dead), 0U);
}

TEST_F(a_large_schema, of_a_caller_survives_its_hosts_and_the_loss_of_its_record) {
  const auto caller = durable_entities::connect(store, "receivers", 1).value();
  const auto records = prefix("_quorate/1/entities/receivers/schema/");
  int total = 0;
  for (const bool loses_record : {false, true, false}) {
    const auto host = join_receivers<order<8>>("receivers");
    for (int request = 0; request < 3; ++request) {
      const auto key = std::to_string(++total);
      EXPECT_EQ(caller.request("k", newer_order{1}, {key}).value().id, total);
    }
    EXPECT_THAT(caller.request("k", newer_order{1, {}, "USD"}).error().message, HasSubstr("lacks"));
    EXPECT_EQ(store.range(records)->entries.size(), 1U);
    if (loses_record)
      store.erase(erase_request{records}).value();
  }
}

} // namespace
} // namespace quorate::large_schemas
