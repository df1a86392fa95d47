// Typed jobs between releases, and values that JSON lacks, on a cluster in this process.
#include "quorate/quorate.hpp"
#include "tests/support/wait_until.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <cmath>

namespace quorate::typed_jobs_test {
namespace {

using namespace std::chrono_literals;
using testing::HasSubstr;

enum class grade : std::uint8_t { low, high = 200 };

struct rental {
  using reply = rental;
  std::chrono::seconds time{};
  grade level{};
  std::string note{};
  double rate = 0;
  QUORATE_SCHEMA("rental", 1, time, level, note, rate)
};
struct renamed {
  using reply = renamed;
  std::chrono::seconds duration{};
  grade level{};
  std::string note{};
  double rate = 0;
  QUORATE_SCHEMA("rental", 1, duration, level, note, rate)
  QUORATE_RENAMED(time->duration)
};
struct replaced {
  using reply = rental;
  std::chrono::seconds pause{};
  QUORATE_SCHEMA("rental", 1, pause)
};
template <class Unit, std::uint32_t Version = 1, class Reply = rental>
struct short_rental {
  using reply = Reply;
  Unit time{};
  QUORATE_SCHEMA("rental", Version, time)
};
template <int Hours>
struct extended_rental {
  using reply = rental;
  std::chrono::seconds time{};
  grade level{};
  std::string note{};
  double rate = 0;
  std::chrono::seconds extension = Hours * 1h;
  QUORATE_SCHEMA("rental", 1, time, level, note, rate, extension)
};
struct last_outcome {
  using reply = std::string;
  std::string text{};
  QUORATE_SCHEMA("outcome", 1, text)
};
template <class Job>
struct submit {
  using reply = std::string;
  Job content;
  QUORATE_SCHEMA("submit", 1, content)
};

class typed_jobs : public testing::Test {
protected:
  template <class Job>
  durable_entities join() {
    durable_behavior<last_outcome> behavior;
    behavior.on<submit<Job>>(
      [](auto& self, const auto& x) { return self.ask(job_queue<Job>{"q"}, x.content); });
    behavior.on<last_outcome>(
      [](auto& self, const auto&) { return std::exchange(self->text, {}); });
    behavior.on_reply<Job>([](auto& self, result<Job> x) {
      self->text = x ? std::to_string(std::get<0>(x->quorate_fields()).count()) + " s, grade "
                         + std::to_string(static_cast<int>(x->level))
                     : to_string(x.error());
    });
    durable_options options;
    options.shards.count = 1;
    return durable_entities::join(cluster.client(), "rentals", behavior, options).value();
  }

  template <class Job, class Handler>
  queue_workers work(Handler handler) {
    work_options options;
    options.attempts_max = 1;
    options.first_pause = options.longest_pause = 20ms;
    return job_queue<Job>{"q"}.work(cluster.client(), 1, handler, options).value();
  }
  template <class Job>
  queue_workers echo() {
    return work<Job>([](const job&, const Job& x) { return x; });
  }
  template <class Job>
  void expect_to_wait(const std::string& name, const std::string& cause) {
    const auto workers = work<Job>([](const job&, const Job&) { return reply_to<Job>(); });
    job_info found;
    EXPECT_TRUE(wait_until(
      [&] { return (found = jobs.find(name).value().value()).cause.find(cause) != cause.npos; }))
      << found.cause;
    EXPECT_EQ(found.attempts, 0U);
  }

  result<std::string> ask(const rental& content = {1h, grade::high}) {
    return host->request("k", submit<rental>{content});
  }
  std::string outcome() {
    std::string out;
    EXPECT_TRUE(
      wait_until([&] { return !(out = host->request("k", last_outcome{}).value()).empty(); }));
    return out;
  }
  std::string outcome_of_result(const std::string& text) {
    EXPECT_TRUE(ask());
    EXPECT_TRUE(jobs.complete(jobs.claim({"w", 30s, 20s}).value().value().handle, text));
    return outcome();
  }

  local_cluster cluster = [] {
    local_cluster_options one_node;
    one_node.nodes = 1;
    one_node.deadline = 30s;
    return local_cluster::start(one_node).value();
  }();
  std::optional<durable_entities> host = join<rental>();
  queue jobs{cluster.client(), "q"};
};

TEST_F(typed_jobs, keep_their_values_when_the_worker_or_the_asker_renames_a_field) {
  const auto name = ask().value();
  EXPECT_THAT(name, testing::MatchesRegex("rental/v1\\.[^/]*"));
  EXPECT_EQ(jobs.find(name).value()->value, R"({"time":"3600","level":200,"note":"","rate":0})");
  {
    const auto workers = echo<renamed>();
    EXPECT_EQ(outcome(), "3600 s, grade 200");
  }
  ASSERT_TRUE(ask());
  host.reset();
  host = join<renamed>();
  const auto workers = echo<rental>();
  EXPECT_EQ(outcome(), "3600 s, grade 200");
}

TEST_F(typed_jobs, wait_for_a_worker_whose_types_fit) {
  using std::chrono::milliseconds, std::chrono::seconds;
  const auto name = ask().value();
  expect_to_wait<last_outcome>(name, "no handler");
  expect_to_wait<short_rental<milliseconds>>(name, "'time' has changed");
  expect_to_wait<replaced>(name, "add QUORATE_RENAMED(time -> pause)");
  expect_to_wait<short_rental<seconds>>(name, "a value in a field that this process lacks");
  expect_to_wait<short_rental<seconds, 2>>(name, "no handler");
  expect_to_wait<short_rental<seconds, 1, short_rental<milliseconds>>>(name,
                                                                       "reply type conflicts");
  expect_to_wait<short_rental<seconds, 1, void>>(name, "another reply type");
  ASSERT_TRUE(cluster.client().erase(erase_request{prefix("_quorate/1/claims/q/types/")}));
  expect_to_wait<renamed>(name, "is missing");
  const auto workers = echo<rental>();
  EXPECT_EQ(outcome(), "3600 s, grade 200");
}

TEST_F(typed_jobs, run_on_a_worker_that_lacks_only_fields_with_their_defaults) {
  using older = short_rental<std::chrono::seconds>;
  const auto workers = work<older>([](const job&, const older& x) { return rental{x.time}; });
  ASSERT_TRUE(ask({1h}));
  EXPECT_EQ(outcome(), "3600 s, grade 0");
}

TEST_F(typed_jobs, keep_the_first_default_of_a_field_that_they_lack) {
  const auto extension_of = [](const job&, const auto& x) { return rental{x.extension}; };
  {
    const auto workers = work<extended_rental<1>>(extension_of);
    ASSERT_TRUE(ask());
    EXPECT_EQ(outcome(), "3600 s, grade 0");
  }
  const auto workers = work<extended_rental<2>>(extension_of);
  ASSERT_TRUE(ask());
  EXPECT_EQ(outcome(), "3600 s, grade 0");
}

TEST_F(typed_jobs, are_done_although_their_result_is_too_large) {
  const auto workers = work<rental>([](const job&, const rental&) {
    return rental{1h, {}, std::string(2 << 20, 'x')};
  });
  const auto name = ask().value();
  EXPECT_THAT(outcome(), HasSubstr("response_lost"));
  EXPECT_TRUE(jobs.find(name).value().value().is_result_dropped);
}

TEST_F(typed_jobs, are_read_by_field_names_without_a_signature) {
  ASSERT_TRUE(jobs.add("rental/0123456789abcdef-1-0", R"({"time":"5"})"));
  expect_to_wait<replaced>("rental/0123456789abcdef-1-0", "'time' doesn't exist");
  ASSERT_TRUE(jobs.add("rental/garbled", "{"));
  const auto workers = echo<rental>();
  ASSERT_TRUE(wait_until([&] { return jobs.list(job_state::waiting).value().jobs.empty(); }));
  EXPECT_THAT(jobs.list(job_state::done).value().jobs.at(0).value, HasSubstr(R"("time":"5")"));
  EXPECT_EQ(jobs.list(job_state::failed).value().jobs.at(0).name, "rental/garbled");
}

TEST_F(typed_jobs, refuse_values_that_json_would_change) {
  EXPECT_THAT(ask({1s, {}, "\x89PNG"}).error().message, HasSubstr("'note' isn't UTF-8"));
  EXPECT_THAT(ask({1s, {}, "", HUGE_VAL}).error().message, HasSubstr("'rate' is infinite"));
  const auto workers = work<rental>([](const job&, const rental&) {
    return rental{1s, {}, "\xff"};
  });
  ASSERT_TRUE(ask());
  EXPECT_THAT(outcome(), testing::MatchesRegex("job_rejected: .*has run.*'note' isn't UTF-8.*"));
}

TEST_F(typed_jobs, have_no_successful_result_with_an_unknown_field_in_place_of_a_declared_field) {
  for (const auto* text :
       {R"({"Time":5})", R"({"error":"down"})", R"({"rate":null})", R"({"time":null})", "", "\n"})
    EXPECT_THAT(outcome_of_result(text), HasSubstr("its result is invalid")) << text;
  EXPECT_EQ(outcome_of_result(R"({"time":5,"error":null})"), "5 s, grade 0");
  EXPECT_EQ(outcome_of_result(R"({"time":5,"level":"low","note":"","rate":1,"x":1})"),
            "5 s, grade 0");
}

} // namespace
} // namespace quorate::typed_jobs_test
