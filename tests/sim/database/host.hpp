// A process of `simulate_database`: an engine, and a handler that changes its state, its reminders
// and a row.
//
// Thread safety: not thread-safe.
#pragma once

#include "tests/sim/database/stores.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>

namespace quorate::sim {

/// The shares of a run's requests that fail.
struct failure_rates {
  std::uint64_t store_percent = 0;
  std::uint64_t database_percent = 0;
  bool has_faults = true;
};

/// A host stays allocated after its death, because its requests may still arrive.
class database_host {
public:
  enum class action : std::uint8_t { read, write, remind, write_row, erase };

  /// The delay of a reminder that stays until the end of the run.
  static constexpr std::uint64_t distant_ms = 1'000'000'000;

  database_host(simulated_stores& stores, const failure_rates& rates, std::string process_name,
                const durable::engine_options& settings, base::random rng);

  void acquire(std::uint32_t shard, revision token);
  void release(std::uint32_t shard, revision token);
  /// Does nothing while the host has a request for the entity, or lacks its shard.
  void request(const std::string& entity, action kind);
  void on_control(const kv::record& control);
  std::uint64_t scheduled_count() const {
    return engine_.counts().scheduled;
  }

  const std::string name;
  const durable::engine_options options;
  bool is_alive = true;
  /// The host is connected to these tables instead of the set's database.
  std::optional<durable::memory_tables> wrong_database;
  std::map<std::uint32_t, revision> tokens;
  /// The successful replies by entity.
  std::map<std::string, std::uint64_t> replies;

private:
  template <class Event>
  void update(Event event);
  void run_handler(const durable::invocation& input);
  void change(action kind, const durable::invocation& input, entity_image& image,
              durable::handler_result& out);
  void perform(const durable::effects& effects);
  void submit(durable::request_id id, const durable::database_request& request);
  void set_timer();

  simulated_stores& stores_;
  const failure_rates& rates_;
  const std::uint64_t store_epoch_;
  base::random rng_;
  durable::engine engine_;
  /// The last result of each entity, which its next handler may see before the commit.
  std::map<std::string, std::pair<durable::activation_id, entity_image>> outputs_;
  std::map<durable::call_id, std::string> requests_;
  std::uint64_t last_call_ = 0;
  std::optional<kv::watch_id> control_watch_;
  std::uint64_t timer_ms_ = durable::never;
};

} // namespace quorate::sim
