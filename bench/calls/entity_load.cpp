#include "bench/calls/entity_load.hpp"

#include "quorate/actor_system.hpp"
#include "quorate/entities.hpp"
#include "actors/framework/mail.hpp"
#include "bench/kv_load/histogram.hpp"

#include <caf/all.hpp>

#include <chrono>
#include <optional>
#include <stdexcept>
#include <string>
#include <thread>

namespace quorate::bench {

namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds overload_deadline{1'000};
constexpr int slow_handler_ms = 10;

caf::behavior echo_entity(caf::event_based_actor*, const entity&) {
  return {[](const std::string& text) { return text; },
          [](int work_ms) { std::this_thread::sleep_for(milliseconds{work_ms}); }};
}

struct request_loop {
  std::string message;
  steady_clock::time_point stop_at;
  std::size_t reply_count = 0;
  std::string failure{};

  /// Sends requests one after another until `stop_at`. The CAF timeout is infinite because quorate
  /// enforces its own deadline.
  void send(caf::event_based_actor* self, const caf::actor& target) {
    actors::request(self, target, caf::infinite, message)
      .then(
        [this, self, target](const std::string&) {
          ++reply_count;
          if (steady_clock::now() < stop_at)
            send(self, target);
        },
        [this](const caf::error& reason) { failure = caf::to_string(reason); });
  }
};

steady_clock::time_point time_after_seconds(double count) {
  return steady_clock::now()
         + std::chrono::duration_cast<steady_clock::duration>(std::chrono::duration<double>{count});
}

} // namespace

struct entity_load::state {
  std::shared_ptr<caf::actor_system> system = make_actor_system();
  std::optional<entities> echo_entities;
  /// Echo entities whose requests use `overload_deadline`.
  std::optional<entities> short_deadline_entities;
};

entity_load::entity_load(const client& store, bool hosts_entities)
  : state_(std::make_unique<state>()) {
  const auto join = [&](const char* name, milliseconds deadline) {
    entities_options options;
    options.shards.weight = hosts_entities ? 1 : 0;
    options.deadline = deadline;
    options.on_lost = [](const std::string&, const error&) {}; // Expected under overload.
    auto joined = entities::join(store, *state_->system, name, {}, echo_entity, options);
    if (!joined)
      throw std::runtime_error{to_string(joined.error())};
    return std::move(*joined);
  };
  state_->echo_entities = join("echoes", {});
  state_->short_deadline_entities = join("impatient", overload_deadline);
}

entity_load::~entity_load() = default;

double entity_load::measure_throughput(std::size_t keys, std::size_t bytes, double seconds) {
  const auto start = steady_clock::now();
  request_loop loop{std::string(bytes, 'x'), time_after_seconds(seconds)};
  const caf::scoped_actor waiter{*state_->system};
  // CAF 0.17 dereferences a null pointer when it spawns a function without arguments.
  const auto requester = [&](caf::event_based_actor* self, std::size_t count) {
    for (std::size_t i = 0; i < count; ++i)
      loop.send(self, state_->echo_entities->at("key/" + std::to_string(i)));
  };
  waiter->wait_for(state_->system->spawn(requester, keys));
  if (!loop.failure.empty())
    throw std::runtime_error{"a request to an entity failed: " + loop.failure};
  return static_cast<double>(loop.reply_count)
         / std::chrono::duration<double>{steady_clock::now() - start}.count();
}

nlohmann::ordered_json entity_load::measure_overload(double seconds) {
  const caf::scoped_actor self{*state_->system};
  const auto hot = state_->short_deadline_entities->at("hot");
  const auto cold = state_->short_deadline_entities->at("cold");
  const auto latency_of = [&self](const caf::actor& target) {
    const auto start = steady_clock::now();
    actors::request(self, target, caf::infinite, std::string{})
      .receive([](const std::string&) {}, [](const caf::error&) {});
    return steady_clock::now() - start;
  };
  const auto measure_cold = [&](int load_factor) {
    histogram times_us;
    for (auto next = steady_clock::now(), until = time_after_seconds(seconds); next < until;
         next += milliseconds{slow_handler_ms}) {
      std::this_thread::sleep_until(next);
      times_us.record(static_cast<std::uint64_t>(latency_of(cold) / std::chrono::microseconds{1}));
      for (int i = 0; i < load_factor; ++i)
        actors::anon_send(hot, slow_handler_ms);
    }
    return nlohmann::ordered_json{{"p50_us", times_us.percentile(50)},
                                  {"p99_us", times_us.percentile(99)}};
  };
  nlohmann::ordered_json out{{"other_key_before", measure_cold(0)},
                             {"other_key_during", measure_cold(10)}};
  const auto load_stopped = steady_clock::now();
  for (const auto until = time_after_seconds(120); steady_clock::now() < until;)
    if (latency_of(hot) < milliseconds{slow_handler_ms})
      break;
  out["recovery_ms"] = (steady_clock::now() - load_stopped) / milliseconds{1};
  out["deadline_ms"] = overload_deadline.count();
  return out;
}

} // namespace quorate::bench
