// durable_postgres ENTITIES SECONDS [expiring]: measures durable entities of 200 bytes with the
// database of $POSTGRES_URL. Three processes with synced disks and a memory limit of 256 MiB host
// the entities, and one of them also sends the requests. tests/postgres/server.py starts a database
// for it. With `expiring`, each entity has an expiry and 24 rows, and a sample of reminders fires
// across a SIGKILL.
#include "bench/cluster_files.hpp"
#include "bench/kv_load/histogram.hpp"
#include "bench/own_process.hpp"

#include <nlohmann/json.hpp>
#include <quorate/postgres.hpp>
#include <quorate/quorate.hpp>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <fstream>
#include <future>
#include <iostream>
#include <thread>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;
using json = nlohmann::ordered_json;
using std::chrono::steady_clock;

struct timed_count {
  std::uint64_t count = 0;
  std::string padding = std::string(200, 'x');
  QUORATE_SCHEMA("count", 1, count, padding)
};
struct invoice {
  std::uint32_t cents = 0;
  QUORATE_SCHEMA("invoice", 1, cents)
};
constexpr table<std::uint32_t, invoice> invoices{"invoices"};
constexpr std::uint32_t invoice_count = 24;

struct add_amount {
  using reply = std::uint64_t;
  std::uint64_t amount = 0; ///< Zero only reads.
  bool passivates = false;
  bool expires = false;
  std::uint32_t repeats_after_ms = 0; ///< If set, a reminder adds the amount instead.
  QUORATE_SCHEMA("add", 1, amount, passivates, expires, repeats_after_ms)
};

std::uint64_t add_to_count(durable_entity<timed_count>& self, const add_amount& x) {
  if (x.passivates)
    self.passivate();
  if (x.expires) {
    self.erase_after(std::chrono::hours{30 * 24});
    for (std::uint32_t month = 1; month <= invoice_count; ++month)
      self[invoices].put(month, invoice{month});
  }
  if (x.repeats_after_ms != 0) {
    self.set_reminder("add", std::chrono::milliseconds{x.repeats_after_ms}, add_amount{x.amount});
    return self->count;
  }
  return self->count += x.amount;
}

struct count_service {
  count_service(const node_options& settings, const std::string& url)
    : local_node(node::start(settings).value()) {
    local_node.wait_until_joined(1min).value();
    durable_options options;
    options.cache_bytes_max = std::size_t{32} << 20;
    const auto join = [&](const char* name) {
      return durable_entities::join(
               local_node.client(), name,
               durable_behavior<timed_count>{}.use(invoices).on<add_amount>(add_to_count), options)
        .value();
    };
    plain = join("plain");
    options.database = postgres::open(url).value();
    hot = join("hot");
    large = join("large");
  }

  node local_node;
  std::optional<durable_entities> plain, hot, large;
};

double elapsed_seconds(steady_clock::time_point start) {
  return std::chrono::duration<double>{steady_clock::now() - start}.count();
}

/// Keeps 1,000 requests in flight. `start(number, done)` returns false when nothing is left to
/// start. Returns the requests per second.
double closed_loop(const std::function<bool(std::uint64_t, std::function<void()>)>& start) {
  constexpr int window = 1'000;
  const auto started = steady_clock::now();
  std::atomic<std::uint64_t> next{0};
  std::atomic<int> lanes{window};
  std::promise<void> finished;
  auto future = finished.get_future();
  std::function<void()> advance = [&] {
    if (!start(next++, [&] { advance(); }) && --lanes == 0)
      std::exchange(finished, {}).set_value(); // The waiting thread may destroy `finished` at once.
  };
  for (int lane = 0; lane < window; ++lane)
    advance();
  future.wait();
  return static_cast<double>(next - window) / elapsed_seconds(started);
}

double hot_rate(const durable_entities& set, double seconds) {
  const auto started = steady_clock::now();
  return closed_loop([&](std::uint64_t number, const std::function<void()>& done) {
    if (elapsed_seconds(started) >= seconds)
      return false;
    set.request(std::to_string(number % 1'000), add_amount{1}, {"", 1min},
                [done](const result<std::uint64_t>& reply) { reply.value(), done(); });
    return true;
  });
}

/// Passes each line of a query's result to `visit`.
void query(const std::string& sql, const std::function<void(std::uint64_t)>& visit) {
  ::setenv("SQL", sql.c_str(), 1);
  // NOLINTNEXTLINE(bugprone-command-processor): a constant command.
  auto* output = ::popen(R"(psql -XqAt -c "$SQL" "$POSTGRES_URL")", "r");
  for (char line[64]; output != nullptr && std::fgets(line, sizeof line, output) != nullptr;)
    visit(std::stoull(line));
  if (output == nullptr || ::pclose(output) != 0)
    throw std::runtime_error{"psql has failed"};
}

json measure_cached(const count_service& service, double seconds) {
  std::vector<double> plain;
  std::vector<double> attached;
  for (int round = 0; round < 5; ++round) {
    plain.push_back(hot_rate(*service.plain, seconds));
    attached.push_back(hot_rate(*service.hot, seconds));
  }
  std::sort(plain.begin(), plain.end());
  std::sort(attached.begin(), attached.end());
  return {{"plain_per_second", std::llround(plain[2])},
          {"attached_per_second", std::llround(attached[2])},
          {"ratio", attached[2] / plain[2]}};
}

/// Creates or reads the entities, each of which has its number plus one. Retries a full store.
json visit_all(count_service& service, std::uint64_t entities, bool creates, bool expires = false) {
  std::atomic<std::uint64_t> retries{0};
  std::function<void(std::uint64_t, const std::function<void()>&)> send;
  send = [&](std::uint64_t number, const std::function<void()>& done) {
    service.large->request("order-" + std::to_string(number),
                           add_amount{creates ? number + 1 : 0, false, expires}, {"", 1min},
                           [&, number, done](const result<std::uint64_t>& reply) {
                             if (!reply && reply.error().code != errc::outcome_unknown)
                               return ++retries, send(number, done);
                             if (reply.value() != number + 1)
                               abort_with(make_error(errc::malformed, "A state is wrong."));
                             done();
                           });
  };
  json out;
  const auto tenth = entities / 10;
  for (std::uint64_t first = 0; first < entities; first += tenth) {
    out["per_second"].push_back(
      std::llround(closed_loop([&](std::uint64_t offset, const std::function<void()>& done) {
        return offset < std::min(tenth, entities - first) && (send(first + offset, done), true);
      })));
    long pages = 0;
    std::ifstream{"/proc/self/statm"} >> pages >> pages;
    out["process_mb"].push_back(pages * ::sysconf(_SC_PAGESIZE) / 1'000'000);
    out["store_keys"].push_back(service.local_node.status().value().keys);
  }
  out["retries"] = retries.load();
  return out;
}

json measure_first_requests(const count_service& service, std::uint64_t entities, double seconds) {
  std::map<std::string, histogram> times_us;
  const auto measure = [&](const char* name, const durable_entities& set, const std::string& key,
                           bool passivates) {
    const auto start = steady_clock::now();
    set.request(key, add_amount{1, passivates}).value();
    times_us[name].record(static_cast<std::uint64_t>((steady_clock::now() - start) / 1us));
  };
  const auto start = steady_clock::now();
  // The hosts still cache the entities that were read last.
  for (std::uint64_t number = 0; number < entities / 2 && elapsed_seconds(start) < seconds;
       ++number) {
    measure("cached", *service.hot, std::to_string(number % 100), false);
    measure("loaded", *service.large, "order-" + std::to_string(number * 7'919 % (entities / 2)),
            true);
  }
  json out;
  for (const auto& [name, times] : times_us)
    out[name + "_p50_us"] = times.percentile(50);
  out["loaded_to_cached"] = out["loaded_p50_us"].get<double>() / out["cached_p50_us"].get<double>();
  return out;
}

/// Sets reminders that are due over ten seconds, and calls `kill_host` in the middle of that time.
json fire_across_a_kill(count_service& service, std::uint64_t entities,
                        const std::function<void()>& kill_host) {
  constexpr std::uint32_t sample = 1'000;
  constexpr std::uint32_t first_ms = 45'000; // An owner forgets such a distant reminder.
  const auto request = [&](std::uint32_t index, const add_amount& message) {
    return service.large
      ->request("order-" + std::to_string(index * entities / sample), message, {"", 1min})
      .value();
  };
  const auto start = steady_clock::now();
  std::vector<std::uint64_t> before;
  for (std::uint32_t index = 0; index < sample; ++index) {
    const auto elapsed_ms = static_cast<std::uint32_t>((steady_clock::now() - start) / 1ms);
    before.push_back(request(index, {1, true, false, first_ms + 10 * index - elapsed_ms}));
  }
  json out;
  std::this_thread::sleep_until(start + 50s);
  kill_host();
  std::this_thread::sleep_until(start + 80s);
  std::map<std::string, std::uint64_t> by_firings;
  for (std::uint32_t index = 0; index < sample; ++index)
    ++by_firings[std::to_string(request(index, {}) - before[index])];
  out["entities_by_firings"] = by_firings;
  return out;
}

void run_with_database(const std::string& url, std::uint64_t entities, double seconds,
                       bool expires) {
  const scratch_directory files;
  node_options options;
  options.memory_limit_bytes = std::uint64_t{256} << 20;
  for (const std::string name : {"n1", "n2", "n3"})
    options.initial_nodes.push_back(name + "=127.0.0.1:" + std::to_string(find_free_port()));
  const auto options_of = [&](const std::string& name) {
    options.name = name;
    options.data_dir = files.path() + '/' + name;
    return options;
  };
  const auto serve = [&](const char* name) {
    const count_service hosted{options_of(name), url};
    for (;;)
      ::pause();
  };
  std::optional<child_process> first{[&] { serve("n1"); }};
  const child_process second{[&] { serve("n2"); }};
  count_service service{options_of("n3"), url};
  const auto start = steady_clock::now();
  for (const auto* set : {&*service.plain, &*service.hot, &*service.large})
    for (; set->sharding().owned().size() > 22 || set->sharding().owned().size() < 21;
         std::this_thread::sleep_for(50ms))
      if (elapsed_seconds(start) > 60)
        throw std::runtime_error{"the shards weren't balanced in time"};
  const auto print = [](const char* name, const json& x) {
    std::cout << name << ' ' << x << std::endl;
  };
  print("cached", measure_cached(service, seconds));
  print("created", visit_all(service, entities, true, expires));
  print("read", visit_all(service, entities, false));
  print("first_request", measure_first_requests(service, entities, 3 * seconds));
  query("SELECT pg_total_relation_size('quorate_items') / count(*) FROM quorate_entities",
        [&](std::uint64_t x) { print("table_bytes_per_entity", x); });
  query("SELECT coalesce(sum((value->>'cents')::int), 0) FROM quorate_rows",
        [&](std::uint64_t sum) {
          print("sum_of_rows", sum);
          if (sum != (expires ? entities * invoice_count * (invoice_count + 1) / 2 : 0))
            abort_with(make_error(errc::malformed, "The sum of the rows is wrong."));
        });
  if (expires)
    print("reminders", fire_across_a_kill(service, entities, [&] { first.reset(); }));
}

} // namespace

} // namespace quorate::bench

int main(int argc, char** argv) try {
  const auto* url = std::getenv("POSTGRES_URL");
  const bool expires = argc == 4 && std::string_view{argv[3]} == "expiring";
  if (argc != (expires ? 4 : 3) || url == nullptr || std::stoull(argv[1]) < (expires ? 1'000 : 10))
    return std::cerr << "Usage: POSTGRES_URL=URL durable_postgres ENTITIES SECONDS [expiring]\n", 2;
  quorate::bench::run_with_database(url, std::stoull(argv[1]), std::stod(argv[2]), expires);
} catch (const std::exception& failure) {
  std::cerr << "durable_postgres: " << failure.what() << '\n';
  return 1;
}
