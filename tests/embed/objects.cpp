// Tests that objects with callbacks can be destroyed from any thread or callback.
#include "tests/embed/program.hpp"

#include <pthread.h>

#include <atomic>
#include <future>
#include <memory>
#include <mutex>
#include <string>
#include <utility>
#include <vector>

namespace quorate::embed {

namespace {

using namespace std::chrono_literals;

/// A type-erased owner of the object under test.
using type_erased_object = std::shared_ptr<void>;

struct callback_owner_factory {
  const char* name;
  /// Creates an object that calls `notify` soon.
  std::function<type_erased_object(node&, const std::function<void()>& notify)> make;
};

template <class T>
type_erased_object to_type_erased(T x) {
  return std::make_shared<T>(std::move(x));
}

/// Watches from revision 1, because a watch that starts after the write would get no event.
watch_options watch_options_from_start() {
  watch_options options;
  options.from = revision{1};
  return options;
}

type_erased_object make_lock_and_lose_it(client c, const std::function<void()>& notify) {
  lock_options options;
  options.on_lost = [notify](const error&) { notify(); };
  auto held = unwrap(c.lock("lost", options));
  unwrap(c.erase(erase_request{prefix("lost/")}));
  return to_type_erased(std::move(held));
}

std::vector<callback_owner_factory> all_callback_owner_factories() {
  return {{"watch::next",
           [](node& n, const auto& notify) {
             auto c = n.client();
             auto made = std::make_shared<watch>(unwrap(c.watch(prefix(""))));
             made->next([notify](const auto&) { notify(); });
             c.async_put("a", "b");
             return type_erased_object{made};
           }},
          {"watch",
           [](node& n, const auto& notify) {
             auto c = n.client();
             auto made = to_type_erased(
               c.watch(prefix(""), watch_options_from_start(),
                       on_watch_update{[notify](const auto&) { notify(); }}));
             c.async_put("a", "b");
             return made;
           }},
          {"watched_map",
           [](node& n, const auto& notify) {
             auto c = n.client();
             auto made = to_type_erased(
               unwrap(watched_map::start(c, prefix(""), [notify](auto&&...) { notify(); })));
             c.async_put("a", "b");
             return made;
           }},
          {"election_watch",
           [](node& n, const auto& notify) {
             return to_type_erased(
               unwrap(election{n.client(), "e"}.observe([notify](const auto&) { notify(); })));
           }},
          {"lease",
           [](node& n, const auto& notify) {
             auto c = n.client();
             auto made = unwrap(c.lease(1s, [notify](const error&) { notify(); }));
             unwrap(c.revoke(made.id()));
             return to_type_erased(std::move(made));
           }},
          {"lock that is held",
           [](node& n, const auto& notify) {
             return to_type_erased(n.client().lock("job", {}, [notify](const auto&) { notify(); }));
           }},
          {"lock that is lost",
           [](node& n, const auto& notify) { return make_lock_and_lose_it(n.client(), notify); }},
          {"membership_subscription",
           [](node& n, const auto& notify) {
             return to_type_erased(n.subscribe([notify](const auto&) { notify(); }, {true}));
           }},
          {"leader_task", [](node& n, const auto& notify) {
             return to_type_erased(
               unwrap(n.run_on_leader({[notify](fencing_token) { notify(); }, [] {}})));
           }}};
}

void destructor_waits_for_callback() {
  auto n = start_single_node();
  for (const auto& kind : all_callback_owner_factories()) {
    std::atomic<int> running{0};
    std::atomic<bool> is_destroying{false};
    std::atomic<bool> is_destroyed{false};
    auto subject = kind.make(n, [&] {
      ++running;
      while (!is_destroying)
        std::this_thread::sleep_for(1ms);
      std::this_thread::sleep_for(30ms);
      if (is_destroyed)
        fail_check(kind.name, 0, "its destructor waits for the callback");
    });
    EXPECT(wait_until([&] { return running > 0; }));
    is_destroying = true;
    subject.reset();
    is_destroyed = true;
  }
  EXPECT(n.stop());
}

void callback_destroys_own_object() {
  auto n = start_single_node();
  for (const auto& kind : all_callback_owner_factories()) {
    std::mutex mutex;
    type_erased_object subject;
    std::atomic<bool> first{true};
    std::promise<void> destroyed;
    {
      const std::lock_guard until_made{mutex};
      subject = kind.make(n, [&] {
        type_erased_object last;
        {
          const std::lock_guard guard{mutex};
          last.swap(subject);
        }
        last.reset();
        if (first.exchange(false))
          destroyed.set_value();
      });
    }
    if (destroyed.get_future().wait_for(20s) != std::future_status::ready)
      fail_check(kind.name, 0, "its callback may destroy it");
  }
  EXPECT(n.stop());
}

/// Checks that two concurrently running callbacks can destroy each other's objects without a
/// deadlock.
void callbacks_destroy_each_other() {
  auto n = start_single_node();
  auto kinds = all_callback_owner_factories();
  // Skips `watch::next`, whose callback would block the other object's replies.
  kinds.erase(kinds.begin());
  for (std::size_t i = 0; i < kinds.size(); ++i) {
    const auto& other = kinds[(i + 1) % kinds.size()];
    std::mutex mutex;
    type_erased_object objects[2];
    std::atomic<int> running{0};
    std::atomic<int> returned{0};
    std::atomic<bool> made{false};
    const auto destroys = [&](std::size_t index) {
      return [&, index, once = std::make_shared<std::atomic<bool>>(false)] {
        if (once->exchange(true))
          return;
        ++running;
        EXPECT(wait_until([&] { return running == 2 && made; }));
        type_erased_object last;
        {
          const std::lock_guard guard{mutex};
          last.swap(objects[index]);
        }
        last.reset();
        ++returned;
      };
    };
    objects[0] = kinds[i].make(n, destroys(1));
    objects[1] = other.make(n, destroys(0));
    made = true;
    if (!wait_until([&] { return returned == 2; }))
      fail_check(kinds[i].name, 0, "it and the next one may destroy each other");
  }
  EXPECT(n.stop());
}

/// Callbacks are still delivered after a callback calls `pthread_exit`.
void callbacks_exit_their_threads() {
  auto n = start_single_node();
  for (const auto& kind : all_callback_owner_factories()) {
    std::atomic<int> calls{0};
    const auto x = kind.make(n, [&] {
      ++calls;
      ::pthread_exit(nullptr);
    });
    if (!wait_until([&] { return calls > 0; }))
      fail_check(kind.name, 0, "it is called");
  }
  auto c = n.client();
  std::atomic<int> calls{0};
  for (int i = 0; i < 10; ++i)
    c.put("a", "b", any, [&](const auto&) {
      ++calls;
      ::pthread_exit(nullptr);
    });
  EXPECT(wait_until([&] { return calls == 10; }));
  EXPECT(unwrap(c.get("a"))->value == "b");
  EXPECT(n.stop());
}

/// A server's threads live longer than the node that they have started or used.
void another_thread_destroys_the_node() {
  auto n = std::make_unique<node>(start_single_node());
  EXPECT(n->status() && n->wait_until_joined(1min));
  EXPECT(shards::join(n->client(), "set", {}));
  n->subscribe([](const membership_event&) {}, subscription_options{});
  std::async(std::launch::async, [&] { n.reset(); }).get();
}

} // namespace

test_registry object_lifetime_tests() {
  return {{"destructor_waits_for_callback", destructor_waits_for_callback},
          {"callback_destroys_own_object", callback_destroys_own_object},
          {"destroy_each_others_objects", callbacks_destroy_each_other},
          {"another_thread_destroys_the_node", another_thread_destroys_the_node},
          {"callbacks_exit_their_threads", callbacks_exit_their_threads}};
}

} // namespace quorate::embed
