// `durable_service::start` with real threads, files and ports. tests/simulation has its timing.
#include "quorate/application.hpp"
#include "quorate/caf.hpp"
#include "tests/support/counters.hpp"
#include "tests/support/temporary_directory.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <csignal>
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

TEST_F(a_running_service, survives_a_logger_that_throws) {
  options.on_log = [](log_level, std::string_view) { throw std::runtime_error{"full"}; };
  EXPECT_TRUE(start_ready().stop(1min));
}

TEST_F(a_running_service, reports_unusable_ports_and_options) {
  const auto other = start_ready();
  options.on_log = nullptr;
  options.api = other.node().address();
  auto service = bootstrap();
  EXPECT_EQ(service.wait_until_ready(1min).error().code, errc::address_unusable);
  EXPECT_EQ(service.stop(1min).error().code, errc::address_unusable);
  options.node.listen = other.node().address();
  EXPECT_EQ(description.start(options).error().code, errc::address_unusable);
  options.process.log_level = "loud";
  EXPECT_EQ(description.start(options).error().code, errc::invalid_argument);
}

TEST_F(a_running_service, reports_a_locked_data_directory) {
  const quorate::temporary_directory directory;
  options.node.data_dir = directory.path() + "/data";
  const auto first = start_ready();
  options.on_log = nullptr;
  const auto ready = description.start(options).value().wait_until_ready(1min);
  EXPECT_EQ(ready.error().code, errc::storage_locked) << ready.error().message;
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
