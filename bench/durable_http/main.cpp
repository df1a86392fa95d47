// The service that `compare` and `waiting.py` load. `durable_http put ADDRESS SECONDS` instead
// prints the median time of a single put by a remote client, in microseconds.
#include <quorate/application.hpp>
#include <quorate/remote_cluster.hpp>

#include <algorithm>
#include <chrono>
#include <iostream>
#include <vector>

namespace {

struct padded_count {
  std::uint32_t count = 0;
  std::string padding = std::string(200, 'x');
  QUORATE_SCHEMA("count", 1, count, padding)
};
struct add {
  using reply = std::uint32_t;
  std::uint32_t amount = 0;
  QUORATE_SCHEMA("add", 1, amount)
};
struct follow {
  using reply = quorate::event_list<std::uint32_t>;
  std::uint64_t cursor = 0;
  QUORATE_SCHEMA("follow", 1, cursor)
};
constexpr quorate::entity_set<padded_count, add, follow> counters{"counters"};

struct log_state {
  QUORATE_SCHEMA("log", 1)
};
struct append {
  std::string text{};
  std::uint32_t count = 1;
  QUORATE_SCHEMA("append", 1, text, count)
};
constexpr quorate::entity_set<log_state, append> logs{"logs"};
constexpr quorate::table<std::uint64_t, append> entries{"e"};

quorate::result<follow::reply> on_follow(const quorate::durable_entity<padded_count>& self,
                                         const follow& request) {
  if (self->count <= request.cursor)
    return self.wait();
  return follow::reply{{self->count, self->count}};
}

void on_append(quorate::durable_entity<log_state>& self, const append& request) {
  for (auto left = request.count; left > 0; --left)
    self[entries].put(self[entries].size(), {request.text});
}

std::int64_t median_put_us(const std::string& address, std::chrono::seconds duration) {
  using std::chrono::steady_clock;
  auto cluster = quorate::remote_cluster::connect({{address}}).value();
  auto store = cluster.client();
  std::vector<std::int64_t> times_us;
  for (const auto end = steady_clock::now() + duration; steady_clock::now() < end;) {
    const auto start = steady_clock::now();
    store.put("key/" + std::to_string(times_us.size() % 1'000), padded_count{}.padding).value();
    times_us.push_back((steady_clock::now() - start) / std::chrono::microseconds{1});
  }
  std::sort(times_us.begin(), times_us.end());
  return times_us.at(times_us.size() / 2);
}

} // namespace

int main(int argc, char** argv) {
  if (argc == 4 && std::string_view{argv[1]} == "put")
    return std::cout << median_put_us(argv[2], std::chrono::seconds{std::stoi(argv[3])}) << '\n', 0;
  quorate::durable_behavior<padded_count> behavior;
  behavior.on<add>([](auto& self, const add& x) { return self->count += x.amount; }).expose<add>();
  behavior.stream<follow>(on_follow);
  quorate::durable_behavior<log_state> log_behavior;
  log_behavior.use(entries).on<append>(on_append).expose<append>();
  quorate::durable_options one_owner; // All logs are then equally far from the leader.
  one_owner.shards.count = 1;
  return quorate::service::durable_service{}
    .host(counters, behavior)
    .host(logs, log_behavior, one_owner)
    .run(argc, argv);
}
