// The service's operator in `simulate_database`, who follows the manual.
//
// Thread safety: not thread-safe. The simulation goes on during each method.
#pragma once

#include "runtime/durable/database/administration.hpp"
#include "tests/sim/database/host.hpp"

#include <functional>
#include <utility>

namespace quorate::sim {

class simulated_operator {
public:
  /// `has_short_retention`: the database may have pruned the rows of a backup.
  simulated_operator(simulated_stores& stores, const failure_rates& rates, base::random rng,
                     bool has_short_retention, std::function<void()> kill_all_hosts)
    : stores_(stores),
      rates_(rates),
      rng_(rng),
      has_short_retention_(has_short_retention),
      kill_all_hosts_(std::move(kill_all_hosts)) {
    // nop
  }

  durable::database_administrator commands();
  void operate();
  /// Upgrades the members, and lets the set evict reminders.
  void evict_reminders();
  /// Returns whether the set needs nothing more.
  bool repair();

  /// Only the database shows that the store is new, or has been restored from its directories.
  /// Until the repair, all hosts therefore need that database, and its administrator leaves it
  /// alone.
  bool relies_on_database() const noexcept {
    return relies_on_database_;
  }

private:
  void edit_entity();
  void restore_backup();
  void restore_directories();
  void lose_store();
  void replace_store(const simulated_stores::backup& source, simulated_stores::restore_kind kind);
  bool reconcile();
  void adopt();

  simulated_stores& stores_;
  const failure_rates& rates_;
  base::random rng_;
  const bool has_short_retention_;
  const std::function<void()> kill_all_hosts_;
  bool relies_on_database_ = false;
  bool needs_adoption_ = false;
  bool has_tried_adoption_ = false; ///< An interrupted adoption reports its own changes.
};

} // namespace quorate::sim
