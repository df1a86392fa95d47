// Tests entities whose handlers quit, throw, wait or never reply, using real CAF actors.
#include "quorate/in_actor.hpp"
#include "tests/entities/service.hpp"

#include <gtest/gtest.h>

#include <functional>

namespace quorate::entity_tests {
namespace {

/// An entity whose handlers the test provides.
class scripted_entity final : public actors::event_actor {
public:
  struct script {
    std::function<caf::result<int>(scripted_entity&, int)> on_message;
    std::function<void(scripted_entity&)> on_exit_message = [](scripted_entity& self) {
      self.quit();
    };
  };

  scripted_entity(caf::actor_config& config, entity identity, script handlers)
    : actors::event_actor(config),
      own_entity(std::move(identity)),
      script_(std::move(handlers)) {
    // nop
  }
  void on_exit() override {
    deferred_reply_promises.clear();
  }
  caf::result<int> defer_reply() {
    deferred_reply_promises.push_back(make_response_promise());
    return caf::delegated<int>{};
  }

  const entity own_entity;
  std::vector<caf::response_promise> deferred_reply_promises;
  int handled_count = 0;

protected:
  caf::behavior make_behavior() override {
#pragma GCC diagnostic push
#pragma GCC diagnostic ignored "-Wdeprecated-declarations" // CAF 0.17 has no other way.
    set_exit_handler([this](caf::exit_msg&) { script_.on_exit_message(*this); });
#pragma GCC diagnostic pop
    return {[this](int x) { return script_.on_message(*this, x); }};
  }

private:
  const script script_;
};

class entity_lifecycle_test : public ::testing::Test {
protected:
  entity_lifecycle_test() {
    options_.on_lost = [this](const std::string&, const error&) { ++lost_message_count_; };
  }
  entities join(const scripted_entity::script& script) {
    const auto spawn = [this, script](const entity& me) -> caf::actor {
      ++spawn_count_;
      return service_.host().spawn<scripted_entity>(me, script);
    };
    auto set = service_.join_with_custom_actor("scripted", spawn, options_);
    EXPECT_TRUE(wait_until([&] { return !set.sharding().owned().empty(); }));
    return set;
  }
  static caf::result<int> echo(scripted_entity&, int x) {
    return x;
  }

  entities_options options_;
  std::atomic<int> lost_message_count_{0};
  std::atomic<int> spawn_count_{0};
  std::atomic<int> seen_message_count_{0};
  entity_test_service service_;
};

TEST_F(entity_lifecycle_test, that_quits_leaves_its_mailbox_to_the_next_actor_in_order) {
  const auto set = join({[this](scripted_entity& self, int x) {
    EXPECT_EQ(x, seen_message_count_++);
    self.quit();
    return x;
  }});
  for (int i = 0; i < 500; ++i)
    actors::anon_send(set.at("a"), i);
  EXPECT_EQ(service_.request_and_wait(set.at("a"), 500).value, 500);
  EXPECT_EQ(lost_message_count_, 0);
}

TEST_F(entity_lifecycle_test, that_delegates_to_a_dead_actor_and_quits_handles_the_message_once) {
  const auto dead = service_.host().spawn([] {});
  caf::scoped_actor {
    service_.host()
    } -> wait_for(dead);
  const auto set = join({[&](scripted_entity& self, int x) -> caf::result<int> {
    ++seen_message_count_;
    self.quit();
    self.make_response_promise().delegate(dead, x);
    return caf::delegated<int>{};
  }});
  EXPECT_EQ(errc_of(service_.request_and_wait(set.at("a"), 1).failure), errc::outcome_unknown);
  EXPECT_EQ(seen_message_count_, 1);
}

TEST_F(entity_lifecycle_test, that_cannot_start_fails_its_messages_after_a_few_attempts) {
  const auto set = service_.join_with_custom_actor("broken",
                                                   [this](const entity& me) -> caf::actor {
                                                     ++spawn_count_;
                                                     if (me.key() == "throws")
                                                       throw std::runtime_error{"no database"};
                                                     return service_.host().spawn([] {});
                                                   });
  EXPECT_NE(errc_of(service_.request_and_wait(set.at("quits"), 1).failure), errc::none);
  EXPECT_LE(spawn_count_, 3);
  EXPECT_EQ(errc_of(service_.request_and_wait(set.at("throws"), 1).failure),
            errc::invalid_argument);
}

TEST_F(entity_lifecycle_test, passivates_itself_and_learns_why_it_stops) {
  std::atomic<stop_reason> reason{stop_reason::none};
  auto set = std::make_optional(join({[](scripted_entity& self, int passivates) {
                                        if (passivates != 0)
                                          self.own_entity.passivate();
                                        return ++self.handled_count;
                                      },
                                      [&](scripted_entity& self) {
                                        reason = self.own_entity.stop_reason();
                                        self.quit();
                                      }}));
  actors::anon_send(set->at("a"), 1);
  EXPECT_EQ(service_.request_and_wait(set->at("a"), 0).value, 1)
    << "the next actor handles the next message";
  EXPECT_EQ(reason, stop_reason::requested);
  set.reset();
  EXPECT_EQ(reason, stop_reason::shutdown);
}

TEST_F(entity_lifecycle_test, is_passivated_in_lru_order_at_the_actor_limit) {
  options_.actors_max = 2;
  const auto set = join({[](scripted_entity& self, int) { return ++self.handled_count; }});
  for (const auto* key : {"a", "b", "a", "c"})
    EXPECT_GT(service_.request_and_wait(set.at(key), 0).value, 0);
  EXPECT_EQ(service_.request_and_wait(set.at("a"), 0).value, 3);
  EXPECT_EQ(service_.request_and_wait(set.at("b"), 0).value, 1);
}

TEST_F(entity_lifecycle_test,
       with_a_long_poll_takes_more_messages_and_answers_in_its_exit_handler) {
  options_.drain_timeout = 10ms;
  auto set = std::make_optional(
    join({[](scripted_entity& self, int x) { return x == 0 ? self.defer_reply() : x; },
          [this](scripted_entity& self) {
            seen_message_count_ = static_cast<int>(self.deferred_reply_promises.size());
            self.deferred_reply_promises.at(0).deliver(0);
            self.quit();
          }}));
  actors::anon_send(set->at("room"), 0);
  EXPECT_EQ(service_.request_and_wait(set->at("room"), 7).value, 7);
  set.reset();
  EXPECT_EQ(seen_message_count_, 1);
  EXPECT_EQ(lost_message_count_, 0);
}

TEST_F(entity_lifecycle_test, that_ignores_its_exit_message_is_killed_and_replaced) {
  options_.shards.patience = 1s;
  const auto set = join({[](scripted_entity& self, int) {
                           self.own_entity.passivate();
                           return ++self.handled_count;
                         },
                         [this](scripted_entity& self) {
                           if (seen_message_count_++ > 0)
                             self.quit();
                         }});
  EXPECT_EQ(service_.request_and_wait(set.at("a"), 0).value, 1);
  EXPECT_EQ(service_.request_and_wait(set.at("a"), 0).value, 1);
}

TEST_F(entity_lifecycle_test, reports_one_way_messages_whose_handler_throws_or_is_missing) {
  const auto set = join(
    {[](scripted_entity&, int) -> caf::result<int> { throw std::runtime_error{"bug"}; }});
  actors::anon_send(set.at("a"), 1);
  actors::anon_send(set.at("a"), std::string{"no handler"});
  EXPECT_TRUE(wait_until([&] { return lost_message_count_ == 2; }));
}

TEST_F(entity_lifecycle_test, has_the_messages_of_its_exit_handler_reported_if_no_process_is_left) {
  auto set = std::make_optional(join({echo, [](scripted_entity& self) {
                                        self.send(self.own_entity.at(self.own_entity.key()), 1);
                                        self.quit();
                                      }}));
  for (int i = 0; i < 20; ++i)
    EXPECT_EQ(service_.request_and_wait(set->at(numbered_key(i)), i).value, i);
  set.reset();
  EXPECT_EQ(lost_message_count_, 20);
}

TEST_F(entity_lifecycle_test, never_sees_messages_that_expired_while_it_awaited_the_store) {
  options_.deadline = 1s;
  client::callback<int> resume;
  const auto set = join({[&](scripted_entity& self, int x) {
    if (x == 0)
      resume = await_in(&self, [](const result<int>&) {});
    return x == 2 ? seen_message_count_.load() : ++seen_message_count_;
  }});
  ASSERT_TRUE(wait_until([&] { return service_.request_and_wait(set.at("hot"), 2).value == 0; }));
  actors::anon_send(set.at("hot"), 0);
  ASSERT_TRUE(wait_until([&] { return seen_message_count_ == 1; }));
  for (int i = 0; i < 100; ++i)
    actors::anon_send(set.at("hot"), 1);
  EXPECT_TRUE(wait_until([&] { return service_.request_and_wait(set.at("cold"), 2).value == 1; }));
  ASSERT_TRUE(wait_until([&] { return lost_message_count_ >= 100; }));
  resume(0);
  EXPECT_TRUE(wait_until([&] { return service_.request_and_wait(set.at("hot"), 2).value > 0; }));
  EXPECT_LE(seen_message_count_, 2) << "only one message waits in the actor's own mailbox";
}

TEST_F(entity_lifecycle_test, reads_and_writes_without_interleaving_by_await_in) {
  auto store = service_.store();
  const auto set = join({[&store](scripted_entity& self, int) {
    store.get("count", read_level::linearizable,
              await_in(&self, [&](const result<std::optional<versioned_value>>& found) {
                const int count = found && *found ? std::stoi((*found)->value) + 1 : 1;
                store.put("count", std::to_string(count), any,
                          await_in(&self, [&self, count](const result<revision>&) {
                            self.deferred_reply_promises.back().deliver(count);
                          }));
              }));
    return self.defer_reply();
  }});
  for (int i = 1; i < 50; ++i)
    actors::anon_send(set.at("counter"), 0);
  EXPECT_EQ(service_.request_and_wait(set.at("counter"), 0).value, 50);
}

TEST_F(entity_lifecycle_test, handles_messages_during_then_in_and_notices_a_dropped_callback) {
  client::callback<int> pending;
  std::atomic<errc> outcome{errc::none};
  const auto set = join({[&](scripted_entity& self, int x) {
    if (x == 0)
      pending = then_in(&self, [&](const result<int>& done) { outcome = done.error().code; });
    return x;
  }});
  EXPECT_EQ(service_.request_and_wait(set.at("a"), 0).value, 0);
  EXPECT_EQ(service_.request_and_wait(set.at("a"), 1).value, 1);
  pending = nullptr;
  EXPECT_TRUE(wait_until([&] { return outcome == errc::shutting_down; }));
}

} // namespace
} // namespace quorate::entity_tests
