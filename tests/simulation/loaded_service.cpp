#include "tests/simulation/loaded_service.hpp"

#include <httplib.h>
#include <nlohmann/json.hpp>

int saga_main(int argc, char** argv);

namespace simulation_test {

namespace {

/// A worker has no data directory, so it can't use the command line that the simulation provides.
void run_saga_worker(const node_options& options, const std::vector<std::string>& seeds) {
  std::vector<std::string> arguments{"saga",
                                     "--name=" + options.name,
                                     "--role=worker",
                                     "--insecure",
                                     "--listen=" + options.listen,
                                     "--seeds=" + seeds[0] + ',' + seeds[1] + ',' + seeds[2],
                                     "--api=0.0.0.0:8080"};
  std::vector<char*> argv;
  for (auto& each : arguments)
    argv.push_back(each.data());
  std::exit(saga_main(static_cast<int>(argv.size()), argv.data()));
}

} // namespace

loaded_service::loaded_service(simulation& world, int worker_count)
  : world_(world),
    has_workers_(worker_count > 0) {
  for (const auto& name : three_names)
    start(name);
  for (int number = 1; number <= worker_count; ++number)
    start('w' + std::to_string(number));
  for (const auto& host : hosts_)
    await_ready(host);
  sleep_for(2s + 1ms * world.random(1'000));
  outcomes_.clear();
}

std::vector<std::string> loaded_service::processes() const {
  auto out = hosts_;
  if (has_workers_)
    out.insert(out.end(), three_names.begin(), three_names.end());
  return out;
}

void loaded_service::start(const std::string& name) {
  if (has_workers_ && std::count(three_names.begin(), three_names.end(), name) != 0)
    return world_.start_node(name);
  if (has_workers_)
    world_.start(
      name, [seeds = world_.addresses()](const node_options& x) { run_saga_worker(x, seeds); });
  else
    world_.start(name, saga_main, {"--api=0.0.0.0:8080"});
  if (states_.try_emplace(name).second)
    add_load(name);
}

void loaded_service::add_load(const std::string& host) {
  hosts_.push_back(host);
  loads_.emplace_back(500ms, [this, host] { probe(host); });
  for (const bool has_key : {false, true})
    loads_.emplace_back(80ms, [this, host, has_key] { send(host, has_key); });
}

// -- health ---------------------------------------------------------------------------------------

bool loaded_service::is_ready(const std::string& host) {
  httplib::Client connection{host, 8080};
  connection.set_connection_timeout(1s);
  connection.set_read_timeout(1s);
  const auto response = connection.Get("/readyz");
  return response && response->status == 200;
}

void loaded_service::await_ready(const std::string& host) {
  world_.eventually([&] { return is_ready(host); }, host + " doesn't become ready.");
}

health_findings loaded_service::health() {
  health_facts facts;
  facts.application = read_application_facts(world_.client(), 3s);
  return assess_health(facts);
}

/// Acts as the load balancer's health check, and as the operator's.
void loaded_service::probe(const std::string& host) {
  auto& state = states_.at(host);
  state.is_in_rotation = is_ready(host);
  const bool is_failing = state.failing_since && world_.elapsed() < state.last_failure + 10s;
  if (!state.is_in_rotation || (is_failing && !health().is_healthy()))
    state.last_signal = world_.elapsed();
}

std::vector<std::uint64_t> loaded_service::tokens() {
  std::vector<std::uint64_t> out;
  const auto sets = list_shards(world_.client(), "stock").value();
  for (const auto& shard : sets.at(0).shards)
    out.push_back(shard.token.value);
  return out;
}

// -- load -----------------------------------------------------------------------------------------

void loaded_service::send(const std::string& host, bool has_key) {
  auto& state = states_.at(host);
  if (!state.is_in_rotation)
    return;
  const auto started = world_.elapsed();
  const auto key = world_.random(key_count);
  const auto failure = restock(host, key, static_cast<int>(world_.random(2)), has_key);
  const auto now = world_.elapsed();
  outcomes_.push_back({host, has_key, started, now - started, failure});
  if (failure.empty())
    return;
  if (!state.failing_since || started > state.last_failure + 5s)
    state.failing_since = now;
  state.last_failure = now;
  world_.require(now < std::max(*state.failing_since, state.last_signal) + 15s,
                 host + " has failed requests for 15 s without a health problem: " + failure);
}

std::string loaded_service::restock(const std::string& host, std::size_t key, int count,
                                    bool has_key) {
  auto& expected = counters_.at(key);
  const int value_min = expected.newest + count;
  expected.sent += count;
  httplib::Headers headers;
  if (has_key)
    headers.emplace("Idempotency-Key", std::to_string(++last_idempotency_key_));
  httplib::Client connection{host, 8080};
  connection.set_connection_timeout(1s);
  connection.set_read_timeout(12s);
  const auto response = connection.Post("/stock/" + std::to_string(key) + "/restock", headers,
                                        nlohmann::json{{"count", count}}.dump(),
                                        "application/json");
  if (!response || response->status != 200)
    return response ? std::to_string(response->status) + ' ' + response->body : "no response";
  const int value = nlohmann::json::parse(response->body)["available"];
  world_.require(value >= value_min, host + " has replied with a stale state.");
  world_.require(value <= expected.sent, "A request was counted twice.");
  expected.newest = std::max(expected.newest, value);
  expected.acknowledged += count;
  return {};
}

void loaded_service::start_orders() {
  world_.start("payments", [&world = world_](const node_options& options) {
    with_client(world, options, true, [&world](const client& store) {
      const auto workers = queue{store, "payments"}
                             .work(4, [](const job&) { return result<std::string>{"receipt"}; })
                             .value();
      world.wait_for_stop();
    });
  });
  for (std::size_t article = 0; article < key_count; ++article)
    httplib::Client{hosts_.front(), 8080}.Post("/stock/article" + std::to_string(article)
                                                 + "/restock",
                                               R"({"count": 10000})", "application/json");
  for (const auto& host : hosts_)
    loads_.emplace_back(400ms, [this, host] { order(host); });
}

void loaded_service::order(const std::string& host) {
  if (!states_.at(host).is_in_rotation)
    return;
  const auto started = world_.elapsed();
  const auto path = "/orders/" + std::to_string(++last_order_);
  const nlohmann::json wanted{{"article" + std::to_string(world_.random(key_count)), 1}};
  httplib::Client connection{host, 8080};
  connection.set_read_timeout(12s);
  auto response = connection.Post(path + "/place", {{"Idempotency-Key", "1"}},
                                  nlohmann::json{{"wanted", wanted}, {"cents", 1}}.dump(),
                                  "application/json");
  if (response && response->status == 200)
    response = connection.Get(path + "/progress");
  const auto text = response ? response->body : "no response";
  outcomes_.push_back({host, true, started, world_.elapsed() - started,
                       text.find("confirmed") != std::string::npos ? "" : path + ": " + text,
                       true});
}

loaded_service::duration loaded_service::median_latency(duration since, bool of_orders) const {
  std::vector<duration> latencies;
  for (const auto& each : outcomes_)
    if (each.started >= since && each.is_order == of_orders)
      latencies.push_back(each.latency);
  world_.require(!latencies.empty(), "No request has finished.");
  std::sort(latencies.begin(), latencies.end());
  return latencies[latencies.size() / 2];
}

void loaded_service::await_all_keys() {
  for (std::size_t key = 0; key < key_count; ++key)
    world_.eventually(
      [&] { return restock(hosts_[world_.random(hosts_.size())], key, 0, false).empty(); },
      "A key isn't served.");
}

void loaded_service::finish() {
  loads_.clear();
  await_all_keys();
  for (const auto& each : counters_)
    world_.require(each.newest >= each.acknowledged, "An acknowledged request was lost.");
}

void loaded_service::finish(const bounds& limits) {
  finish();
  world_.require(outcomes_.size() >= 50, "Too few requests were sent.");
  for (const auto& each : outcomes_) {
    if (each.host == limits.failed_host)
      continue;
    const auto subject = "A request to " + each.host + " at " + std::to_string(each.started.count())
                         + " ms ";
    world_.require(each.failure.empty() || (!each.has_key && limits.unkeyed_requests_may_fail),
                   subject + "failed: " + each.failure);
    world_.require(each.latency <= limits.pause,
                   subject + "took " + std::to_string(each.latency.count()) + " ms.");
  }
}

} // namespace simulation_test
