// One set of a `testing::durable_testbed`: its handlers, its engine, and its requests.
//
// Thread safety: not thread-safe.
#pragma once

#include "quorate/durable.hpp"
#include "quorate/durable/inspection.hpp"
#include "actors/durable/handler_table.hpp"
#include "actors/durable/test_store.hpp"
#include "runtime/durable/engine.hpp"

#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <set>
#include <string>
#include <vector>

namespace quorate::api {

/// The parts that all sets and workers of a testbed share.
struct test_context {
  test_store store;
  durable::instant now{1, 1'893'456'000'000};
  std::set<std::uint64_t> wait_ends_ms; ///< Wall times at which the clock must stop.
  std::vector<error> problems;
  std::vector<std::string> log;
  std::deque<std::function<void()>> completions; ///< They may start further requests.
  std::uint64_t last_number = 0;
};

class test_set {
public:
  /// `context` must outlive the set.
  test_set(test_context& context, const std::string& name, detail::durable_program program,
           const durable_options& options);

  /// Without a timeout, the request waits only for a deferred reply, until `stop_waiting`.
  durable::waiter_id request(const std::string& key, const detail::request_type& type,
                             const std::string& message, const request_options& options,
                             client::callback<std::string> done);
  void stop_waiting(const std::string& key, const durable::waiter_id& waiter) {
    engine_.stop_waiting(key, waiter);
  }

  void on_time() {
    engine_.set_time(context_.now);
  }
  void on_created(const std::vector<kv::record>& created);
  /// Runs the ready handlers, and their writes. Returns whether there may be more to do.
  bool step();

  std::vector<durable_item> items(durable_item_kind kind, const std::string& key) const;

private:
  struct pending_call {
    std::string key;
    const detail::request_type* type = nullptr;
    durable::extended_request content;
    durable::waiter_id waiter;
    durable::caller_info from;
    std::uint64_t deadline_ms = 0;
    client::callback<std::string> done;
    durable::reply_form form{};
  };

  void attempt(pending_call pending);
  void on_reply(durable::call_id call, const result<shared_bytes>& stored);
  void finish(pending_call& pending, result<std::string> outcome);
  durable::handler_result run_handler(durable::invocation input);

  test_context& context_;
  handler_table handlers_;
  durable::engine engine_;
  std::vector<kv::watch_begin> watches_;
  std::map<durable::call_id, pending_call> requests_;
};

} // namespace quorate::api
