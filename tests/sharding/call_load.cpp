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

constexpr std::size_t calls_at_a_time = 4;

struct numbered_call {
  std::string name; ///< Key, caller and number.
  std::future<quorate::result<std::string>> answer;
};

/// By one write, so that lines of several threads don't mix.
void say_line(const std::string& text) {
  std::fputs((text + '\n').c_str(), stdout);
  std::fflush(stdout);
}

void say_outcome(numbered_call x) {
  const auto answer = x.answer.get();
  if (!answer)
    say_line(std::string{to_string(answer.error().code)} + ' ' + x.name);
  else
    say_line((*answer == x.name ? "answered " : "misunderstood ") + x.name);
}

bool has_ended(const numbered_call& x) {
  return x.answer.wait_for(0s) == std::future_status::ready;
}

} // namespace

void call_load::handle(quorate::incoming_call x) const {
  const std::string name{x.input()};
  say_line("handled " + name + ' ' + std::to_string(x.held().token.value));
  if (const auto* all = all_.load(); all != nullptr && (x.key() == "ping" || x.key() == "pong")) {
    const std::string other = x.key() == "ping" ? "pong" : "ping";
    return x.answer(all->call(other, other + " asks 1", 20s));
  }
  switch (name.back() % 3) {
  case 0:
    break;
  case 1:
    std::this_thread::sleep_for(2ms);
    break;
  default:
    x.let_next_begin();
    std::this_thread::sleep_for(5ms);
  }
  x.answer(name);
}

void call_load::start(const quorate::shards& all) {
  all_ = &all;
  calls_ = std::thread{[this, &all] { run(all); }};
}

void call_load::stop() {
  ends_ = true;
  if (calls_.joinable())
    calls_.join();
}

void call_load::run(const quorate::shards& all) const {
  std::array<std::deque<numbered_call>, 8> calls;
  for (int number = 1; !ends_; ++number) {
    for (std::size_t i = 0; i < calls.size(); ++i) {
      const auto key = "key" + std::to_string(i);
      auto& under_way = calls[i];
      while (!under_way.empty() && has_ended(under_way.front())) {
        say_outcome(std::move(under_way.front()));
        under_way.pop_front();
      }
      if (under_way.size() == calls_at_a_time)
        continue;
      const auto name = key + ' ' + caller_ + ' ' + std::to_string(number);
      under_way.push_back({name, all.async_call(key, name)});
    }
    std::this_thread::sleep_for(20ms);
  }
  for (auto& each : calls)
    for (auto& call : each)
      say_outcome(std::move(call));
}
