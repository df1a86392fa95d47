// A `durable::engine` on a real store, where the test decides when and how each write is executed.
#pragma once

#include "runtime/durable/engine.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/store.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/kv/txn_rules.hpp"
#include "runtime/kv/validation.hpp"

#include <gtest/gtest.h>

#include <functional>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::durable {

inline auto sends(const std::string& receiver, const std::string& message) {
  return [=](handler_result& out) { out.messages.push_back({"set", receiver, message}); };
}

inline auto reminds(std::uint64_t due_ms, const std::string& message) {
  return [=](handler_result& out) { out.reminders.push_back({"timer", due_ms, 0, message}); };
}

inline void fails(handler_result& out) {
  out.failure = make_error(errc::precondition_failed);
}

// NOLINTBEGIN(misc-no-recursion): once for each crash.

/// The handler appends its message to the state, and replies with the state. `?` only reads.
class durable_engine : public testing::Test {
protected:
  durable_engine() {
    store.enable_history();
    restart();
  }

  /// Replaces the engine as after a crash. The new engine owns all shards, under new tokens.
  void restart() {
    replace_engine();
    settle();
  }
  void replace_engine() {
    subject.emplace(options, base::random{store.current_revision().value});
    subject->set_time(now);
    write.reset();
    watches.clear();
    item_requests.clear();
    for (std::uint32_t shard = 0; shard < options.shard_count; ++shard)
      subject->acquire(shard, change_owner(shard));
    run();
  }
  [[nodiscard]] std::uint32_t shard_of(std::string_view key) const {
    return sharding::shard_layout{options.shard_count, shard_hash::mixed}.shard_of(key);
  }
  revision change_owner(std::uint32_t shard) {
    const auto key = sharding::shard_keys{options.set}.ownership_key(shard);
    store.execute(kv::change{txns::single_block_txn({{}, {txns::erase(key)}, {}})});
    return put(key, "owner");
  }
  void change_all_owners() {
    for (std::uint32_t shard = 0; shard < options.shard_count; ++shard)
      change_owner(shard);
  }
  revision put(const std::string& key, const std::string& value) {
    return store.execute(kv::change{txns::single_block_txn({{}, {txns::put(key, value)}, {}})})
      .at_revision;
  }

  call_id request(const std::string& key, const std::string& message,
                  const std::string& idempotency_key = {}, waiter_id waiter = {}) {
    const call_id call{++last_call};
    incoming_request content{idempotency_key, message, sharding::fnv1a(message)};
    content.waiter = waiter;
    subject->request(call, key, std::move(content), now.steady_ms + 10'000);
    run();
    return call;
  }

  /// Runs handlers and reads until only a write is left.
  void run() {
    for (bool is_busy = true; is_busy;) {
      while (const auto next = subject->next_invocation()) {
        handler_result out;
        handler_wall_ms = next->wall_ms;
        out.decoded = next->decoded;
        handler_state = next->state;
        handler_row_count = next->rows != nullptr ? next->rows->rows().size() : 0;
        const std::string message{next->message.view()};
        out.state = out.reply = std::string{next->state.view()} + (message == "?" ? "" : message);
        if (actions.count(message) != 0)
          actions[message](out);
        if (std::exchange(is_crashing, false))
          return replace_engine();
        subject->finished(next->activation, out);
      }
      const auto output = subject->take_effects();
      for (const auto& [call, reply] : output.replies)
        replies[call] = text_of(reply);
      watches.insert(watches.end(), output.opened_watches.begin(), output.opened_watches.end());
      for (const auto& [id, sent] : output.requests)
        if (const auto* change = std::get_if<kv::change>(&sent.content); change == nullptr)
          subject->on_reply(id, read(std::get<kv::store_request>(sent.content)));
        else if (is_housekeeping(*change))
          subject->on_reply(id, kv::store_reply{execute(*change)});
        else
          write.emplace(id, *change);
      for (const auto& each : output.problems)
        problems += each.key + ": " + each.reason.message + '\n';
      if (output.requests_turn)
        subject->grant_turn();
      item_requests.insert(output.item_requests.begin(), output.item_requests.end());
      is_busy = serve_items() || !output.requests.empty() || output.requests_turn
                || subject->has_runnable();
    }
  }
  /// Returns whether any request was answered.
  bool serve_items() {
    return std::erase_if(item_requests,
                         [this](const auto& sent) {
                           auto reply = execute_items(sent.second);
                           if (reply)
                             subject->on_item_reply(sent.first, std::move(*reply));
                           return reply.has_value();
                         })
           != 0;
  }
  /// A batch writes a commit marker. Other transactions are executed at once.
  bool is_housekeeping(const kv::change& change) const {
    const auto* transaction = std::get_if<kv::txn>(&change);
    return transaction != nullptr
           && !kv::any_step_matches(*transaction, [this](const kv::txn_step& step) {
                const auto* written = std::get_if<kv::put_step>(&step);
                return written != nullptr && kv::in_range(keys.commit_markers(), written->key);
              });
  }
  kv::store_reply read(const kv::store_request& query) {
    if (std::holds_alternative<kv::store_status_request>(query)) {
      const auto used = sql::stored_memory(store.size(), store.key_value_bytes());
      return kv::store_state{
        .key_count = store.size(),
        .key_value_bytes = store.key_value_bytes(),
        .memory_percent = static_cast<std::uint32_t>(100 * used / memory_limit_bytes)};
    }
    if (const auto* asked = std::get_if<kv::lease_request>(&query))
      return kv::lease_reply{
        {{asked->lease, store.leases().by_id().at(asked->lease).ttl_ms, 0, {}}}};
    ++reads;
    const bool is_local = kv::consistency_of(query) == kv::consistency::local;
    quorum_reads += is_local ? 0 : 1;
    if (const auto* range = std::get_if<kv::range_request>(&query);
        range != nullptr && is_local && replica_revision) {
      auto past = range->query;
      past.at_revision = replica_revision;
      return kv::range_reply{store.range(past).value(), replica_revision};
    }
    if (const auto* range = std::get_if<kv::range_request>(&query))
      return kv::range_reply{store.range(range->query).value(), store.current_revision()};
    return kv::txn_read_reply{
      store.execute_read_only_txn(std::get<kv::txn_read_request>(query).transaction).value(),
      store.current_revision()};
  }

  /// Executes a write and notifies the watches, without a reply to the writer.
  kv::change_result execute(const kv::change& change) {
    const auto* transaction = std::get_if<kv::txn>(&change);
    EXPECT_TRUE(transaction == nullptr || kv::check_txn(*transaction));
    const auto before = store.current_revision();
    auto out = store.execute(change);
    for (const auto& watch : watches) {
      const auto watched = store.range({watch.keys});
      for (const auto& record : watched->records)
        if (record.mod_revision > before)
          subject->on_watch(watch.id, kv::watch_batch{watch.id, {{false, record, {}}}});
    }
    return out;
  }
  void reply_to_write(store_response reply) {
    subject->on_reply(std::exchange(write, std::nullopt).value().first, std::move(reply));
    run();
  }
  void commit() {
    reply_to_write(kv::store_reply{execute(write.value().second)});
  }
  /// Commits all writes, except that those which contain `refused` fail with `code`.
  void settle(const std::string& refused = {}, errc code = errc::memory_full) {
    while (write)
      if (!refused.empty() && base::encode(write->second).find(refused) != std::string::npos)
        reply_to_write(make_error(code));
      else
        commit();
  }
  void advance(std::uint64_t ms) {
    subject->set_time(now = {now.steady_ms + ms, now.wall_ms + ms});
    run();
  }

  std::string state_of(const std::string& key) const {
    return std::string{store.get(keys.key(folder::state, key)).value.value_or("").view()};
  }
  std::size_t keys_in(folder kind) const {
    return store.range({kv::prefix_range(keys.prefix(kind))})->records.size();
  }
  static std::string text_of(const result<shared_bytes>& reply) {
    const auto record = reply ? read_record<reply_record>(reply->view()) : reply.error();
    const auto code = record ? static_cast<errc>(record->code) : record.error().code;
    return code == errc::none ? std::string{record->content.view()} : std::string{to_string(code)};
  }

  engine_options options{"set", 4};
  const set_keys keys{"set"};
  instant now{1'000, 1'000'000};
  kv::store store;
  std::optional<engine> subject;
  /// What the handler does in addition, by message.
  std::map<std::string, std::function<void(handler_result&)>> actions;
  std::optional<std::pair<request_id, kv::change>> write;
  /// The database of a set in SQL. If it returns nothing, the request stays in flight.
  std::function<std::optional<result<sql::item_reply>>(const sql::item_request&)> execute_items;
  std::map<request_id, sql::item_request> item_requests;
  std::uint64_t memory_limit_bytes = std::uint64_t{1} << 30;
  std::vector<kv::watch_begin> watches;
  std::map<call_id, std::string> replies; ///< The reply, or the name of the error.
  std::string problems;
  std::uint64_t handler_wall_ms = 0;
  shared_bytes handler_state;
  std::size_t handler_row_count = 0;
  bool is_crashing = false; ///< Set by an action, to crash the process in the handler.
  std::uint64_t last_call = 0;
  std::size_t reads = 0;
  std::size_t quorum_reads = 0;
  revision replica_revision{}; ///< If set, local range reads see that revision.
};

// NOLINTEND(misc-no-recursion)

} // namespace quorate::durable
