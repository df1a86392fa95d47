// `durable_service::start` with real threads, files and ports. tests/simulation has its timing.
#include "quorate/application.hpp"
#include "quorate/caf.hpp"
#include "quorate/durable/inspection.hpp"
#include "quorate/testing/memory_database.hpp"
#include "platform/sockets.hpp"
#include "tests/support/counters.hpp"
#include "tests/support/http_client.hpp"
#include "tests/support/temporary_directory.hpp"
#include "tests/support/wait_until.hpp"

#include <caf/actor_registry.hpp>
#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/socket.h>

#include <atomic>
#include <csignal>
#include <filesystem>
#include <future>
#include <optional>
#include <stdexcept>
#include <thread>

namespace counting {
namespace {

using namespace quorate::service;
using namespace std::chrono_literals;
using quorate::errc;

struct a_running_service : testing::Test {
  a_running_service() {
    options.node.name = "n1";
    options.node.in_memory = true;
    options.node.listen = "127.0.0.1:0";
    options.node.disk_reserve_bytes = 0;
    options.on_log = [this](log_level level, std::string_view line) {
      lines[level].append(line) += '\n';
    };
    description.host(counters, counter_behavior());
  }

  running_service bootstrap() {
    auto out = description.start(options).value();
    out.node().provision().value();
    return out;
  }
  running_service start_ready() {
    auto out = bootstrap();
    out.wait_until_ready(1min).value();
    return out;
  }

  start_options options;
  durable_service description;
  std::map<log_level, std::string> lines; ///< Read it after the stop.
};

TEST_F(a_running_service, uses_the_program_s_actor_system_and_logger_and_leaves_its_signals) {
  caf::actor_system_config config;
  quorate::prepare(config);
  caf::actor_system host{config};
  options.actor_system = &host;
  const auto actors_before = host.registry().running();
  auto service = start_ready();
  EXPECT_GT(host.registry().running(), actors_before);
  EXPECT_EQ(service.request(counters["a"], add{}).value(), 1U);
  EXPECT_THAT(service.metrics(), testing::HasSubstr("quorate_is_leader"));
  sigset_t blocked;
  pthread_sigmask(SIG_BLOCK, nullptr, &blocked);
  EXPECT_EQ(sigismember(&blocked, SIGTERM), 0);
  EXPECT_TRUE(service.stop(1min));
  EXPECT_TRUE(service.stop());
  EXPECT_THAT(lines[log_level::info], testing::StartsWith("event=start "));
  EXPECT_THAT(lines[log_level::info], testing::HasSubstr("event=stop\n"));
}

TEST_F(a_running_service, serves_only_its_own_sets_by_default) {
  options.api = "127.0.0.1:0";
  std::promise<std::string> address;
  options.on_log = [&address](log_level, std::string_view line) {
    if (line.find("event=entity_http") != line.npos)
      address.set_value(std::string{line.substr(line.find("//") + 2)});
  };
  description = durable_service{}.host(counters, counter_behavior().expose<add>());
  const auto service = start_ready();
  const auto other = quorate::durable_entities::join(service.client(), "other",
                                                     counter_behavior().expose<add>())
                       .value();
  quorate::web::http_client port{address.get_future().get()};
  for (const auto& [set, status] : {std::pair{std::string{counters.name}, 200}, {"other", 404}})
    EXPECT_EQ(
      port.send_request("POST", '/' + set + "/a/add", "{}", {{"Content-Type", "application/json"}})
        ->status,
      status);
}

TEST_F(a_running_service, survives_a_logger_that_throws) {
  options.on_log = [](log_level, std::string_view) { throw std::runtime_error{"full"}; };
  EXPECT_TRUE(start_ready().stop(1min));
}

TEST_F(a_running_service, logs_the_version_of_quorate) {
  EXPECT_TRUE(start_ready().stop(1min));
  EXPECT_THAT(lines[log_level::info],
              testing::ContainsRegex("event=start version=[0-9]+[.][0-9]+"));
}

TEST_F(a_running_service, reports_unusable_ports_and_options) {
  const auto other = start_ready();
  options.on_log = nullptr;
  options.api = other.node().address();
  const auto taken = description.start(options).error();
  EXPECT_EQ(taken.code, errc::address_unusable);
  EXPECT_THAT(taken.message,
              testing::StartsWith("start_options::api: Can't listen on " + options.api));
  options.node.listen = options.api;
  options.api.replace(0, options.api.find(':'), "localhost");
  EXPECT_THAT(description.start(options).error().message, testing::HasSubstr("both use port"));
  options.api = "0.0.0.0:0";
  EXPECT_THAT(description.start(options).error().message, testing::HasSubstr("has no TLS"));
  options.api = "off";
  EXPECT_EQ(description.start(options).error().code, errc::address_unusable);
  options.process.log_level = "loud";
  EXPECT_EQ(description.start(options).error().code, errc::invalid_argument);
}

TEST_F(a_running_service, reports_a_port_that_is_taken_before_the_join) {
  options.on_log = nullptr;
  const auto socket = quorate::platform::bind_to("127.0.0.1:0").value();
  options.api = to_string(quorate::platform::local_endpoint(socket.get()));
  auto service = description.start(options).value(); // The port is free until its socket listens.
  ASSERT_EQ(::listen(socket.get(), 1), 0);
  service.node().provision().value();
  EXPECT_EQ(service.wait_until_ready(1min).error().code, errc::address_unusable);
  EXPECT_EQ(service.stop(1min).error().code, errc::address_unusable);
}

TEST_F(a_running_service, reports_a_locked_data_directory) {
  const quorate::temporary_directory directory;
  options.node.in_memory = false;
  options.node.data_dir = directory.path() + "/data";
  const auto first = start_ready();
  options.on_log = nullptr;
  const auto ready = description.start(options).value().wait_until_ready(1min);
  EXPECT_EQ(ready.error().code, errc::storage_locked) << ready.error().message;
}

struct erase_counter {
  bool by_expiry = false;
  QUORATE_SCHEMA("erase_counter", 1, by_expiry)
};

/// A reserve above the free space makes the disk low, and above twice that space, full.
struct a_service_on_a_small_disk : a_running_service {
  static constexpr quorate::entity_set<counter, add, erase_counter> erasable{"erasable"};

  void SetUp() override {
    free_bytes = std::filesystem::space(directory.path()).available;
    if (free_bytes > std::uint64_t{1} << 38)
      GTEST_SKIP() << "The reserve is limited to 1 TiB.";
    options.node.in_memory = false;
    options.node.data_dir = directory.path() + "/data";
    quorate::durable_options in_sql;
    in_sql.database = database.handle();
    description.host(erasable,
                     counter_behavior().on<erase_counter>([](auto& self, const erase_counter& x) {
                       x.by_expiry ? self.erase_after(1ms) : self.erase();
                     }),
                     in_sql);
    auto service = start_ready();
    service.request(counters["a"], add{}).value();
    for (const auto* key : {"erased", "expired", "removed"})
      service.request(erasable[key], add{}).value();
    quorate::pause_durable_set(service.client(), "erasable").value();
    service.request(erasable["expired"], erase_counter{true}).value();
    service.stop(1min).value();
  }

  /// Counts the states in the store.
  static std::uint64_t count_states(const running_service& service) {
    const auto sets = quorate::list_durable_sets(service.client()).value();
    return sets.at(0).entities + sets.at(1).entities;
  }

  const quorate::temporary_directory directory;
  quorate::testing::memory_database database;
  std::uint64_t free_bytes = 0;
};

TEST_F(a_service_on_a_small_disk, restarts_and_can_be_emptied_within_the_reserve) {
  options.node.disk_reserve_bytes = free_bytes / 2 * 3;
  auto service = description.start(options).value();
  ASSERT_TRUE(service.wait_until_ready(1min));
  EXPECT_EQ(service.request(counters["b"], add{}).error().code, errc::storage_full);
  EXPECT_EQ(database.states("erasable").size(), 3U);
  EXPECT_TRUE(service.request(erasable["erased"], erase_counter{}));
  EXPECT_TRUE(quorate::resume_durable_set(service.client(), "erasable"));
  EXPECT_TRUE(quorate::remove_durable_entity(service.client(), "erasable", "removed"));
  EXPECT_TRUE(quorate::remove_durable_entity(service.client(), "counters", "a"));
  EXPECT_TRUE(quorate::wait_until(
    [&] { return database.states("erasable").empty() && count_states(service) == 0; }));
  EXPECT_TRUE(service.stop(1min));
}

TEST_F(a_service_on_a_small_disk, retries_its_join_beyond_the_reserve) {
  options.node.disk_reserve_bytes = free_bytes * 4;
  std::atomic<bool> has_retried{false};
  options.on_log = [&has_retried](log_level, std::string_view line) {
    if (line.find("storage_full") != line.npos && line.find("Retrying") != line.npos)
      has_retried = true;
  };
  auto service = description.start(options).value();
  EXPECT_TRUE(quorate::wait_until([&] { return has_retried.load(); }));
  EXPECT_FALSE(service.has_stopped());
}

TEST_F(a_running_service, refuses_an_undeclared_set_on_another_thread) {
  std::promise<std::pair<errc, std::thread::id>> refusal;
  const auto service = start_ready();
  service.request(quorate::entity_ref<add>{"other", "a"}, add{}, {}, [&](const auto& reply) {
    refusal.set_value({reply.error().code, std::this_thread::get_id()});
  });
  EXPECT_THAT(refusal.get_future().get(),
              testing::Pair(errc::invalid_argument, testing::Ne(std::this_thread::get_id())));
}

TEST_F(a_running_service, streams_to_callbacks_and_is_outlived_by_its_reader) {
  std::optional service{start_ready()};
  auto reader = service->follow(counters["a"], follow{});
  const auto read = [&reader] {
    const auto events = std::make_shared<std::promise<quorate::result<follow::reply>>>();
    reader.next(1h, [events](auto x) { events->set_value(std::move(x)); });
    return events->get_future();
  };
  for (std::uint64_t expected = 1; expected <= 2; ++expected) {
    auto events = read();
    service->request(counters["a"], add{}).value();
    EXPECT_EQ(events.get().value().at(0).first, expected);
  }
  auto pending = read();
  service.reset();
  EXPECT_EQ(pending.get().error().code, errc::shutting_down);
  EXPECT_EQ(read().get().error().code, errc::shutting_down);
}

} // namespace
} // namespace counting
