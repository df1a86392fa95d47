// Releases with different types on one set, through the public interface.
#include "quorate/durable/rewrite.hpp"
#include "quorate/quorate.hpp"
#include "runtime/durable/records.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <map>
#include <mutex>
#include <sstream>
#include <unordered_map>

namespace quorate {

namespace changed_types {

using namespace std::chrono_literals;
using std::string;
using testing::HasSubstr;

struct item {
  int count = 0;
  QUORATE_SCHEMA("item", 1, count)
};
struct cart {
  int total = 0;
  std::vector<item> items{};
  QUORATE_SCHEMA("cart", 1, total, items)
};
struct pay {
  using reply = cart;
  int amount = 0;
  QUORATE_SCHEMA("pay", 1, amount)
};

/// The next release appends a field to each type.
namespace next {

struct item {
  int count = 0;
  string color = "none";
  QUORATE_SCHEMA("item", 1, count, color)
};
struct cart {
  int total = 0;
  std::vector<item> items{};
  string currency = "EUR";
  QUORATE_SCHEMA("cart", 1, total, items, currency)
};
struct pay {
  using reply = cart;
  int amount = 0;
  string currency{};
  QUORATE_SCHEMA("pay", 1, amount, currency)
};

} // namespace next

struct cart_v2 {
  int total = 0;
  std::vector<item> items{};
  string currency{};
  QUORATE_SCHEMA("cart", 2, total, items, currency)
};

template <class Field>
struct box {
  Field value{};
  QUORATE_SCHEMA("box", 1, value)
};
template <class Field, class Reply = void>
struct order {
  using reply = Reply;
  Field value{};
  QUORATE_SCHEMA("order", 1, value)
};
struct touch {
  QUORATE_SCHEMA("touch", 1)
};

enum class status { paid, refunded };
enum class more_status { paid, refunded, disputed };
enum class shifted_status { open, paid, refunded };

struct incomplete {
  int listed = 0;
  std::optional<int> forgotten{};
  QUORATE_SCHEMA("incomplete", 1, listed)
};
struct derived_item : item {
  string note{};
};

class durable_types : public testing::Test {
protected:
  durable_types() {
    options.shards.count = 2;
    options.on_problem = [this](const string&, const error& reason) {
      const std::lock_guard guard{mutex};
      problems += reason.message + '\n';
    };
  }

  template <class State>
  result<durable_entities> join(const durable_behavior<State>& behavior,
                                const string& set = "set") {
    return durable_entities::join(cluster.client(), set, behavior, options);
  }
  /// Returns why `Second` can't follow `First` as the type of a field.
  template <class First, class Second>
  string conflict() {
    const auto set = std::to_string(++sets);
    EXPECT_TRUE(join(durable_behavior<box<First>>{}, set));
    const auto second = join(durable_behavior<box<Second>>{}, set);
    return second ? "" : second.error().message;
  }
  /// Hosts a state whose only handler is `script`, for one request.
  template <class State, class Script>
  result<void> run(const string& key, Script script, const string& idempotency_key = {}) {
    durable_behavior<State> behavior;
    behavior.template on<touch>([script](auto& self, const touch&) { script(self); });
    return join(behavior).value().request(key, touch{}, {idempotency_key});
  }
  std::vector<durable_item> items(durable_item_kind kind = durable_item_kind::state) {
    return list_durable_items(cluster.client(), "set", kind).value().items;
  }
  bool reports(const string& text) {
    return wait_until([&] {
      const std::lock_guard guard{mutex};
      return problems.find(text) != string::npos;
    });
  }

  static durable_behavior<cart> old_release() {
    durable_behavior<cart> out;
    out.on<pay>([](auto& self, const pay& x) {
      self.state().total += x.amount;
      self.state().items.push_back({x.amount});
      return self.state();
    });
    return out;
  }
  static durable_behavior<next::cart> new_release() {
    durable_behavior<next::cart> out;
    out.on<next::pay>([](auto& self, const next::pay& x) {
      if (!x.currency.empty())
        self.state().currency = self.state().items.at(0).color = x.currency;
      return self.state();
    });
    return out;
  }

  std::mutex mutex;
  string problems;
  int sets = 0;
  durable_options options;
  local_cluster cluster = start_single_node();
};

// -- added fields ---------------------------------------------------------------------------------

TEST_F(durable_types, keeps_added_fields_through_a_rollback) {
  ASSERT_TRUE(join(old_release())->request("k", pay{1}));
  EXPECT_EQ(join(new_release())->request("k", next::pay{})->currency, "EUR");
  ASSERT_TRUE(join(new_release())->request("k", next::pay{0, "JPY"}));
  EXPECT_EQ(join(old_release())->request("k", pay{2})->total, 3);
  EXPECT_EQ(items().at(0).json,
            R"({"total":3,"items":[{"count":1,"color":"JPY"},{"count":2}],"currency":"JPY"})");
  const auto seen = join(new_release())->request("k", next::pay{}).value();
  EXPECT_EQ(seen.currency + seen.items.at(0).color + seen.items.at(1).color, "JPYJPYnone");
}

TEST_F(durable_types, refuses_a_change_that_may_move_unknown_fields) {
  ASSERT_TRUE(run<next::cart>("k", [](auto& self) { self.state().items = {{1, "a"}, {2, "b"}}; }));
  EXPECT_FALSE(run<cart>("k", [](auto& self) { self.state().items[1].count = 3; }));
  EXPECT_TRUE(run<cart>("k", [](auto& self) { self.state().items = {{2}, {1}}; }));
  const auto refused = run<cart>("k", [](auto& self) { self.state().items = {{4}}; });
  EXPECT_EQ(refused.error().code, errc::malformed);
  EXPECT_THAT(items().at(0).json,
              HasSubstr(R"([{"count":2,"color":"b"},{"count":1,"color":"a"}])"));
  EXPECT_TRUE(run<cart>("k", [](auto& self) { self.erase(), self.state().total = 1; }));
  EXPECT_EQ(items().at(0).json, R"({"total":1,"items":[]})");
}

TEST_F(durable_types, knows_the_defaults_that_release_0_7_has_recorded) {
  ASSERT_TRUE(run<next::cart>("default", [](auto& self) { self->items = {{1}}; }));
  ASSERT_TRUE(run<next::cart>("special", [](auto& self) { self->items = {{1, "red"}}; }));
  const std::map<string, std::vector<string>> defaults{{"/1/0", {string{'\0'}, "\4none"}}};
  string encoded;
  ASSERT_TRUE(fields::write(defaults, encoded, fields::durable_bytes_max));
  auto store = cluster.client();
  ASSERT_TRUE(store.put("_quorate/1/commits/set/type/cart/1",
                        "S1(total:i32,items:L(S1(count:i32,color:s)),currency:s)"));
  ASSERT_TRUE(store.put("_quorate/1/commits/set/defaults/cart/1", encoded));
  const auto change = [](auto& self) { ++self->items.at(0).count; };
  EXPECT_TRUE(run<cart>("default", change));
  EXPECT_EQ(run<cart>("special", change).error().code, errc::malformed);
}

TEST_F(durable_types, learns_the_defaults_of_a_release_that_joins_later) {
  const auto rotate = [](auto& self, const touch&) {
    self->items.push_back({self->items.back().count + 1});
    self->items.erase(self->items.begin());
  };
  const auto old_host = join(durable_behavior<cart>{}.on<touch>(rotate)).value();
  durable_behavior<next::cart> newer;
  newer.on<next::pay>([](auto& self, const next::pay&) {
    self->items = {{1}, {2}, {3, "red"}};
    return self.state();
  });
  string key;
  int attempts = 0;
  {
    const auto new_host = join(newer).value();
    ASSERT_TRUE(wait_until([&] { // Only the new host has this handler.
      key = std::to_string(++attempts);
      return static_cast<bool>(new_host.request(key, next::pay{}));
    }));
  }
  for (const auto* id : {"first", "second"})
    ASSERT_TRUE(old_host.request(key, touch{}, {id}));
  EXPECT_EQ(old_host.request(key, touch{}).error().code, errc::malformed);
  EXPECT_THAT(items().at(0).json,
              HasSubstr(R"([{"count":3,"color":"red"},{"count":4,"color":"none"},)"));
}

TEST_F(durable_types, converts_messages_and_replies_between_releases) {
  {
    const auto host = join(old_release()).value();
    EXPECT_EQ(host.request("k", next::pay{5, "JPY"}, {"id"}).error().code, errc::malformed);
    EXPECT_EQ(host.request("k", next::pay{5}, {"id"})->items.at(0).color, "none");
  }
  const auto host = join(new_release()).value();
  EXPECT_EQ(host.request("k", pay{5}, {"id"})->total, 5);
  EXPECT_EQ(host.request("k", pay{6}, {"id"}).error().code, errc::invalid_argument);
  EXPECT_EQ(host.request("k", next::pay{0, "JPY"})->currency, "JPY");
  EXPECT_EQ(host.request("k", pay{})->items.at(0).count, 5);
  // A caller of release 0.4.0 sends no layouts, and reads only the original fields.
  const auto reply = host.sharding().call(
    "k", durable::write_record(durable::request_record{{}, fields::write_tagged(pay{}).value()}));
  EXPECT_EQ(durable::read_record<durable::reply_record>(reply.value())->content,
            fields::write_tagged(cart{5, {{5}}}).value());
}

TEST_F(durable_types, keeps_the_fields_of_a_later_version_that_upgrade_from_drops) {
  ASSERT_TRUE(run<cart_v2>("k", [](auto& self) { self.state().currency = "JPY"; }));
  auto intermediate = old_release();
  intermediate.upgrade_from<cart_v2>([](cart_v2 x) { return cart{x.total, std::move(x.items)}; });
  ASSERT_TRUE(join(intermediate)->request("k", pay{7}));
  EXPECT_EQ(items().at(0).json, R"({"total":7,"items":[{"count":7}],"currency":"JPY"})");
}

// -- checks ---------------------------------------------------------------------------------------

TEST_F(durable_types, refuses_a_host_whose_fields_mean_something_else) {
  using std::chrono::milliseconds;
  using std::chrono::seconds;
  EXPECT_THAT((conflict<seconds, milliseconds>()), HasSubstr("'value' has changed from i64{1/1}"));
  EXPECT_THAT((conflict<std::int64_t, std::int32_t>()), HasSubstr("from i64 to i32"));
  EXPECT_THAT((conflict<status, shifted_status>()), HasSubstr("has moved"));
  EXPECT_THAT((conflict<std::variant<item, pay>, std::variant<pay, item>>()),
              HasSubstr("has moved"));
  EXPECT_EQ((conflict<std::int32_t, std::int64_t>()), "");
  EXPECT_EQ((conflict<status, more_status>()), "");
}

TEST_F(durable_types, refines_a_layout_of_release_0_4_and_leaves_it_in_place) {
  auto store = cluster.client();
  const string key = "_quorate/1/entities/set/layout/box/1";
  ASSERT_TRUE(store.put(key, "S(value:i)"));
  EXPECT_FALSE(join(durable_behavior<box<unsigned>>{}));
  EXPECT_TRUE(join(durable_behavior<box<std::chrono::seconds>>{}));
  EXPECT_FALSE(join(durable_behavior<box<std::chrono::hours>>{}));
  EXPECT_EQ(store.range(only(key))->entries.at(0).value, "S(value:i)");
}

TEST_F(durable_types, checks_callers_replies_and_senders) {
  durable_behavior<box<int>> behavior;
  behavior.on<order<int, int>>(
    [](auto& self, const auto& x) { return self.state().value += x.value; });
  {
    const auto host = join(behavior).value();
    EXPECT_EQ(host.request("k", order<unsigned, int>{1}).error().code, errc::malformed);
    EXPECT_EQ(host.request("k", order<int, unsigned>{1}).error().code, errc::malformed);
    EXPECT_EQ(host.request("k", order<int, item>{1}).error().code, errc::malformed);
    durable_behavior<box<int>> sender;
    sender.on<touch>([](auto& self, const touch&) {
      self.send("set", "k", order<unsigned>{101});
      self.send("set", "k", order<short>{2});
    });
    ASSERT_TRUE(join(sender, "senders")->request("k", touch{}));
    const auto conflicting = items(durable_item_kind::message).at(0);
    EXPECT_EQ(conflicting.json, R"({"value":101})");
    EXPECT_EQ(host.request("k", order<int, int>{}).value(), 0);
    ASSERT_TRUE(remove_durable_message(cluster.client(), "set", "k", conflicting.id));
    ASSERT_TRUE(wait_until([&] { return items(durable_item_kind::message).empty(); }));
    EXPECT_EQ(host.request("k", order<int, int>{}).value(), 2);
    EXPECT_TRUE(items(durable_item_kind::dead_letter).empty());
  }
  durable_behavior<box<int>> other_reply;
  other_reply.on<order<int, unsigned>>([](auto&, const auto&) { return 1U; });
  EXPECT_THAT(join(other_reply).error().message, HasSubstr("In the reply to 'order'"));
}

TEST_F(durable_types, refuses_a_member_that_its_schema_omits) {
  EXPECT_THAT(join(durable_behavior<box<incomplete>>{}).error().message, HasSubstr("'incomplete'"));
  EXPECT_THAT(join(durable_behavior<box<derived_item>>{}).error().message, HasSubstr("'item'"));
  EXPECT_THAT(join(old_release())->request("k", incomplete{}).error().message,
              HasSubstr("QUORATE_NOT_STORED"));
  const auto sent = run<cart>("k", [](auto& self) { self.send("other", "k", incomplete{}); });
  EXPECT_THAT(sent.error().message, HasSubstr("QUORATE_NOT_STORED"));
}

struct counted_item {
  int amount = 0;
  string color = "red";
  QUORATE_SCHEMA("item", 1, amount, color)
  QUORATE_RENAMED(count->amount)
};
struct discounted_item {
  int discount = 0;
  QUORATE_SCHEMA("item", 1, discount)
};

TEST_F(durable_types, accepts_only_a_rename_that_is_declared) {
  EXPECT_THAT((conflict<item, discounted_item>()), HasSubstr("QUORATE_RENAMED(count -> discount)"));
  EXPECT_THAT((conflict<string, blob>()), HasSubstr("has changed from s to s{base64}"));
  EXPECT_EQ((conflict<item, counted_item>()), "");
  EXPECT_EQ((conflict<counted_item, item>()), "");
}

TEST_F(durable_types, keeps_the_first_default_for_the_values_that_lack_a_field) {
  ASSERT_TRUE(run<item>("idle", [](auto& self) { self->count = 1; }));
  ASSERT_TRUE(join(durable_behavior<next::item>{}));
  ASSERT_TRUE(run<counted_item>("idle", [](auto& self) { EXPECT_EQ(self->color, "none"); }));
  ASSERT_TRUE(run<counted_item>("new", [](auto& self) { EXPECT_EQ(self->color, "red"); }));
}

TEST_F(durable_types, imports_an_export_with_the_names_of_a_release_that_has_joined_later) {
  ASSERT_TRUE(run<item>("k", [](auto& self) { self->count = 1; }));
  const auto older = join(durable_behavior<item>{}).value();
  ASSERT_TRUE(join(durable_behavior<counted_item>{}));
  std::stringstream lines;
  ASSERT_TRUE(export_durable_entities(cluster.client(), "set", lines));
  ASSERT_THAT(lines.str(), HasSubstr(R"({"amount":1,"color":"red"})"));
  const auto imported = import_durable_entities(cluster.client(), "set", lines).value();
  EXPECT_EQ(imported.bad_lines.count, 0U);
  EXPECT_EQ(imported.unchanged, 1U);
}

TEST_F(durable_types, holds_a_message_for_the_release_that_has_its_field) {
  durable_behavior<box<int>> sender;
  sender.on<touch>([](auto& self, const touch&) {
    self.send("set", "k", next::pay{1});
    self.send("set", "k", next::pay{0, "USD"});
  });
  {
    const auto host = join(old_release()).value();
    ASSERT_TRUE(join(sender, "senders")->request("k", touch{}));
    ASSERT_TRUE(reports("has a value in a field that this process lacks"));
    ASSERT_TRUE(wait_until([&] { return items(durable_item_kind::message).size() == 1; }));
    EXPECT_EQ(items(durable_item_kind::message).at(0).attempts, 0U);
  }
  const auto host = join(new_release()).value();
  EXPECT_TRUE(wait_until([&] { return host.request("k", next::pay{})->currency == "USD"; }));
}

TEST_F(durable_types, accepts_a_rollback_to_fewer_tables_and_erases_a_dropped_table) {
  constexpr table<int, item> first{"first"};
  constexpr table<int, item> second{"second"};
  const auto release = [&](const std::vector<table<int, item>>& tables, const string& dropped) {
    durable_behavior<cart> behavior;
    for (const auto& each : tables)
      behavior.use(each);
    behavior.on<touch>(
      [tables](auto& self, const touch&) { self[tables.back()].put(1, {++self->total}); });
    return join(dropped.empty() ? behavior : behavior.drop_table(dropped));
  };
  ASSERT_TRUE(release({first}, "")->request("k", touch{}));
  EXPECT_THAT(release({second}, "").error().message, HasSubstr("drop_table(\"first\")"));
  ASSERT_TRUE(release({first, second}, "")->request("k", touch{}));
  EXPECT_TRUE(release({first}, ""));
  {
    const auto host = release({second}, "first").value();
    ASSERT_TRUE(rewrite_durable_set(cluster.client(), "set"));
  }
  EXPECT_TRUE(wait_until([&] { return items(durable_item_kind::row).size() == 1; }));
  EXPECT_EQ(items(durable_item_kind::row).at(0).table, "second");
  EXPECT_TRUE(release({second}, ""));
}

// -- intent ---------------------------------------------------------------------------------------

TEST_F(durable_types, stores_a_default_value_with_or_without_an_idempotency_key) {
  const auto assign = [](auto& self) { self.state().value = 0; };
  ASSERT_TRUE(run<box<int>>(
    "unused", [](auto& self) { EXPECT_FALSE(self.exists()); }, "id"));
  EXPECT_TRUE(items().empty());
  ASSERT_TRUE(run<box<int>>("idempotent", assign, "id"));
  ASSERT_TRUE(run<box<int>>("saved", assign));
  EXPECT_EQ(items().size(), 2U);
  const auto erase = [](auto& self) {
    EXPECT_TRUE(self.exists());
    self.erase();
    EXPECT_FALSE(self.exists() || self.state().value != 0);
  };
  ASSERT_TRUE(run<box<int>>("saved", erase, "id"));
  EXPECT_EQ(items().size(), 1U);
}

struct numbered {
  static inline int last = 0;
  int number = ++last;
  QUORATE_SCHEMA("numbered", 1, number)
};

TEST_F(durable_types, erases_a_state_whose_default_varies) {
  ASSERT_TRUE(run<numbered>("k", [](auto& self) { self.save(); }));
  ASSERT_TRUE(run<numbered>("k", [](auto& self) { self.erase(); }));
  EXPECT_TRUE(items().empty());
}

TEST_F(durable_types, treats_equal_messages_as_one_request) {
  using message = order<std::unordered_map<int, double>, int>;
  durable_behavior<box<int>> behavior;
  behavior.on<message>([](auto& self, const message&) { return ++self.state().value; });
  const auto host = join(behavior).value();
  message first;
  message second;
  for (int i = 0; i < 100; ++i) {
    first.value[i] = 0.0;
    second.value[99 - i] = -0.0;
  }
  EXPECT_EQ(host.request("k", first, {"id"}).value(), 1);
  EXPECT_EQ(host.request("k", second, {"id"}).value_or(0), 1);
}

TEST_F(durable_types, fails_a_handler_that_makes_a_request) {
  std::optional<durable_entities> host;
  durable_behavior<box<int>> behavior;
  behavior.on<touch>([&host](auto& self, const touch&) {
    ++self->value;
    if (self.key() == "k")
      static_cast<void>(host->request("other", touch{}));
  });
  host = join(behavior).value();
  EXPECT_THAT(host->request("k", touch{}).error().message, HasSubstr("Use self.send"));
  EXPECT_TRUE(reports("A handler made a request"));
}

struct with_large_default {
  int value = 0;
  string text = string(20'000, 'x');
  QUORATE_SCHEMA("box", 1, value, text)
};

TEST_F(durable_types, refuses_an_added_field_whose_default_it_cannot_record) {
  ASSERT_TRUE(join(durable_behavior<box<int>>{}));
  EXPECT_THAT(join(durable_behavior<with_large_default>{}).error().message,
              HasSubstr("'text' is new, and its default exceeds 16 KiB"));
}

} // namespace changed_types

} // namespace quorate
