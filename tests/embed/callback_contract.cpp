// Tests the callback contract (docs/embedding.md): never called inline, called exactly once, and
// never after the destructor has returned.
#include "tests/embed/program.hpp"

#include <array>
#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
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
  /// Returns a callback that may run any number of times.
  auto listener() {
    return [this](const auto&...) { EXPECT(std::this_thread::get_id() != requesting_thread_); };
  }
  /// Returns a callback that must run once, and accepts any reply. Only inside `send_request`.
  auto callback() {
    ++request_count_;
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

/// The arguments for a method, as far as it takes them.
struct arguments {
  bool is_valid = false;
  std::string name;
  std::string value;
  lease_id lease{};
  std::chrono::milliseconds ttl{};
};

struct echo {
  std::string text;
  QUORATE_SCHEMA("echo", 1, text)
};
constexpr entity_set<echo, echo> echoes{"durable"};

/// A process whose methods are called.
struct process_under_test {
  mutex_holding_requester& requester;
  client store;
  shards set; ///< Has no call handler, so calls fail as soon as they start.
  durable_entities durable;
  node* own_node = nullptr; ///< Null unless the client belongs to a node that still exists.
  local_cluster* own_cluster = nullptr;
  std::vector<std::shared_ptr<void>> objects{}; ///< Retained until their callbacks have run.

  template <class T>
  T& keep(T object) {
    const auto kept = std::make_shared<T>(std::move(object));
    objects.push_back(kept);
    return *kept;
  }
};

/// One overload of a public method. `call` passes `done` as a callback that must run exactly once,
/// and `listener` as a callback that may run any number of times.
struct async_method {
  std::string name; ///< The header without its suffix, and the method.
  std::function<void(process_under_test&, const arguments&)> call;
};

#define METHOD(name, ...)                                                                          \
  async_method {                                                                                   \
    name, [](process_under_test& p, [[maybe_unused]] const arguments& x) {                         \
      [[maybe_unused]] const auto done = [&p] { return p.requester.callback(); };                  \
      [[maybe_unused]] const auto listener = p.requester.listener();                               \
      __VA_ARGS__;                                                                                 \
    }                                                                                              \
  }

constexpr auto linearizable = read_level::linearizable;

const std::vector<async_method> async_methods = {
  METHOD("client put", p.store.put(x.name, x.value, any, done())),
  METHOD("client put", p.store.put(put_request{x.name, x.value}, done())),
  METHOD("client get", p.store.get(x.name, linearizable, done())),
  METHOD("client erase", p.store.erase(x.name, any, done())),
  METHOD("client erase", p.store.erase(erase_request{only(x.name)}, done())),
  METHOD("client range", p.store.range(only(x.name), {}, done())),
  METHOD("client run", p.store.run(txn{{}, {put_request{x.name, x.value}}}, done())),
  METHOD("client compact", p.store.compact(revision{x.is_valid ? 1 : UINT64_MAX}, done())),
  METHOD("client limit_history", p.store.limit_history(1 << 20, done())),
  METHOD("client status", p.store.status(linearizable, done())),
  METHOD("client call", p.store.call(x.name, x.value, done())),
  METHOD("client watch", p.store.watch(only(x.name), {}, client::callback<watch>{done()})),
  METHOD("client watch", p.keep(p.store.watch(only(x.name), {}, on_watch_update{listener}))),
  METHOD("client lease", p.store.lease(x.ttl, listener, done())),
  METHOD("client lease", p.keep(p.store.lease(x.ttl, listener))),
  METHOD("client async_lease", p.keep(p.store.async_lease(x.ttl, listener).get())),
  METHOD("client grant", p.store.grant(x.ttl, x.lease, done())),
  METHOD("client keep_alive", p.store.keep_alive({x.lease}, done())),
  METHOD("client time_to_live", p.store.time_to_live(x.lease, done())),
  METHOD("client time_left", p.store.time_left(x.lease, done())),
  METHOD("client leases", p.store.leases(done())),
  METHOD("client revoke", p.store.revoke(x.lease, done())),
  METHOD("client lock", p.keep(p.store.lock(x.name, {5s, 5s, x.value}, done()))),
  // A watch that has an update callback refuses `next`.
  METHOD("watch next",
         p.keep(p.store.watch(prefix(""), {revision{1}}, x.is_valid ? on_watch_update{} : listener))
           .next(done())),
  METHOD("watched_map start", p.keep(watched_map::start(p.store, only(x.name), listener))),
  METHOD("election campaign", p.keep(election{p.store, x.name}.campaign(x.value, {}, done()))),
  METHOD("election observe", p.keep(election{p.store, x.name}.observe(listener))),
  METHOD("presence announce", p.keep(presence::announce(p.store, x.value, listener))),
  METHOD("access_control prolong_token",
         access_control{p.store}.prolong_token(x.name, {proof::password, x.name}, x.ttl, done())),
  METHOD("access_control find_token", access_control{p.store}.find_token(x.name, done())),
  METHOD("access_control admit",
         access_control{p.store}.admit({proof::password, x.name}, clearance::root, linearizable,
                                       done())),
  METHOD("access_control admit_calls",
         access_control{p.store}.admit_calls({proof::password, x.name}, "set", done())),
  METHOD("queue claim_batch", queue{p.store, "claims"}.claim_batch(x.is_valid ? 1 : 0, {}, done())),
  METHOD("queue add", queue{p.store, "jobs"}.add(x.name, x.value, {}, done())),
  METHOD("queue work", p.keep(queue{p.store, x.name}.work(1,
                                                          [listener](const job& started) {
                                                            listener();
                                                            return started.value;
                                                          }))),
  METHOD("queue work_with_writes",
         p.keep(queue{p.store, x.name}.work_with_writes(1,
                                                        [listener](const job&) {
                                                          listener();
                                                          return job_completion{};
                                                        }))),
  METHOD("shards join", p.keep(shards::join(p.store, x.name, {listener, listener}))),
  METHOD("shards call", p.set.owner(0), p.set.call(x.name, x.value, 100ms, done())),
  METHOD("durable request", p.durable.request(x.name, echo{x.value}, {"", 100ms}, done()),
         p.durable.request(x.name, echo{x.value}, {"idempotency key", 100ms}, done())),
  METHOD("durable request", p.durable.request(echoes[x.name], echo{x.value}, {"", 100ms}, done())),
  METHOD("durable request_json",
         p.durable.request_json(x.name, "echo", x.value, {"", 100ms}, done()),
         p.durable.request_json(x.name, "echo", x.value, {"idempotency key", 100ms}, done())),
  METHOD("node subscribe", if (p.own_node) p.keep(p.own_node->subscribe(listener, {true}))),
  METHOD("node subscribe_refusals", if (p.own_node) p.own_node->subscribe_refusals(listener)),
  METHOD("node set_problem_log", if (p.own_node) p.own_node->set_problem_log(listener)),
  METHOD("node set_disk_space_log", if (p.own_node) p.own_node->set_disk_space_log(listener)),
  METHOD("node watch_refusals", if (p.own_node) p.keep(p.own_node->watch_refusals(listener))),
  METHOD("node run_on_leader",
         if (p.own_node) p.keep(p.own_node->run_on_leader({listener, listener}))),
  METHOD("local_cluster subscribe", if (p.own_cluster) p.own_cluster->subscribe(listener)),
  METHOD("local_cluster subscribe",
         if (p.own_cluster) p.keep(p.own_cluster->subscribe(listener, {true}))),
  METHOD("local_cluster subscribe_refusals",
         if (p.own_cluster) p.own_cluster->subscribe_refusals(listener)),
  METHOD("local_cluster watch_refusals",
         if (p.own_cluster) p.keep(p.own_cluster->watch_refusals(listener))),
  METHOD("local_cluster run_on_leader",
         if (p.own_cluster) p.keep(p.own_cluster->run_on_leader(x.name, {listener, listener}))),
};

#undef METHOD

void call_all_methods(process_under_test& process) {
  const std::string oversized(5 << 20, 'x');
  const std::vector<arguments> inputs{{true, "n1", "value", lease_id{7}, 5s},
                                      {false, "", "", lease_id{}, -1s},
                                      {false, oversized, "value"},
                                      {false, "n1", oversized}};
  for (const auto& method : async_methods) {
    std::fprintf(stderr, "calling %s\n", method.name.c_str());
    for (const auto& input : inputs) {
      process.requester.send_request([&] { method.call(process, input); });
      EXPECT(wait_until([&] { return process.requester.has_all_replies(); }));
      process.objects.clear();
    }
  }
}

process_under_test join_sets(mutex_holding_requester& requester, const client& store,
                             const std::string& name, bool has_node) {
  durable_behavior<echo> behavior;
  behavior.on<echo>([](auto&, const echo&) {});
  return {requester, store, unwrap(shards::join(store, name, {})),
          unwrap(has_node ? durable_entities::join(store, "durable", behavior)
                          : durable_entities::connect(store, "durable"))};
}

void call_all_methods_in_each_state() {
  mutex_holding_requester requester;
  auto n = std::make_unique<node>(start_single_node());
  auto cluster = std::make_unique<local_cluster>(unwrap(local_cluster::start()));
  remote_options to;
  to.addresses = {n->address()};
  auto outside = std::make_unique<remote_cluster>(unwrap(remote_cluster::connect(to)));
  std::array processes{join_sets(requester, n->client(), "node", true),
                       join_sets(requester, cluster->client(), "cluster", true),
                       join_sets(requester, outside->client(), "remote", false)};
  processes[0].own_node = n.get();
  processes[1].own_cluster = cluster.get();
  for (auto& each : processes)
    call_all_methods(each);
  outside.reset();
  EXPECT(n->stop());
  call_all_methods(processes[0]);
  n.reset();
  cluster.reset();
  processes[0].own_node = nullptr;
  processes[1].own_cluster = nullptr;
  for (auto& each : processes)
    call_all_methods(each);
  requester.expect_one_reply_each();
}

void callbacks_run_once_and_never_inline() {
  const auto before = thread_count();
  call_all_methods_in_each_state();
  // LeakSanitizer would report the attributes of a detached thread that is still starting at exit.
  EXPECT(wait_until([before] { return thread_count() == before; }));
}

std::string read_without_comments(const std::filesystem::path& header) {
  std::ifstream file{header};
  std::string text;
  for (std::string line; std::getline(file, line);)
    text += line.substr(0, line.find("//")) + ' ';
  return text;
}

/// Returns the functions in `text` that have a callback parameter, by their positions.
std::map<std::size_t, std::string> find_callback_functions(const std::string& text) {
  constexpr auto letters = "abcdefghijklmnopqrstuvwxyz_";
  std::map<std::size_t, std::string> out;
  // Callback types are named `on_...` or `..._callbacks`, unless they are spelled out.
  for (const auto* type : {"callback<", "std::function<", "_callbacks ", " on_", "(on_"})
    for (auto at = text.find(type); at != std::string::npos; at = text.find(type, at + 1)) {
      auto open = at;
      for (int depth = 0; open > 0 && text[open] != ';'; --open) {
        depth += text[open] == ')' ? 1 : 0;
        if (text[open] == '(' && depth-- == 0)
          break;
      }
      const auto start = text.find_last_not_of(letters, open - 1) + 1;
      if (text[open] == '(')
        out[open] = text.substr(start, open - start);
    }
  return out;
}

void all_callback_methods_are_tested() {
  // Three private parts of `request`, and the arguments of `on_wait` and `on_start`.
  std::multiset<std::string> listed{"durable send", "durable decoding", "durable post_failure",
                                    "durable void", "durable void"};
  for (const auto& method : async_methods)
    listed.insert(method.name);
  const std::set<std::string> adapters{"asio", "coroutine", "in_actor"}; // They create callbacks.
  std::multiset<std::string> declared;
  for (const auto& file : std::filesystem::directory_iterator{"include/quorate"})
    if (const auto header = file.path().stem().string();
        file.is_regular_file() && adapters.count(header) == 0)
      for (const auto& [at, name] : find_callback_functions(read_without_comments(file.path())))
        declared.insert(header + ' ' + name);
  for (const auto* names : {&declared, &listed})
    for (const auto& name : *names)
      if (declared.count(name) != listed.count(name))
        std::fprintf(stderr, "async_methods needs one row per overload of: %s\n", name.c_str());
  EXPECT(declared == listed);
}

/// The destructor of a set waits for the callback of a call that failed immediately.
void destructor_waits_for_a_refused_call() {
  auto n = start_single_node();
  std::optional set{unwrap(shards::join(n.client(), "set", {}))};
  std::atomic<bool> has_returned{false};
  set->call(std::string(5 << 20, 'x'), "", {}, [&](const auto&) {
    std::this_thread::sleep_for(20ms); // Gives a destructor that doesn't wait time to return.
    has_returned = true;
  });
  set.reset();
  EXPECT(has_returned);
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
          {"all_callback_methods_are_tested", all_callback_methods_are_tested},
          {"destructor_waits_for_a_refused_call", destructor_waits_for_a_refused_call},
          {"buffered_updates_are_not_delivered_inline", buffered_updates_are_not_delivered_inline},
          {"callbacks_run_once_on_shutdown", callbacks_run_once_on_shutdown},
          {"callbacks_retry_during_shutdown", callbacks_retry_during_shutdown},
          {"hold_the_last_reference", callback_holds_last_reference}};
}

} // namespace quorate::embed
