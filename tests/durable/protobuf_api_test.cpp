// protobuf messages in each role, on a cluster in this process.
#include "quorate/durable/inspection.hpp"
#include "quorate/durable/transfer.hpp"
#include "tests/durable/bank.hpp"
#include "tests/durable/single_node.hpp"
#include "tests/durable/type_samples.hpp"
#include "tests/support/wait_until.hpp"

#include <cmath>
#include <sstream>

namespace quorate::type_samples::protobuf_api {
namespace {

using namespace test_bank;

constexpr table<std::uint64_t, Deposit> history{"history"};
constexpr job_queue<Sample> echoes{"echoes"};

durable_behavior<Account> account_behavior() {
  durable_behavior<Account> out;
  out.use(history).on<Deposit>([](auto& self, const Deposit& x) {
    self->set_balance(self->balance() + x.amount());
    self->set_owner(x.owner_name());
    self[history].put(self[history].size() + 1, x);
    return self.state();
  });
  out.stream<Follow>(
    [](const auto& self, const Follow& x) { return self[history].page_after(x.cursor()); });
  out.on<Sample>([](auto& self, const Sample& x) {
    self.ask(echoes, x);
    return x;
  });
  out.on_reply<Sample>([](auto& self, const result<Sample>& x) {
    Deposit packed;
    if (x->packed().UnpackTo(&packed))
      self.send(self.key(), packed);
  });
  out.on<Account>([](auto& self, const Account&) {
    Deposit invalid;
    (*invalid.mutable_labels())["label"] = "\xff";
    self[history].put(1, invalid);
  });
  return out.expose<Deposit, Sample>();
}

class protobuf_entities : public ::testing::Test {
protected:
  template <class State>
  result<durable_entities> join(const durable_behavior<State>& behavior) {
    durable_options options;
    options.shards.count = 1;
    return durable_entities::join(cluster.client(), "accounts", behavior, options);
  }

  /// Starts a release whose state has a `Message`, and merges `json` into that state.
  template <class Message>
  result<box<Message>> merge_with(const char* json) {
    durable_behavior<box<Message>> behavior;
    behavior.template on<box<Message>>([](auto& self, const auto& x) {
      self->value.MergeFrom(x.value);
      return self.state();
    });
    const auto host = join(behavior);
    return host ? host->request("k", box<Message>{*from_request<Message>(json)}) : host.error();
  }

  std::string shown_state() {
    const auto page = list_durable_items(cluster.client(), "accounts", durable_item_kind::state,
                                         "k")
                        .value();
    return page.items.empty() ? "" : page.items.front().json;
  }

  local_cluster cluster = start_single_node();
};

TEST_F(protobuf_entities, are_states_rows_requests_replies_and_events) {
  const auto host = join(account_behavior()).value();
  EXPECT_EQ(host.request("k", *from_request<Deposit>(R"({"amount":400})"))->balance(), 400);
  EXPECT_EQ(host.request_json("k", "test_bank.Deposit", R"({"amount":50})")->json,
            R"({"balance":450,"owner":""})");
  EXPECT_EQ(host.request("k", Follow{})->at(0).second.amount(), 400);
  EXPECT_EQ(host.request_json("k", "test_bank.Follow", R"({"cursor":1})")->json,
            R"([["2",{"amount":50,"labels":{},"ownerName":""}]])");
  EXPECT_EQ(shown_state(), R"({"balance":450})");
}

TEST_F(protobuf_entities, are_jobs_results_and_messages) {
  const auto host = join(account_behavior()).value();
  const auto workers = echoes
                         .work(cluster.client(), 1, [](const job&, const Sample& x) { return x; })
                         .value();
  const auto* json = R"({"packed":{"@type":"type.googleapis.com/test_bank.Deposit","amount":7}})";
  EXPECT_THAT(host.request_json("k", "test_bank.Sample", json)->json,
              HasSubstr(R"(/test_bank.Deposit","amount":7,)"));
  EXPECT_TRUE(wait_until([&] { return shown_state() == R"({"balance":7})"; }));
}

TEST_F(protobuf_entities, apply_a_keyed_request_once_in_any_order_of_its_map) {
  const auto host = join(account_behavior()).value();
  request_options keyed;
  keyed.idempotency_key = "once";
  std::vector<Deposit> attempts(10);
  int label = 0;
  for (auto& each : attempts) {
    each.set_amount(5);
    for (int i = 0; i <= 50; ++i)
      (*each.mutable_labels())[std::to_string(++label % 50)] = "x";
    EXPECT_EQ(host.request("k", each, keyed)->balance(), 5);
  }
  EXPECT_EQ(host.request_json("k", "test_bank.Deposit", json_of(attempts[0]), keyed)->json,
            R"({"balance":5,"owner":""})");
  EXPECT_FALSE(host.request("k", Deposit{}, keyed));
}

TEST_F(protobuf_entities, refuse_a_request_that_would_take_too_much_memory) {
  const auto host = join(durable_behavior<Account>{}.on<Sample>(
                           [](auto&, const Sample&) { return Sample{}; }))
                      .value();
  Sample crowded;
  for (int key = 0; key < 1'000; ++key)
    (*crowded.mutable_children())[key].set_text("a");
  EXPECT_TRUE(host.request("k", crowded));
  EXPECT_GT(codec<Sample>::decoded_bytes(crowded.SerializeAsString()), 1'000 * sizeof(Sample));
  EXPECT_EQ(codec<Sample>::decoded_bytes("\xff\xff"), 0U);

  // Each child has a chain of nested messages, which take three bytes each.
  for (int key = 0; key < 10'000; ++key) {
    auto* next = &(*crowded.mutable_children())[key];
    for (int depth = 0; depth < 25; ++depth)
      next = next->mutable_next();
  }
  EXPECT_THAT(failure_of(host.request("k", crowded)), HasSubstr("limited to 64 MiB"));
}

TEST_F(protobuf_entities, do_not_store_what_protobuf_cannot_parse) {
  const auto host = join(account_behavior()).value();
  Deposit invalid;
  invalid.set_owner_name("\xff");
  EXPECT_THAT(failure_of(host.request("k", invalid)), HasSubstr("must be UTF-8"));
  EXPECT_THAT(failure_of(host.request("k", Account{})), HasSubstr("must be UTF-8"));
  EXPECT_EQ(shown_state(), "");
}

TEST_F(protobuf_entities, keep_unknown_fields_and_refuse_to_truncate) {
  ASSERT_TRUE(merge_with<Account>(R"({"balance":1})"));
  ASSERT_TRUE(merge_with<WideAccount>(R"({"currency":"EUR"})"));
  ASSERT_TRUE(merge_with<Account>(R"({"owner":"Ann"})"));
  EXPECT_EQ(shown_state(), R"({"value":{"balance":1,"owner":"Ann","@unknown":"GgNFVVI="}})");
  EXPECT_EQ(merge_with<WideAccount>(R"({"cents":5000000000})")->value.currency(), "EUR");
  EXPECT_EQ(code_of(merge_with<Account>("{}")), errc::malformed);
  EXPECT_THAT(failure_of(join(durable_behavior<box<Follow>>{})),
              HasSubstr("test_bank.Follow.cursor = 1 has changed from int32 to uint64"));
}

TEST_F(protobuf_entities, refuse_to_store_a_time_that_has_no_json) {
  durable_behavior<Sample> behavior;
  behavior.on<Follow>([](auto& self, const Follow& x) {
    self->mutable_next()->mutable_time()->set_seconds(static_cast<std::int64_t>(x.cursor()));
    return event_list<Deposit>{};
  });
  const auto host = join(behavior).value();
  Follow time;
  time.set_cursor(1'800'000'000'000);
  EXPECT_THAT(failure_of(host.request("k", time)),
              HasSubstr("its field next.time has a Timestamp"));
  time.set_cursor(1'800'000'000);
  EXPECT_TRUE(host.request("k", time));
}

TEST_F(protobuf_entities, find_such_a_time_also_in_a_large_state) {
  durable_behavior<Sample> behavior;
  behavior.on<Follow>([](auto& self, const Follow&) {
    self->set_text(std::string(500'000, 'x'));
    self->mutable_next()->mutable_next()->mutable_time()->set_seconds(1'800'000'000'000);
    return event_list<Deposit>{};
  });
  EXPECT_THAT(failure_of(join(behavior).value().request("k", Follow{})),
              HasSubstr("its field next.next.time has a Timestamp"));
}

TEST_F(protobuf_entities, show_export_and_import_an_invalid_time_of_an_earlier_release) {
  const auto host = join(durable_behavior<Sample>{}).value();
  Sample stored;
  stored.mutable_time()->set_seconds(1'800'000'000'000);
  stored.mutable_dynamic()->set_number_value(NAN);
  auto store = cluster.client();
  ASSERT_TRUE(store.put("_quorate/1/entities/accounts/state/k", *fields::write_tagged(stored)));
  EXPECT_THAT(shown_state(), HasSubstr(R"("time":{"seconds":"1800000000000"})"));
  std::stringstream lines;
  ASSERT_EQ(export_durable_entities(store, "accounts", lines)->entities, 1U);
  EXPECT_THAT(lines.str(), HasSubstr(R"({"time":{"seconds":"1800000000000"},"@unknown":")"));
  EXPECT_EQ(import_durable_entities(store, "accounts", lines)->unchanged, 1U);
}

TEST_F(protobuf_entities, equal_their_export_although_a_reminder_has_other_bytes) {
  durable_behavior<Account> behavior;
  behavior.on<Sample>([](auto& self, const Sample& x) {
    self.set_reminder("once", std::chrono::hours{1}, x);
    self.set_periodic_reminder("often", std::chrono::hours{1}, x);
    return x;
  });
  const auto host = join(behavior).value();
  ASSERT_TRUE(host.request("k", *from_request<Sample>(R"({"sint32s":[1,2],"delay":"1s"})")));
  std::stringstream lines;
  ASSERT_TRUE(export_durable_entities(cluster.client(), "accounts", lines));
  EXPECT_EQ(import_durable_entities(cluster.client(), "accounts", lines)->unchanged, 1U);
}

TEST_F(protobuf_entities, upgrade_from_a_struct) {
  ASSERT_TRUE(merge_with<Account>(R"({"balance":3})"));
  const auto host = join(
    account_behavior().upgrade_from<box<Account>>([](const auto& x) { return x.value; }));
  EXPECT_EQ(host->request("k", *from_request<Deposit>(R"({"amount":1})"))->balance(), 4);
  EXPECT_EQ(shown_state(), R"({"balance":4})");
}

} // namespace
} // namespace quorate::type_samples::protobuf_api
