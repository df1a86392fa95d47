// All checkers of a world, asked in the order in which things happen.
//
// Thread safety: none. Errors: a broken promise is a `violation`.
#pragma once

#include "messages/node.hpp"
#include "messages/storage.hpp"
#include "tests/sim/checks/change_checks.hpp"
#include "tests/sim/checks/consensus_checks.hpp"
#include "tests/sim/checks/cost_checks.hpp"
#include "tests/sim/checks/lease_checks.hpp"
#include "tests/sim/checks/rule_checks.hpp"
#include "tests/sim/checks/snapshot_checks.hpp"
#include "tests/sim/cluster/disks.hpp"
#include "tests/sim/cluster/events.hpp"
#include "tests/sim/cluster/process.hpp"
#include "tests/sim/models/ledger.hpp"
#include "tests/sim/runner/coverage.hpp"

#include <algorithm>
#include <cstdint>

namespace quorate::sim {

class checkers {
public:
  /// With `watch` off nothing is looked at, nor does the ledger learn what is committed: for tests
  /// of what callers notice by themselves.
  checkers(bool watch, const process_list& all, ledger& log, coverage& situations,
           std::uint64_t live_window_ms, indivisible_work largest)
    : watch_(watch),
      all_(all),
      consensus_(log, situations),
      rules_(all, log),
      changes_(live_window_ms),
      leases_(log, situations),
      snapshots_(log),
      costs_(largest) {
    // nop
  }

  /// What follows is about something else.
  void watch_no_more() noexcept {
    watch_ = false;
  }
  /// Before a process' clock ticks; `at_once` with the next one, because it was late.
  void ticked(const process& p, bool at_once) {
    if (!watch_)
      return;
    rules_.ticked(p, at_once);
    if (!at_once)
      changes_.ticked(p); // Silence is counted in time.
  }
  /// After every call of its driver.
  void observe(process& p, micros now) {
    if (!watch_)
      return;
    consensus_.observe(p, all_);
    rules_.observe(p);
    changes_.observe(p, now);
    leases_.observe(p, now);
  }
  /// Checks the cost of an event and of the effects that followed it.
  void stepped(const process& p, const base::measured_work& work, const driver::effects& effects) {
    if (!watch_)
      return;
    costs_.check_step(p, work, effects);
    const auto has_corrupt_store = [](const auto& x) { return x->has_corrupt_store; };
    require(p.node->divergence().code == errc::none || std::ranges::any_of(all_, has_corrupt_store),
            "equal replicas raise no alarm", p.node->divergence().message);
  }
  /// Called after the effects of a tick were performed.
  void tick_completed(const process& p) const {
    if (watch_ && p.running())
      costs_.check_files(p);
  }
  /// Before it leaves.
  void sent(const process& p, const node_mail& mail) {
    if (!watch_)
      return;
    consensus_.sent(p, mail);
    rules_.sent(p, mail);
  }
  /// A leader answered from its own state.
  void answered_by_lease(const process& p, const driver::reply& said) const {
    if (watch_)
      consensus_.answered_by_lease(p, said);
  }
  void answered(const process& p, const arrival_time& asked, const kv::store_reply& said,
                micros now) {
    if (watch_)
      leases_.on_reply(p, asked, said, now);
  }
  /// Before it is heard.
  void received(const process& p, const node_mail& mail) {
    if (!watch_)
      return;
    consensus_.received(p, mail);
    rules_.received(p, mail);
    changes_.received(p, mail);
  }
  /// A delayed sync stays delayed, even if the disk heals before the next tick.
  void sync_delayed(const process& p) {
    changes_.record_disk_fault(p);
  }
  /// Before it goes to the disk.
  void written(const process& p, const storage::write_batch& batch) {
    if (watch_ && batch.image)
      snapshots_.written(p.options.name, *batch.image);
  }
  /// Its disk has changed.
  void durable(const process& p) {
    if (!watch_)
      return;
    consensus_.durable(p);
    costs_.check_log(p);
  }

  const lease_checks& leases() const noexcept {
    return leases_;
  }

private:
  bool watch_;
  const process_list& all_;
  consensus_checks consensus_;
  rule_checks rules_;
  change_checks changes_;
  lease_checks leases_;
  snapshot_checks snapshots_;
  cost_checks costs_;
};

} // namespace quorate::sim
