#include "tests/simulation/overloaded_service.hpp"

#include "tests/simulation/loaded_service.hpp"

#include <httplib.h>
#include <quorate/application.hpp>

namespace simulation_test {

namespace {

struct work_count {
  int value = 0;
  QUORATE_SCHEMA("work_count", 1, value)
};
struct timed_work {
  using reply = int;
  int ms = 0;
  QUORATE_SCHEMA("work", 1, ms)
};
constexpr job_queue<timed_work> timed_jobs{"timed"};

std::string json_of_work(std::chrono::milliseconds handler_time) {
  return R"({"ms":)" + std::to_string(handler_time.count()) + '}';
}

durable_options& overloaded_options() {
  static durable_options shared_by_all_processes;
  return shared_by_all_processes;
}

int overloaded_main(int argc, char** argv) {
  using set = entity_set<work_count, timed_work>;
  durable_behavior<work_count> behavior;
  behavior.on<timed_work>([](auto& self, const timed_work& work) {
    sleep_for(1ms * work.ms);
    return ++self->value;
  });
  behavior.expose<timed_work>();
  const auto run_job = [](const job&, const timed_work& work) {
    sleep_for(1ms * work.ms);
    return 0;
  };
  return service::durable_service{}
    .work(timed_jobs, 1, run_job)
    .host(set{"busy"}, behavior, overloaded_options())
    .host(set{"quiet"}, behavior)
    .run(argc, argv);
}

} // namespace

overloaded_service::overloaded_service(simulation& world, const shards_options& options)
  : world_(world) {
  overloaded_options().shards = options;
  for (const auto& name : three_names)
    world.start(name, overloaded_main, {"--api=0.0.0.0:8080"});
  for (const auto& name : three_names)
    world.eventually([&] { return loaded_service::is_ready(name); }, name + " isn't ready.");
  sleep_for(3s);
}

overloaded_service::outcome overloaded_service::send(const request& sent) {
  httplib::Headers headers;
  if (sent.has_key)
    headers.emplace("Idempotency-Key", std::to_string(++last_idempotency_key_));
  httplib::Client connection{sent.host.empty() ? random_name(world_, three_names) : sent.host,
                             8080};
  connection.set_read_timeout(sent.timeout);
  const auto started = world_.elapsed();
  const auto response = connection.Post('/' + sent.entity + "/work", headers,
                                        json_of_work(sent.handler_time), "application/json");
  if (!response)
    return {started, world_.elapsed()};
  return {started, world_.elapsed(), response->status,
          response->has_header("Retry-After")
            && response->body.find("overloaded") != std::string::npos,
          response->status == 200 ? std::stoi(response->body) : 0};
}

std::vector<overloaded_service::outcome> overloaded_service::offer(
  int per_second, duration length, const std::function<outcome()>& call) {
  std::vector<outcome> out;
  std::size_t started_count = 0;
  for (const auto end = world_.elapsed() + length; world_.elapsed() < end; ++started_count) {
    std::thread{[&] { out.push_back(call()); }}.detach();
    sleep_for(1us * world_.random(2'000'000 / per_second));
  }
  world_.eventually([&] { return out.size() == started_count; }, "A caller hangs.");
  return out;
}

void overloaded_service::start_job_at_each_host(duration handler_time, duration timeout) {
  job_options options;
  options.timeout = timeout;
  for (const auto& name : three_names)
    queue{world_.client(), "timed"}
      .add("work/v1." + name, json_of_work(handler_time), options)
      .value();
  sleep_for(1s);
}

std::optional<health_problem> overloaded_service::problem(health_check check) {
  for (const auto& each : assess_health({read_application_facts(world_.client(), 3s)}).problems)
    if (each.check == check)
      return each;
  return std::nullopt;
}

} // namespace simulation_test
