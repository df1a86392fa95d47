// Tests the callback contract (docs/embedding.md): never called inline, called exactly once, and
// never after the destructor has returned.
#include "tests/embed/program.hpp"

#include <atomic>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::embed {

namespace {

using namespace std::chrono_literals;

// -- every call that takes a callback -------------------------------------------------------------

/// A service that holds its mutex while it sends a request, and locks it again in the callback.
class mutex_holding_requester {
public:
  /// Returns a callback that accepts any reply.
  auto callback() {
    return [this](const auto&...) {
      EXPECT(std::this_thread::get_id() != requesting_thread_);
      const std::lock_guard guard{mutex_};
      ++reply_count_;
    };
  }

  template <class Call>
  void send_request(const Call& call) {
    const std::lock_guard guard{mutex_};
    requesting_thread_ = std::this_thread::get_id();
    call();
    requesting_thread_ = std::thread::id{};
    ++request_count_;
  }

  bool has_all_replies() {
    const std::lock_guard guard{mutex_};
    return reply_count_ == request_count_;
  }
  void expect_one_reply_each() {
    EXPECT(wait_until([this] { return has_all_replies(); }));
    std::this_thread::sleep_for(20ms); // Gives a duplicate callback time to arrive.
    EXPECT(has_all_replies());
  }

private:
  std::mutex mutex_; ///< Guards the counts.
  std::atomic<std::thread::id> requesting_thread_{};
  int request_count_ = 0;
  int reply_count_ = 0;
};

/// Objects that must stay alive until their callbacks have run.
struct retained_handles {
  std::vector<watch> watches;
  std::vector<lock> locks;
};

std::vector<std::function<void()>> make_all_async_requests(client& c, mutex_holding_requester& s,
                                                           retained_handles& kept) {
  const auto keys = prefix("");
  constexpr auto linearizable = read_level::linearizable;
  return {
    [&c, &s] { c.put("a", "b", any, s.callback()); },
    [&c, &s] {
      c.put(put_request{"a", "b"}, s.callback());
    },
    [&c, &s] { c.get("a", linearizable, s.callback()); },
    [&c, &s] { c.erase("z", any, s.callback()); },
    [&c, &s] { c.erase(erase_request{only("z")}, s.callback()); },
    [&c, &s, keys] { c.range(keys, {}, s.callback()); },
    [&c, &s] { c.run(txn{}, s.callback()); },
    [&c, &s] { c.compact(revision{1}, s.callback()); },
    [&c, &s] { c.limit_history(1 << 20, s.callback()); },
    [&c, &s] { c.status(linearizable, s.callback()); },
    [&c, &s, keys] { c.watch(keys, {}, client::callback<watch>{s.callback()}); },
    [&c, &s] { c.lease(5s, {}, s.callback()); },
    [&c, &s] { c.grant(5s, lease_id{7}, s.callback()); },
    [&c, &s] { c.keep_alive({lease_id{7}}, s.callback()); },
    [&c, &s] { c.time_to_live(lease_id{7}, s.callback()); },
    [&c, &s] { c.time_to_live(lease_id{}, s.callback()); },
    [&c, &s] { c.leases(s.callback()); },
    [&c, &s] { c.revoke(lease_id{7}, s.callback()); },
    [&c, &s, &kept] { kept.locks.push_back(c.lock("job", {}, s.callback())); },
  };
}

/// Returns functions that each start a watch with a callback. Nothing is written in this test, so
/// the callbacks run only if the node has stopped.
std::vector<std::function<void()>> make_watch_requests(client& c, mutex_holding_requester& s,
                                                       retained_handles& kept) {
  const auto keys = prefix("");
  return {[&c, &s, &kept, keys] {
            kept.watches.push_back(c.watch(keys, {}, on_watch_update{s.callback()}));
          },
          [&c, &s, &kept, keys] {
            kept.watches.push_back(c.watch(keys, {}, on_watch_update{}));
            kept.watches.back().next(s.callback());
          },
          [&c, &s, &kept, keys] {
            kept.watches.push_back(c.watch(keys, {}, on_watch_update{[](const auto&) {}}));
            // This call fails, because the watch already has an update callback.
            kept.watches.back().next(s.callback());
          }};
}

void send_all_requests(client& c, bool is_stopped) {
  mutex_holding_requester s;
  retained_handles kept;
  for (const auto& call : make_all_async_requests(c, s, kept))
    s.send_request(call);
  if (is_stopped)
    for (const auto& call : make_watch_requests(c, s, kept))
      s.send_request(call);
  s.expect_one_reply_each();
}

void callbacks_run_once_and_never_inline() {
  auto n = std::make_unique<node>(start_single_node());
  auto cluster = std::make_unique<local_cluster>(unwrap(local_cluster::start()));
  remote_options to;
  to.addresses = {n->address()};
  auto outside = std::make_unique<remote_cluster>(unwrap(remote_cluster::connect(to)));
  std::vector<client> clients{n->client(), cluster->client(), outside->client()};
  for (auto& each : clients)
    send_all_requests(each, false);
  EXPECT(n->stop());
  send_all_requests(clients[0], true);
  outside.reset();
  n.reset();
  cluster.reset();
  for (int i = 0; i < 3; ++i)
    for (auto& each : clients)
      send_all_requests(each, true);
}

/// Callbacks aren't called inline even if a watch update is already buffered.
void buffered_updates_are_not_delivered_inline() {
  auto n = start_single_node();
  auto c = n.client();
  auto w = unwrap(c.watch(prefix("")));
  mutex_holding_requester s;
  for (int i = 0; i < 100; ++i) {
    unwrap(c.put("a", "b"));
    s.send_request([&] { w.next(s.callback()); });
    EXPECT(wait_until([&] { return s.has_all_replies(); }));
  }
  auto races = election{c, "race"};
  std::optional<election_watch> observed;
  s.send_request([&] { observed = unwrap(races.observe(s.callback())); });
  s.expect_one_reply_each();
}

void callbacks_run_once_on_shutdown() {
  for (int run = 0; run < 20; ++run) {
    mutex_holding_requester s;
    auto n = std::make_unique<node>(start_single_node());
    std::optional<client> c{n->client()};
    for (int i = 0; i < 300; ++i)
      s.send_request([&] { c->put("a" + std::to_string(i), "b", any, s.callback()); });
    if (run % 2 == 0)
      c.reset();
    n.reset();
    s.expect_one_reply_each();
  }
}

/// Checks that a callback can keep retrying its request while the node is being destroyed.
void callbacks_retry_during_shutdown() {
  auto n = std::make_unique<node>(start_single_node());
  auto c = n->client();
  std::atomic<int> failures{0};
  std::atomic<bool> enough{false};
  std::promise<void> last;
  std::function<void(const result<revision>&)> again = [&](const result<revision>& x) {
    failures += x ? 0 : 1;
    if (enough)
      last.set_value();
    else
      c.put("a", "b", any, again);
  };
  c.put("a", "b", any, again);
  n.reset();
  EXPECT(wait_until([&] { return failures > 20; }));
  enough = true;
  last.get_future().wait();
}

/// Checks that a callback may hold the last reference to a node, or to the last client of a
/// destroyed node.
void callback_holds_last_reference() {
  for (int run = 0; run < 20; ++run) {
    auto n = std::make_shared<node>(start_single_node());
    const std::weak_ptr<node> seen = n;
    n->client().put("a", "b", any, [held = std::move(n)](const auto&) {});
    EXPECT(wait_until([&] { return seen.expired(); }));
  }
  auto n = std::make_unique<node>(start_single_node());
  auto c = std::make_shared<client>(n->client());
  n.reset();
  std::promise<void> notified;
  auto w = std::make_shared<watch>(
    c->watch(prefix(""), {}, on_watch_update{[&](const auto&) { notified.set_value(); }}));
  notified.get_future().wait();
  std::promise<void> answered;
  auto& last = *c;
  last.put("a", "b", any,
           [&, c = std::move(c), w = std::move(w)](const auto&) { answered.set_value(); });
  answered.get_future().wait();
}

} // namespace

test_registry callback_contract_tests() {
  return {{"callbacks_run_once_and_never_inline", callbacks_run_once_and_never_inline},
          {"buffered_updates_are_not_delivered_inline", buffered_updates_are_not_delivered_inline},
          {"callbacks_run_once_on_shutdown", callbacks_run_once_on_shutdown},
          {"callbacks_retry_during_shutdown", callbacks_retry_during_shutdown},
          {"hold_the_last_reference", callback_holds_last_reference}};
}

} // namespace quorate::embed
