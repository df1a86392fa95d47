// The store and the database of `simulate_database`, and the model of each entity's committed
// state.
//
// Thread safety: not thread-safe. Errors: a broken guarantee is a `violation`.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/durable/database/database_fit.hpp"
#include "runtime/durable/database/memory_tables.hpp"
#include "runtime/durable/engine.hpp"
#include "runtime/kv/store.hpp"
#include "tests/sim/cluster/events.hpp"
#include "tests/sim/runner/trace.hpp"

#include <functional>
#include <map>
#include <memory>
#include <set>
#include <string>
#include <vector>

namespace quorate::sim {

using entity_states = std::map<std::string, std::string>; ///< An empty state is an absent entity.

/// How often each situation has occurred.
using database_coverage = std::map<std::string, std::uint64_t>;

class simulated_stores {
public:
  static constexpr const char* set = "set";

  struct backup {
    std::vector<kv::change> log; ///< Without the revision jumps.
    std::map<std::size_t, std::uint64_t> jumps;
    entity_states states;
    fingerprint cluster{};
  };

  simulated_stores(base::random rng, trace& lines, database_coverage& situations);

  /// Executes a request at once. `inputs` has the states that a host's last handlers have seen.
  durable::store_response execute(const sharding::request& request,
                                  const entity_states* inputs = nullptr);
  result<durable::database_reply> execute(const durable::database_request& request);
  /// Executes a request after a delay. The request may fail, also before or after it takes effect.
  void submit(std::function<void()> run, std::function<void(bool has_failed)> then,
              std::uint64_t failure_percent);

  kv::record find(const std::string& key) const;
  std::vector<kv::record> range(const kv::key_range& keys) const;
  durable::attachment attachment() const;
  durable::database_fit fit();
  /// Returns the state in the entity's row; empty if there is none.
  std::string row_of(const std::string& entity) const;
  /// Checks the state that an entity's owner has passed to a handler.
  void check_read(const std::string& entity, std::string_view state) const;

  backup save() const {
    return {log_, jumps_, states, cluster};
  }
  enum class restore_kind : std::uint8_t {
    backup,      ///< A new cluster, with higher revisions.
    recovery,    ///< A new cluster, with the same revisions.
    directories, ///< The same cluster and revisions.
  };
  void restore(const backup& source, restore_kind kind);

  void run_for(micros duration) {
    for (const auto until = time.now() + duration; time.step(until);) {}
  }
  const std::string& random_entity() {
    return std::next(states.begin(), static_cast<std::ptrdiff_t>(rng_.below(states.size())))->first;
  }

  template <class... Parts>
  void log(const Parts&... parts) {
    lines_.line(time.now(), trace::nobody, "database", parts...);
  }
  void hit(const char* situation) {
    ++situations_[situation];
  }

  const durable::set_keys keys{set};
  events time;
  fingerprint cluster{1, 1};
  entity_states states;
  durable::memory_tables tables;
  std::uint64_t delay_ms_max = 5;
  std::function<void(const kv::record&)> on_control;
  std::vector<backup> backups;
  std::vector<durable::memory_tables> dumps;

  std::uint64_t store_epoch = 0;      ///< Raising it drops the store requests in flight.
  std::uint64_t connection_epoch = 0; ///< Raising it drops the database requests in flight.
  std::uint64_t server_number = 0;    ///< Rises when a replica takes over.
  bool refuses_exports = false;
  bool is_being_administered = false; ///< Bindings fail meanwhile.
  bool may_have_lost = false;         ///< Only then may the operator have to accept a loss.
  bool accepts_loss = false;          ///< The operator's current command does.
  /// The rows that a host has verified, and may evict at any moment.
  std::set<std::pair<std::string, revision>> verified;

private:
  void accept_loss(const durable::bind_request& request);
  void apply_to_model(const entity_states& before, revision written, const entity_states* inputs);

  base::random rng_;
  trace& lines_;
  database_coverage& situations_;
  std::unique_ptr<kv::store> store_;
  std::vector<kv::change> log_;
  std::map<std::size_t, std::uint64_t> jumps_;
  bool was_attached_ = false;
  std::map<std::uint64_t, std::uint64_t> generations_; ///< By the attachment's id.
  /// States that an operator has replaced. A host may serve reads of them until it notices.
  std::set<std::pair<std::string, std::string>> replaced_states_;
};

} // namespace quorate::sim
