// Everything together, about real nodes.
#include "quorate/service/node_service.hpp"

#include "quorate/durable.hpp"
#include "quorate/internal/trace.hpp"
#include "quorate/local_cluster.hpp"
#include "quorate/storage.hpp"
#include "runtime/storage/memory_store.hpp"
#include "tests/network/network.hpp"
#include "tests/service/situations.hpp"
#include "tests/support/http_client.hpp"
#include "tests/support/json_schema.hpp"
#include "tests/support/throwing_store.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <atomic>
#include <fstream>
#include <iterator>
#include <memory>
#include <mutex>
#include <sstream>
#include <vector>

namespace quorate::service {

namespace {

using testing::Contains;
using testing::HasSubstr;
using testing::IsEmpty;
using testing::Not;

class collected_lines {
public:
  void add(std::string_view line) {
    const std::lock_guard guard{mutex_};
    lines_.emplace_back(line);
  }
  std::vector<std::string> all() const {
    const std::lock_guard guard{mutex_};
    return lines_;
  }
  bool has(const std::string& text) const {
    const auto now = all();
    return std::any_of(now.begin(), now.end(),
                       [&](const auto& line) { return line.find(text) != std::string::npos; });
  }

private:
  mutable std::mutex mutex_;
  std::vector<std::string> lines_;
};

struct a_node_with_a_service : testing::Test {
  collected_lines lines;
  result<node> of = node::start(network::options_of("n1"));
  result<node_service> beside = start();

  result<node_service> start() {
    service_options options;
    options.monitor.http = "127.0.0.1:0";
    options.log.to = [this](std::string_view line) { lines.add(line); };
    options.facts.version = "0.1.0";
    return node_service::start(*of, std::move(options));
  }
  std::optional<web::received_response> get(const std::string& path) {
    return web::get(beside->http_address(), path);
  }
  bool is_ready() {
    const auto answer = get("/readyz");
    return answer && answer->status == 200;
  }
  void found() {
    const auto founded = of->provision(network::quick_policy());
    ASSERT_TRUE(founded) << to_string(founded.error());
    ASSERT_TRUE(wait_until([&] { return is_ready(); })) << get("/readyz")->body;
  }
};

TEST_F(a_node_with_a_service, is_ready_once_it_belongs_to_a_cluster) {
  const auto before = get("/readyz");
  ASSERT_TRUE(before);
  EXPECT_EQ(before->status, 503);
  EXPECT_THAT(before->body, HasSubstr("joined"));
  EXPECT_EQ(get("/livez")->status, 200);
  found();
}

struct failing_tariff {
  QUORATE_SCHEMA("tariff", 1)
};

TEST_F(a_node_with_a_service, logs_the_failures_of_handlers_and_workers) {
  found();
  durable_behavior<failing_tariff> behavior;
  behavior.on<failing_tariff>(
    [](auto&, const failing_tariff&) { throw std::runtime_error{"no tariff"}; });
  const auto host = durable_entities::join(of->client(), "deals", behavior).value();
  const auto traceparent = make_traceparent();
  EXPECT_FALSE(host.request("a", failing_tariff{}, {{}, {}, traceparent}));
  EXPECT_TRUE(wait_until([&] { return lines.has("event=entity_problem set=deals key=a"); }));
  EXPECT_TRUE(lines.has(" trace_id=" + std::string{trace_id_of(traceparent)}));
  queue jobs{of->client(), "bank"};
  ASSERT_TRUE(jobs.add("j", ""));
  const auto workers = jobs.work(
    1, [](const job&) -> result<std::string> { throw std::runtime_error{"no bank"}; });
  EXPECT_TRUE(wait_until([&] {
    return lines.has(
      "event=job_problem queue=bank job=j code=handler_failed why=\"Attempt 1 failed: "
      "The handler threw an exception: no bank\"");
  }));
}

TEST_F(a_node_with_a_service, shows_itself_and_its_table) {
  found();
  const auto status = nlohmann::json::parse(get("/status")->body);
  EXPECT_THAT(app::violations(status, "docs/schemas"), IsEmpty());
  EXPECT_EQ(status["position"], "member/voter");
  const auto nodes = nlohmann::json::parse(get("/nodes")->body);
  EXPECT_THAT(app::violations(nodes, "docs/schemas"), IsEmpty());
  ASSERT_EQ(nodes["nodes"].size(), 1u);
  EXPECT_EQ(nodes["nodes"][0]["name"], "n1");
  EXPECT_EQ(nodes["history"][0]["event"], "provision");
}

TEST_F(a_node_with_a_service, has_no_metric_that_is_not_documented) {
  found();
  std::ifstream in{"docs/metrics.md"};
  std::ifstream released{"docs/compatibility.md"};
  const auto documented = std::string{std::istreambuf_iterator<char>{in}, {}}
                          + std::string{std::istreambuf_iterator<char>{released}, {}};
  ASSERT_TRUE(wait_until(
    [&] { return get("/metrics")->body.find("quorate_voters 1\n") != std::string::npos; }));
  std::istringstream page{get("/metrics")->body};
  int count = 0;
  for (std::string line; std::getline(page, line);)
    if (line.rfind("# TYPE ", 0) == 0) {
      const auto name = line.substr(7, line.find(' ', 7) - 7);
      EXPECT_NE(documented.find("| `" + name + "` |"), std::string::npos) << name;
      ++count;
    }
  EXPECT_GT(count, 30);
}

TEST_F(a_node_with_a_service, writes_its_life_down) {
  EXPECT_TRUE(wait_until([&] { return lines.has("event=start version=0.1.0 name=n1 "); }));
  EXPECT_TRUE(
    wait_until([&] { return lines.has("event=http address=" + beside->http_address()); }));
  found();
  EXPECT_TRUE(wait_until([&] { return lines.has("event=table version=1 nodes=1"); }));
  EXPECT_TRUE(wait_until([&] { return lines.has("event=leader leader=id:1 "); }));
  EXPECT_FALSE(of->membership().park({node_id{1}}));
  EXPECT_TRUE(wait_until([&] { return lines.has("event=refusal what=park node=id:1 "); }));
  beside->log().stopping("SIGTERM");
  beside->log().stopped(of->stop());
  EXPECT_TRUE(wait_until([&] { return lines.has("event=stop"); }));
  EXPECT_TRUE(wait_until([&] { return !is_ready(); }));
  EXPECT_EQ(get("/livez")->status, 200);
}

TEST_F(a_node_with_a_service, writes_each_transition_down) {
  found();
  ASSERT_TRUE(of->membership().set_target(1));
  EXPECT_TRUE(wait_until([&] { return lines.has("event=transition version=2 what=set_target"); }));
}

TEST_F(a_node_with_a_service, can_end_its_service_and_go_on) {
  found();
  { const auto ended = std::move(beside).value(); }
  const auto before = lines.all().size();
  EXPECT_FALSE(of->membership().park({node_id{1}}));
  EXPECT_TRUE(of->status());
  EXPECT_EQ(lines.all().size(), before);
}

/// What the log of a node says that is started on that.
std::vector<std::string> lines_on(std::shared_ptr<storage::store> disk, const std::string& until) {
  collected_lines lines;
  auto options = network::options_of("n1");
  options.in_memory = false;
  options.storage = std::move(disk);
  auto of = node::start(options);
  EXPECT_TRUE(of);
  service_options beside;
  beside.monitor.http.clear();
  beside.log.to = [&](std::string_view line) { lines.add(line); };
  const auto watched = node_service::start(*of, std::move(beside));
  EXPECT_TRUE(watched);
  EXPECT_TRUE(wait_until([&] { return lines.has(until); }));
  return lines.all();
}

TEST(a_node_without_http, says_that_its_storage_is_that_of_another) {
  const auto disk = std::make_shared<storage::memory_store>();
  {
    auto options = network::options_of("old");
    options.in_memory = false;
    options.storage = disk;
    auto of = node::start(options);
    ASSERT_TRUE(of);
    ASSERT_TRUE(of->provision(network::quick_policy()));
    ASSERT_TRUE(of->stop());
  }
  lines_on(disk, "level=error event=halted code=storage_id_differs why=\"this storage belongs to "
                 "node old, not to n1.");
}

TEST(a_node_without_http, says_that_it_has_ended_by_itself) {
  lines_on(std::make_shared<network::throwing_store>(),
           "level=error event=halted code=node_halted why=\"The node stopped unexpectedly: ");
}

/// A disk that is low for a single measurement.
class briefly_low_store final : public storage::store {
public:
  result<storage::recovered> load() override {
    return content_.load();
  }
  result<void> write(storage::write_batch batch) override {
    return content_.write(std::move(batch));
  }
  result<storage::write_sequence> sync() override {
    return content_.sync();
  }
  void abandon() override {
    content_.abandon();
  }
  std::optional<disk_room> room() override {
    return next_room_.exchange(disk_room::enough);
  }
  void become_low() noexcept {
    next_room_ = disk_room::low;
  }

private:
  storage::memory_store content_;
  std::atomic<disk_room> next_room_{disk_room::enough};
};

struct a_node_with_a_briefly_low_disk : testing::Test {
  const std::shared_ptr<briefly_low_store> disk = std::make_shared<briefly_low_store>();
  collected_lines lines;
  std::atomic<int> recoveries{0};
  result<node> of = start_node();

  result<node> start_node() {
    auto options = network::options_of("n1");
    options.in_memory = false;
    options.storage = disk;
    options.on_notice = [this](const notice& x) {
      recoveries += x.kind == notice_kind::room && x.room == disk_room::enough ? 1 : 0;
    };
    return node::start(options);
  }
  result<node_service> start_service() {
    service_options options;
    options.monitor.http.clear();
    options.log.to = [this](std::string_view line) {
      if (const auto at = line.find("event=disk room="); at != std::string_view::npos)
        lines.add(line.substr(at));
    };
    return node_service::start(*of, std::move(options));
  }
  /// Each write makes the node measure its disk, so the episode is over after two writes.
  void run_episode() {
    const int before = recoveries;
    disk->become_low();
    EXPECT_TRUE(wait_until([&] {
      static_cast<void>(of->client().put("key", "value"));
      return recoveries > before;
    }));
  }
};

TEST_F(a_node_with_a_briefly_low_disk, logs_each_episode) {
  ASSERT_TRUE(of->provision(network::quick_policy()));
  const auto service = start_service();
  constexpr std::size_t episodes = 5;
  for (std::size_t i = 0; i < episodes; ++i)
    run_episode();
  ASSERT_TRUE(wait_until([&] { return lines.all().size() == 2 * episodes; }));
  const auto logged = lines.all();
  for (std::size_t i = 0; i < logged.size(); ++i)
    EXPECT_EQ(logged[i], i % 2 == 0 ? "event=disk room=low" : "event=disk room=enough");
}

TEST_F(a_node_with_a_briefly_low_disk, logs_an_episode_that_preceded_the_log) {
  ASSERT_TRUE(of->provision(network::quick_policy()));
  run_episode();
  const auto service = start_service();
  ASSERT_TRUE(wait_until([&] { return lines.all().size() == 2; }));
  EXPECT_THAT(lines.all(), testing::ElementsAre("event=disk room=low", "event=disk room=enough"));
}

TEST(a_node_service, does_not_start_where_something_listens_already) {
  auto of = node::start(network::options_of("n1"));
  ASSERT_TRUE(of);
  service_options options;
  options.log.to = [](std::string_view) {};
  options.monitor.http = of->address();
  const auto beside = node_service::start(*of, options);
  ASSERT_FALSE(beside);
  EXPECT_EQ(beside.error().code, errc::address_unusable);
}

TEST(a_monitor_of_a_local_cluster, shows_nodes_that_only_wait_as_ready) {
  local_cluster_options options;
  options.nodes = 5;
  options.policy.warm_spares = 0;
  auto cluster = local_cluster::start(options);
  ASSERT_TRUE(cluster);
  ASSERT_TRUE(cluster->wait_for_members(3, std::chrono::seconds{30}));
  ASSERT_TRUE(cluster->wait_until_joined({"n1", "n2", "n3", "n4", "n5"}, std::chrono::seconds{30}));
  auto asker = cluster->membership();
  for (const auto& name : cluster->running()) {
    service_sources sources;
    sources.status = [&, name] { return cluster->status(name); };
    sources.nodes = [&] { return asker.nodes(); };
    monitor_options of;
    of.http = "127.0.0.1:0";
    const auto watch = monitor::start(of, std::move(sources));
    ASSERT_TRUE(watch);
    EXPECT_TRUE(wait_until([&] { return web::get(watch->address(), "/readyz")->status == 200; }))
      << name << web::get(watch->address(), "/readyz")->body;
    EXPECT_EQ(nlohmann::json::parse(web::get(watch->address(), "/nodes")->body)["nodes"].size(),
              5u);
  }
}

} // namespace

} // namespace quorate::service
