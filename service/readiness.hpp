// Checks whether a node is alive, and whether it is ready for work, by its status.
//
// Thread safety: pure functions and plain values, except where noted.
#pragma once

#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <atomic>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace quorate::service {

/// One condition.
struct check {
  std::string name;
  bool ok = false;
  std::string detail; ///< What the check has found, in a few words.
};

struct health {
  bool ok = false; ///< Whether all checks are.
  std::vector<check> checks;
};

struct readiness_options {
  /// Whether the node was started as a spare. Then it is ready while it is parked.
  bool parked = false;
  /// How many committed entries may wait to be applied. A busy store always has a few.
  std::uint64_t applied_lag_max = 1'000;
};

/// Only a node that has halted counts as dead, because only a new process helps it. One that
/// doesn't report its status may be busy, and a restart wouldn't help.
health liveness_of(const result<node_status>& status);

/// The checks are `answers`, `not_halted`, `joined`, `knows_leader`, `applied_is_current`,
/// `disk_answers` and `not_parked`. If the node doesn't answer, all of them fail.
/// `waits_for`, as in `node_diagnostics`, is in the details of the checks that fail because of it.
health readiness_of(const result<node_status>& status, const readiness_options& options,
                    const error& waits_for = {});

/// Decides the readiness of one process. In addition to `readiness_of`:
/// - The check `next_may_stop` fails until `quorate::rollout_blocker` has found nothing once.
/// - After that, `knows_leader` tolerates an election of up to `election_grace_ms`.
///
/// Thread safety: all methods may be called from any thread.
class readiness_tracker {
public:
  static constexpr std::uint64_t election_grace_ms = 5'000;

  /// Asks the leader, and returns `quorate::rollout_blocker` for this node.
  using blocker_source = std::function<result<std::string>()>;

  explicit readiness_tracker(readiness_options options) : options_(options) {
    // nop
  }

  /// Records whether the node knows a leader. Call it at least every second.
  void observe(const node_status& status, std::uint64_t now_ms);

  /// Calls `ask_leader`, and lists `next_may_stop`, only once all other checks have passed.
  health evaluate(const result<node_status>& status, const error& waits_for, std::uint64_t now_ms,
                  const blocker_source& ask_leader);

private:
  const readiness_options options_;
  std::atomic<bool> was_ready_{false};
  std::atomic<std::uint64_t> grace_end_ms_{0};
};

/// docs/schemas/http-health.json.
std::string health_json(const health& x);

} // namespace quorate::service
