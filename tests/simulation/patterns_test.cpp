// The patterns of docs/patterns.md under random faults, each with the invariant of its business.
#include "examples/patterns/approval.hpp"
#include "examples/patterns/archive.hpp"
#include "examples/patterns/broadcast.hpp"
#include "examples/patterns/fan_out.hpp"
#include "examples/patterns/leaderboard.hpp"
#include "examples/patterns/semaphore.hpp"
#include "examples/patterns/webhooks.hpp"
#include "tests/simulation/helpers.hpp"

#include <quorate/application.hpp>

#include <algorithm>
#include <map>
#include <set>

namespace simulation_test {
namespace {

/// A client of the set, which repeats each request until it has a handler's outcome.
class patient_caller {
public:
  patient_caller(simulation& world, std::string_view set) : world_(world) {
    world.eventually(
      [&] {
        if (auto connected = durable_entities::connect(world.client(), std::string{set}))
          set_.emplace(std::move(*connected));
        return set_.has_value();
      },
      "The set can't be reached.");
  }

  template <class Message>
  result<reply_to<Message>> request(const std::string& key, const Message& message,
                                    const std::string& name = {}) {
    request_options options{std::to_string(++request_count_), 2s};
    options.caller = name;
    result<reply_to<Message>> out = make_error(errc::unreachable);
    world_.eventually(
      [&] {
        out = set_->request(key, message, options);
        return out || out.error().code == errc::refused;
      },
      "The requests to " + key + " keep failing.");
    return out;
  }

  const durable_entities& set() const {
    return *set_;
  }

private:
  simulation& world_;
  std::optional<durable_entities> set_;
  std::uint64_t request_count_ = 0;
};

void start_pattern(simulation& world, const service::durable_service& service) {
  for (const auto& name : three_names)
    world.start(name, [service](int argc, char** argv) { return service.run(argc, argv); },
                {"--api", "off"});
}

void repeat_under_faults(simulation& world, const std::function<void()>& step) {
  const background_load load{100ms, step};
  fault_options faults;
  faults.duration_max = 4s;
  faults.interval = 1s;
  world.run_with_faults(8s, faults);
}

std::vector<durable_item> stored_items(simulation& world, std::string_view set,
                                       durable_item_kind kind) {
  result<durable_page> page = make_error(errc::unreachable);
  world.eventually(
    [&] { return (page = list_durable_items(world.client(), std::string{set}, kind)).has_value(); },
    "The set can't be listed.");
  return page->items;
}

TEST(patterns, an_approval_succeeds_only_before_its_deadline_and_is_final) {
  using namespace approval;
  expect_pass([](simulation& world) {
    start_pattern(world, service::durable_service{}.host(expenses, behavior()));
    patient_caller caller{world, expenses.name};
    const auto now = [] {
      return std::chrono::time_point_cast<std::chrono::milliseconds>(
        std::chrono::system_clock::now());
    };
    std::map<std::string, verdict> expected;
    // In a pause, requests overtake the overdue reminders.
    world.eventually([&] { return pause_durable_set(world.client(), "expenses").has_value(); },
                     "The set can't be paused.");
    repeat_under_faults(world, [&] {
      const auto key = std::to_string(expected.size());
      const auto deadline = now() + std::chrono::milliseconds{world.random(400)};
      ASSERT_TRUE(caller.request(key, submit{deadline, "bob"}, "ada"));
      sleep_for(std::chrono::milliseconds{world.random(400)});
      EXPECT_FALSE(caller.request(key, decide{verdict::approved}, "ada"));
      const bool is_late = now() >= deadline;
      const bool is_approved = caller.request(key, decide{verdict::approved}, "bob").has_value();
      EXPECT_FALSE(is_late && is_approved) << key;
      expected[key] = is_approved ? verdict::approved : verdict::expired;
    });
    world.eventually([&] { return resume_durable_set(world.client(), "expenses").has_value(); },
                     "The set can't be resumed.");
    for (const auto& [key, outcome] : expected)
      EXPECT_EQ(caller.request(key, await_verdict{}).value(), outcome) << key;
  });
}

TEST(patterns, a_document_has_all_its_pages_or_is_cancelled_and_then_stays_so) {
  using namespace fan_out;
  expect_pass([](simulation& world) {
    const auto render_page = [&world](const job& attempt, const render& x) -> result<int> {
      sleep_for(std::chrono::milliseconds{world.random(300)});
      if (attempt.is_cancelled() || world.random(8) == 0)
        return make_error(errc::unreachable);
      return std::stoi(x.document) + x.page;
    };
    start_pattern(
      world,
      service::durable_service{}.host(documents, behavior()).work(renderers, 4, render_page));
    patient_caller caller{world, documents.name};
    int count = 0;
    repeat_under_faults(world, [&] {
      const auto key = std::to_string(++count);
      ASSERT_TRUE(caller.request(key, start{3}));
      sleep_for(std::chrono::milliseconds{world.random(500)});
      if (count % 2 == 0) {
        ASSERT_TRUE(caller.request(key, cancel{}));
      }
    });
    for (int number = 1; number <= count; ++number) {
      const auto key = std::to_string(number);
      const auto size = caller.request(key, await_size{});
      EXPECT_TRUE(size ? *size == 3 * number + 3
                       : number % 2 == 0 && size.error().message == "cancelled")
        << key;
      ASSERT_TRUE(caller.request(key, cancel{}));
      EXPECT_EQ(caller.request(key, await_size{}).value_or(-1), size.value_or(-1)) << key;
    }
    world.eventually(
      [&] { return stored_items(world, documents.name, durable_item_kind::question).empty(); },
      "A cancelled job hasn't ended.");
  });
}

TEST(patterns, tasks_never_have_more_permits_than_exist_and_return_all_permits) {
  using namespace semaphore;
  expect_pass([](simulation& world) {
    start_pattern(
      world, service::durable_service{}.host(semaphores, behavior()).host(tasks, task_behavior()));
    patient_caller caller{world, tasks.name};
    const auto count_states = [&](std::string_view set, const char* part) {
      const auto states = stored_items(world, set, durable_item_kind::state);
      return static_cast<std::size_t>(
        std::count_if(states.begin(), states.end(),
                      [&](const auto& x) { return x.json.find(part) != std::string::npos; }));
    };
    constexpr std::uint64_t task_count = 6;
    std::size_t holders_max = 0;
    repeat_under_faults(world, [&] {
      const auto key = std::to_string(world.random(task_count));
      ASSERT_TRUE(world.random(3) != 0 ? caller.request(key, start{})
                                       : caller.request(key, stop{}));
      if (world.random(3) == 0) { // Cancels a question that may be about to succeed.
        ASSERT_TRUE(caller.request(key, stop{}));
      }
      holders_max = std::max(holders_max, count_states(tasks.name, R"("has_permit":true)"));
    });
    EXPECT_LE(holders_max, permit_count);
    for (std::uint64_t number = 0; number < task_count; ++number)
      ASSERT_TRUE(caller.request(std::to_string(number), stop{}));
    world.eventually(
      [&] {
        return stored_items(world, tasks.name, durable_item_kind::question).empty()
               && count_states(semaphores.name, "/") == 0;
      },
      "A permit is lost until it expires.", 60s);
  });
}

TEST(patterns, each_webhook_is_posted_in_order_or_is_set_aside) {
  using namespace webhooks;
  expect_pass([](simulation& world) {
    std::uint64_t newest = 0;
    const auto post_event = [&](const job&, const post& x) -> result<void> {
      EXPECT_LE(x.number, newest + 1); // A worker may repeat a job after a fault.
      EXPECT_EQ(x.body, "\xff" + std::to_string(x.number));
      newest = std::max(newest, x.number);
      return x.number % 3 == 0 ? refuse("gone") : result<void>{};
    };
    start_pattern(
      world, service::durable_service{}.host(endpoints, behavior()).work(senders, 2, post_event));
    patient_caller caller{world, endpoints.name};
    std::uint64_t count = 0;
    repeat_under_faults(
      world, [&] { ASSERT_TRUE(caller.request("shop", event{"\xff" + std::to_string(++count)})); });
    world.eventually(
      [&] {
        const auto rows = stored_items(world, endpoints.name, durable_item_kind::row);
        return newest == count && rows.size() == count / 3
               && std::all_of(rows.begin(), rows.end(),
                              [](const auto& x) { return x.table == set_aside.name; });
      },
      "The backlog doesn't drain.");
  });
}

TEST(patterns, an_archive_has_each_entry_once) {
  using namespace archive;
  expect_pass([](simulation& world) {
    start_pattern(
      world, service::durable_service{}.host(logs, log_behavior()).host(pages, page_behavior()));
    patient_caller writer{world, logs.name};
    std::size_t count = 0;
    const auto append = [&] {
      ASSERT_TRUE(writer.request("room", entry{std::to_string(++count)}));
    };
    while (count < page_entries_max - 5)
      append();
    repeat_under_faults(world, append);
    while (count < page_entries_max)
      append();
    patient_caller reader{world, pages.name};
    page first;
    world.eventually(
      [&] { return (first = reader.request("room/1", read_page{}).value()).first == 1; },
      "The first page doesn't arrive.");
    ASSERT_EQ(first.entries.size(), page_entries_max);
    for (std::size_t index = 0; index < page_entries_max; ++index)
      EXPECT_EQ(first.entries[index].text, std::to_string(index + 1));
    EXPECT_EQ(stored_items(world, logs.name, durable_item_kind::row).size(),
              count % page_entries_max);
  });
}

TEST(patterns, a_leaderboard_has_the_latest_score_of_each_player_once) {
  using namespace leaderboard;
  expect_pass([](simulation& world) {
    start_pattern(world, service::durable_service{}.host(players, behavior()));
    patient_caller caller{world, players.name};
    std::map<std::string, std::int64_t> latest;
    repeat_under_faults(world, [&] {
      const auto player = std::to_string(world.random(5));
      latest[player] = static_cast<std::int64_t>(world.random(9));
      ASSERT_TRUE(caller.request(player, score{latest[player]}));
      const auto best = caller.set().list(by_points.all(), top(10));
      if (!best) // A list may fail during a fault, but is never stale.
        return;
      EXPECT_EQ(best->entities.size(), latest.size());
      for (std::size_t rank = 0; rank < best->entities.size(); ++rank)
        EXPECT_EQ(best->keys[rank], latest[best->entities[rank]]);
      EXPECT_TRUE(std::is_sorted(best->keys.rbegin(), best->keys.rend()));
    });
  });
}

TEST(patterns, a_broadcast_reaches_each_follower_once) {
  using namespace broadcast;
  expect_pass([](simulation& world) {
    static constexpr table<std::size_t, post> timeline{"timeline"};
    const auto feed_behavior = durable_behavior<feed>{}.use(timeline).on<post>(
      [](auto& self, const post& x) { self[timeline].put(self[timeline].size(), x); });
    start_pattern(world,
                  service::durable_service{}.host(authors, behavior()).host(feeds, feed_behavior));
    patient_caller caller{world, authors.name};
    constexpr std::size_t follower_count = 120;
    for (std::size_t number = 0; number < follower_count; ++number)
      ASSERT_TRUE(caller.request("ada", follower{std::to_string(number)}));
    std::size_t count = 0;
    repeat_under_faults(world, [&] {
      if (count < 6) {
        ASSERT_TRUE(caller.request("ada", publish{std::to_string(++count)}));
      }
      sleep_for(1s);
    });
    std::vector<durable_item> rows;
    world.eventually(
      [&] {
        rows = stored_items(world, feeds.name, durable_item_kind::row);
        return rows.size() >= count * follower_count;
      },
      "Posts are missing.");
    std::set<std::pair<std::string, std::string>> distinct;
    for (const auto& row : rows)
      distinct.emplace(row.key, row.json);
    EXPECT_EQ(rows.size(), count * follower_count);
    EXPECT_EQ(distinct.size(), rows.size());
  });
}

} // namespace
} // namespace simulation_test
