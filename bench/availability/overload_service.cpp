// The service of lasting.py: the saga with a payment worker, the chat, and the set `busy`, whose
// messages take as long as they say. All sets have default options.
#include "examples/chat/chat.hpp"
#include "examples/saga/saga.hpp"

#include <quorate/application.hpp>

#include <chrono>
#include <cstdint>
#include <string>
#include <thread>
#include <type_traits>

namespace {

using std::chrono::milliseconds;

struct tally {
  int count = 0;
  QUORATE_SCHEMA("tally", 1, count)
};
/// Counts itself, and replies with the count.
struct work {
  using reply = int;
  int ms = 0;
  QUORATE_SCHEMA("work", 1, ms)
};
struct wait_until {
  std::int64_t unix_ms = 0;
  QUORATE_SCHEMA("wait_until", 1, unix_ms)
};
/// Makes each of `count` entities work for 200 ms at that time.
struct remind_all {
  std::int64_t unix_ms = 0;
  int count = 0;
  QUORATE_SCHEMA("remind_all", 1, unix_ms, count)
};
/// Waits until the entity has counted so much `work`.
struct await_count {
  int count = 0;
  QUORATE_SCHEMA("await_count", 1, count)
};
/// Sends `work` to another entity.
struct forward {
  std::string receiver{};
  QUORATE_SCHEMA("forward", 1, receiver)
};
constexpr quorate::entity_set<tally, work, wait_until, remind_all, await_count, forward> busy{
  "busy"};

std::chrono::system_clock::time_point time_of(std::int64_t unix_ms) {
  return std::chrono::system_clock::time_point{milliseconds{unix_ms}};
}

quorate::durable_behavior<tally> busy_behavior() {
  return quorate::durable_behavior<tally>{}
    .on<work>([](auto& self, const work& x) {
      std::this_thread::sleep_for(milliseconds{x.ms});
      return ++self->count;
    })
    .on_read<wait_until>([](const auto& self, const wait_until& x) -> quorate::result<void> {
      if (self.now() < time_of(x.unix_ms))
        return self.wait_until(time_of(x.unix_ms));
      return {};
    })
    .on<remind_all>([](auto& self, const remind_all& x) {
      self.set_reminder("due", time_of(x.unix_ms), work{200});
      for (int i = 1; i < x.count; ++i)
        self.send(self.key() + '.' + std::to_string(i), remind_all{x.unix_ms, 1});
    })
    .on_read<await_count>([](const auto& self, const await_count& x) -> quorate::result<void> {
      if (self->count < x.count)
        return self.wait();
      return {};
    })
    .on<forward>([](auto& self, const forward& x) { self.send(x.receiver, work{}); })
    .expose<work, wait_until, remind_all, await_count, forward>();
}

/// Each process completes ten charges or refunds per second.
template <class Job>
auto pay(const Job&) {
  std::this_thread::sleep_for(milliseconds{100});
  if constexpr (std::is_same_v<Job, saga::charge>)
    return std::string{"receipt"};
}

} // namespace

int main(int argc, char** argv) {
  const chat::room_settings settings{10'000};
  return quorate::service::durable_service{}
    .host(saga::orders, saga::order_behavior())
    .host(saga::stocks, saga::stock_behavior())
    .host(chat::rooms, chat::room_behavior(settings))
    .host(busy, busy_behavior())
    .work(saga::payments, 1, [](const quorate::job&, const auto& job) { return pay(job); })
    .run(argc, argv);
}
