// The store and the database of `simulate_database`, and the model of each entity's committed
// state, reminders and row.
//
// Thread safety: not thread-safe. Errors: a broken guarantee is a `violation`.
#pragma once

#include "quorate/durable/database.hpp"
#include "runtime/base/random.hpp"
#include "runtime/durable/database/database_fit.hpp"
#include "runtime/durable/database/memory_tables.hpp"
#include "runtime/durable/engine.hpp"
#include "runtime/kv/store.hpp"
#include "tests/sim/cluster/events.hpp"
#include "tests/sim/database/entity_image.hpp"
#include "tests/sim/runner/trace.hpp"

#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

namespace quorate::sim {

/// How often each situation has occurred.
using database_coverage = std::map<std::string, std::uint64_t>;

class simulated_stores {
public:
  static constexpr const char* set = "set";

  /// A handler call with changes also writes this key, followed by its index in `calls`.
  static constexpr std::string_view journal_prefix = "journal/";
  struct handler_call {
    std::string entity;
    entity_image before;
    entity_image after;
  };

  struct backup {
    std::vector<kv::change> log; ///< Without the revision jumps.
    std::map<std::size_t, std::uint64_t> jumps;
    entity_images states;
    fingerprint cluster{};
  };

  simulated_stores(base::random rng, trace& lines, database_coverage& situations);

  /// Executes a request at once.
  durable::store_response execute(const sharding::request& request);
  result<durable::database_reply> execute(const durable::database_request& request);
  /// Executes a request after a delay. The request may fail, also before or after it takes effect.
  void submit(std::function<void()> run, std::function<void(bool has_failed)> then,
              std::uint64_t failure_percent);

  kv::record find(const std::string& key) const;
  std::vector<kv::record> range(const kv::key_range& keys) const;
  durable::attachment attachment() const;
  durable::database_fit fit();
  /// Returns the bytes of the entity's row; empty if there is none.
  std::string row_of(const std::string& entity) const;
  enum class sources : std::uint8_t { both, store, database };
  /// Returns what a host would load.
  entity_image load(const std::string& entity, sources from = sources::both) const;
  durable::set_editor editor();
  /// Checks what an entity's owner has passed to a handler.
  void check_read(const std::string& entity, const entity_image& seen) const;
  /// Checks that an adoption has reported each entity whose parts were never committed together.
  void check_adoption(const adoption_report& reported) const;
  /// Declares that the operator has accepted all entities as they are.
  void accept_images() {
    for (const auto& [entity, image] : states)
      committed_[entity].insert(image);
  }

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

  bool parts_chance(std::uint64_t percent) {
    return parts_rng && parts_rng->chance(percent);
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
  entity_images states;
  durable::memory_tables tables;
  std::vector<handler_call> calls;
  std::uint64_t delay_ms_max = 5;
  bool has_reminder_index = true; ///< Without the index, an attached set evicts no reminders.
  /// Draws the choices that only reminders and rows need. Unset if the entities have only states.
  std::optional<base::random> parts_rng;
  std::function<void(const kv::record&)> on_control;
  std::vector<backup> backups;
  std::vector<durable::memory_tables> dumps;

  std::uint64_t store_epoch = 0;      ///< Raising it drops the store requests in flight.
  std::uint64_t connection_epoch = 0; ///< Raising it drops the database requests in flight.
  std::uint64_t server_number = 0;    ///< Rises when a replica takes over.
  bool refuses_exports = false;
  bool is_being_administered = false; ///< Bindings fail meanwhile.
  bool may_have_lost = false;         ///< Only then may the operator have to accept a loss.
  bool has_overwritten_rows = false;
  bool is_adopting = false;
  bool accepts_loss = false; ///< The operator's current command does.
  /// The rows that a host has verified, and may evict at any moment.
  std::set<std::pair<std::string, revision>> verified;

private:
  void accept_loss(const durable::bind_request& request);
  void apply_to_model(const kv::txn& applied, const std::set<std::string>& changed,
                      revision written);
  void apply_commit(const kv::txn& applied, revision written);
  void replace(const std::string& entity, entity_image next);

  base::random rng_;
  trace& lines_;
  database_coverage& situations_;
  std::unique_ptr<kv::store> store_;
  std::vector<kv::change> log_;
  std::map<std::size_t, std::uint64_t> jumps_;
  bool was_attached_ = false;
  std::map<std::uint64_t, std::uint64_t> generations_; ///< By the attachment's id.
  /// States that an operator has replaced. A host may serve reads of them until it notices.
  std::set<std::pair<std::string, entity_image>> replaced_states_;
  std::map<std::string, std::set<entity_image>> committed_; ///< All `states` that no adoption has
                                                            ///< made.
};

} // namespace quorate::sim
