#include "tests/sharding/call_load.hpp"

#include <array>
#include <chrono>
#include <cstdio>
#include <deque>
#include <future>
#include <memory>
#include <utility>

namespace {

using namespace std::chrono_literals;

constexpr std::size_t calls_in_flight_per_key = 4;
/// The handlers of each chain are short (20 ms), medium (300 ms) or long (2 s).
constexpr std::array chains{"l", "ss", "ms", "sm", "ls", "sl", "mmm", "sls"};
constexpr std::size_t chains_in_flight = 3 * chains.size();

struct numbered_call {
  std::string name; ///< Formatted as "KEY CALLER NUMBER".
  std::future<quorate::result<std::string>> reply;
};

/// Prints with a single write, so that lines of different threads don't interleave.
void write_line(const std::string& text) {
  std::fputs((text + '\n').c_str(), stdout);
  static_cast<void>(std::fflush(stdout));
}

void print_outcome(numbered_call call) {
  const auto answer = call.reply.get();
  if (!answer)
    write_line(std::string{to_string(answer.error().code)} + ' ' + call.name);
  else
    write_line((*answer == call.name ? "answered " : "misunderstood ") + call.name);
}

bool is_complete(const numbered_call& x) {
  return x.reply.wait_for(0s) == std::future_status::ready;
}

} // namespace

/// The input has a letter for each handler that is left in the chain.
void call_load::handle_chain(quorate::incoming_call call) const {
  const auto steps = call.input();
  std::this_thread::sleep_for(steps.front() == 'l' ? 2s : steps.front() == 'm' ? 300ms : 20ms);
  if (steps.size() == 1)
    return call.reply(std::string{});
  while (shard_set_ == nullptr) // A call can arrive before `join` has returned.
    std::this_thread::yield();
  call.reply(shard_set_.load()->call(std::string{call.key()} + call.key().back(),
                                     std::string{steps.substr(1)}));
}

void call_load::run_chains(const quorate::shards& set, std::size_t lane) const {
  for (int number = 0; !should_stop_; ++number) {
    const auto key = "chain/" + caller_ + '/' + std::to_string(lane) + '/'
                     + std::to_string(number % 10);
    const auto reply = set.call(key, chains.at(lane % chains.size()));
    write_line("chain " + (reply ? "ok" : to_string(reply.error())));
  }
}

void call_load::handle_call(quorate::incoming_call call) const {
  if (call.key().substr(0, 6) == "chain/")
    return handle_chain(std::move(call));
  const std::string name{call.input()};
  write_line("handled " + name + ' ' + std::to_string(call.owned_shard().token.value));
  if (const auto* all = shard_set_.load();
      all != nullptr && (call.key() == "ping" || call.key() == "pong")) {
    const std::string other = call.key() == "ping" ? "pong" : "ping";
    return call.reply(all->call(other, other + " asks 1", 1h));
  }
  switch (name.back() % 3) {
  case 0:
    break;
  case 1:
    std::this_thread::sleep_for(2ms);
    break;
  default:
    call.allow_next_call();
    std::this_thread::sleep_for(5ms);
  }
  call.reply(name);
}

void call_load::start(const quorate::shards& all, bool has_chains) {
  shard_set_ = &all;
  threads_.emplace_back([this, &all] { run(all); });
  for (std::size_t lane = 0; has_chains && lane < chains_in_flight; ++lane)
    threads_.emplace_back([this, &all, lane] { run_chains(all, lane); });
}

void call_load::stop() {
  should_stop_ = true;
  for (auto& each : std::exchange(threads_, {}))
    each.join();
}

void call_load::run(const quorate::shards& set) const {
  std::array<std::deque<numbered_call>, 8> calls;
  for (int number = 1; !should_stop_; ++number) {
    for (std::size_t i = 0; i < calls.size(); ++i) {
      const auto key = "key" + std::to_string(i);
      auto& in_flight = calls[i];
      while (!in_flight.empty() && is_complete(in_flight.front())) {
        print_outcome(std::move(in_flight.front()));
        in_flight.pop_front();
      }
      if (in_flight.size() == calls_in_flight_per_key)
        continue;
      const auto name = key + ' ' + caller_ + ' ' + std::to_string(number);
      in_flight.push_back({name, set.async_call(key, name)});
    }
    std::this_thread::sleep_for(20ms);
  }
  for (auto& each : calls)
    for (auto& call : each)
      print_outcome(std::move(call));
}
