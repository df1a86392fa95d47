// The handler of the simulated durable entities in one process. It appends each call to the
// entity's journal, and sends, asks, reminds, cancels, waits, changes rows and fails at random.
// The handler of a pool takes and returns permits.
//
// Thread safety: not thread-safe.
#pragma once

#include "tests/sim/cluster/world.hpp"
#include "tests/sim/workers/durable_checks.hpp"
#include "tests/sim/workers/durable_workload.hpp"

#include <cstddef>
#include <optional>
#include <string>

namespace quorate::sim {

class durable_handler {
public:
  /// All references must outlive the handler.
  durable_handler(world& cluster, base::random rng, const durable_workload& workload,
                  durable_checks& checks)
    : world_(cluster),
      rng_(rng),
      workload_(workload),
      checks_(checks),
      is_old_release_(rng_.chance(workload.old_release_percent)) {
    // nop
  }

  /// Returns nothing if the handler crashes its process.
  std::optional<durable::handler_result> handle(const durable::invocation& input);
  /// Decides at random whether the handler of a new request or question waits.
  void draw_wait(durable_command& command);
  /// From now on, deliveries cause no further deliveries.
  void quiesce() noexcept {
    is_quiescing_ = true;
  }
  bool is_old_release() const noexcept {
    return is_old_release_;
  }

private:
  bool knows_types(const durable::invocation& input, const durable_command& command) const;
  void check_due(const durable::invocation& input, std::size_t index);
  void draw_failure(const durable::invocation& input, durable_command& delivery,
                    durable::handler_result& out);
  void perform(const durable::invocation& input, durable_call& call, durable::handler_result& out);
  void ask(const durable::invocation& input, const durable_call& call,
           durable::handler_result& out);
  std::optional<durable::handler_result> wait(const durable::invocation& input, std::size_t index);
  void change_rows(const durable::invocation& input, durable_call& call,
                   durable::handler_result& out);
  void change_permits(const durable::invocation& input, durable_call& call,
                      durable::handler_result& out);
  void defer_or_answer(const durable::invocation& input, durable_call& call,
                       durable::handler_result& out);
  void change_index_key(const durable::invocation& input, durable_call& call,
                        durable::handler_result& out);
  durable_call start_call(const durable::invocation& input, std::size_t index);
  std::string create(durable_command delivery);
  bool draws_new_type();
  bool draws_poison();

  world& world_;
  base::random rng_;
  const durable_workload& workload_;
  durable_checks& checks_;
  const bool is_old_release_;
  bool is_quiescing_ = false;
};

} // namespace quorate::sim
