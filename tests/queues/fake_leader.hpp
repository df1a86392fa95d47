// A test leader that runs a job dispatcher on a store without consensus. Each proposed entry is
// applied in the next step.
#pragma once

#include "runtime/kv/key_ranges.hpp"
#include "runtime/queues/dispatcher.hpp"

#include <map>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::queues {

class fake_leader {
public:
  fake_leader() {
    store.enable_history();
    simulate_leader_change();
  }

  /// Replaces the dispatcher, as a new leader does.
  void simulate_leader_change() {
    dispatcher_.emplace(options, base::random{++election_count_}, make_leader_state());
  }

  void write(kv::txn_block block) {
    execute(kv::txn{{std::move(block)}});
  }
  kv::change_result execute(kv::change change) {
    auto out = store.execute(std::move(change));
    dispatcher_->update_index(make_leader_state());
    return out;
  }
  void enqueue_job(const std::string& name, job_record record = {0, 0, 0, "x"}) {
    write(add_job(keys, name, record, 0));
  }
  bool has_key(const std::string& key) const {
    return store.find_content(key) != nullptr;
  }
  std::string value_of(const std::string& key) const {
    return std::string{store.find_content(key)->value.view()};
  }

  /// Grants a lease for a new worker, and returns the worker's first poll.
  kv::poll_request new_worker(const std::string& name, std::uint32_t free_slots) {
    kv::poll_request out;
    out.queue = "jobs";
    out.worker = name;
    out.lease = lease_id{++last_lease_id_};
    out.free_slots = free_slots;
    out.wait_ms = 500;
    execute(kv::lease_grant{out.lease, 10'000});
    return out;
  }
  /// Sends the poll, and returns the key of its reply in `replies`.
  std::uint64_t send_poll(kv::poll_request& poll) {
    ++poll.sequence;
    dispatcher_->handle_poll(membership::request_token{++poll_count_}, poll, make_leader_state());
    return poll_count_;
  }
  /// Sends the poll, waits for the reply, and prepares the worker's next poll.
  kv::poll_reply poll_and_wait(kv::poll_request& poll) {
    const auto number = send_poll(poll);
    while (replies.count(number) == 0)
      run_for(20);
    auto reply = replies.at(number).value();
    poll.results.clear();
    poll.last_received_token = std::max(poll.last_received_token, reply.last_received_token);
    poll.held_claim_count += static_cast<std::uint32_t>(reply.jobs.size());
    return reply;
  }

  /// Runs one event-loop iteration: applies the proposed entries, then steps the dispatcher.
  void step() {
    for (auto& entry : std::exchange(unapplied_entries_, {})) {
      store.execute(std::move(entry));
      ++applied_index_.value;
      dispatcher_->update_index(make_leader_state());
    }
    step_without_applying();
  }
  void step_without_applying() {
    dispatcher_->step(make_leader_state(), [this](kv::dispatch entry) -> result<log_index> {
      unapplied_entries_.push_back(std::move(entry));
      ++proposed_entry_count;
      return log_index{applied_index_.value + unapplied_entries_.size()};
    });
    for (auto& each : dispatcher_->take_replies())
      replies.emplace(each.token.value, std::move(each.reply));
  }
  void run_for(std::uint64_t ms) {
    now_ms += ms;
    wall_ms += ms;
    do
      step();
    while (!unapplied_entries_.empty() || dispatcher_->has_work(store));
  }

  result<kv::queue_list_reply> list_queues() const {
    return dispatcher_->list_queues({}, make_leader_state(), [](const auto&) { return true; });
  }
  kv::queue_summary summary() const {
    return list_queues().value().queues.at(0);
  }

  const queue_keys keys{"jobs"};
  kv::store store;
  dispatcher_options options;
  std::uint64_t now_ms = 1'000;
  std::uint64_t wall_ms = 1'800'000'000'000;
  bool is_store_full = false;
  std::uint64_t excess_memory_bytes = 0;
  std::size_t proposed_entry_count = 0;
  std::map<std::uint64_t, result<kv::poll_reply>> replies;

private:
  leader_state make_leader_state() const {
    return {store,
            applied_index_,
            now_ms,
            wall_ms,
            is_store_full,
            is_store_full ? 0 : UINT64_MAX,
            excess_memory_bytes};
  }

  log_index applied_index_{1};
  std::uint64_t election_count_ = 0;
  std::uint64_t last_lease_id_ = 0;
  std::uint64_t poll_count_ = 0;
  std::vector<kv::dispatch> unapplied_entries_;
  std::optional<dispatcher> dispatcher_;
};

/// Adds a result to the worker's next poll.
inline void add_job_result(kv::poll_request& poll, const kv::assigned_job& job,
                           kv::attempt_outcome outcome, const std::string& text = {}) {
  poll.results.push_back({job.claim, outcome, text});
  --poll.held_claim_count;
}

/// Returns the request with which `queue::complete` reports an outcome.
inline kv::poll_request single_request(kv::poll_request worker, const kv::assigned_job& job,
                                       kv::attempt_outcome outcome, const std::string& text = {}) {
  worker.sequence = kv::single_request_sequence; // `send_poll` increments the number.
  worker.free_slots = worker.held_claim_count = worker.wait_ms = 0;
  worker.results = {{job.claim, outcome, text}};
  return worker;
}

/// Returns the names of the assigned jobs, separated by spaces.
inline std::string assigned_job_names(const kv::poll_reply& reply) {
  std::string out;
  for (const auto& job : reply.jobs)
    out += (out.empty() ? "" : " ") + job.claim.name;
  return out;
}

} // namespace quorate::queues
