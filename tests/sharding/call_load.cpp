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

void call_load::handle_call(quorate::incoming_call call) const {
  const std::string name{call.input()};
  write_line("handled " + name + ' ' + std::to_string(call.held().token.value));
  if (const auto* all = shard_set_.load();
      all != nullptr && (call.key() == "ping" || call.key() == "pong")) {
    const std::string other = call.key() == "ping" ? "pong" : "ping";
    return call.answer(all->call(other, other + " asks 1", 1h));
  }
  switch (name.back() % 3) {
  case 0:
    break;
  case 1:
    std::this_thread::sleep_for(2ms);
    break;
  default:
    call.let_next_begin();
    std::this_thread::sleep_for(5ms);
  }
  call.answer(name);
}

void call_load::start(const quorate::shards& all) {
  shard_set_ = &all;
  thread_ = std::thread{[this, &all] { run(all); }};
}

void call_load::stop() {
  should_stop_ = true;
  if (thread_.joinable())
    thread_.join();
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
