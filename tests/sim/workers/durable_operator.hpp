// An operator of durable entities, who pauses and resumes the set, retries dead letters, and
// removes entities, reminders and messages. Its edits race with commits and with other operators.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/random.hpp"
#include "runtime/durable/edits.hpp"
#include "tests/sim/workers/durable_checks.hpp"
#include "tests/sim/workers/durable_workload.hpp"

#include <cstdint>
#include <functional>
#include <string>
#include <vector>

namespace quorate::sim {

class durable_operator {
public:
  /// The interface to the process that runs the operator's commands.
  struct host {
    std::function<void(std::uint64_t delay_ms, std::function<void()>)> post_after;
    std::function<void(sharding::request, std::function<void(durable::store_response)>)> submit;
  };

  /// All references must outlive the operator.
  durable_operator(base::random rng, const durable_workload& workload, durable_checks& checks,
                   host process)
    : rng_(rng),
      workload_(workload),
      checks_(checks),
      host_(std::move(process)),
      keys_(workload.engine.set) {
    // nop
  }

  void start();
  /// From now on, the operator only does what `has_final_work` describes.
  void quiesce() noexcept {
    is_quiescing_ = true;
  }
  /// Returns whether the set has to be resumed, or dead letters may keep the store full. They are
  /// discarded only after the inboxes have drained.
  bool has_final_work() const;

private:
  using record_list = std::vector<kv::record>;

  void read();
  void write(const durable::edit& change);
  durable::edit choose_sql_edit(record_list records);
  durable::edit choose_edit(const record_list& records);
  durable::edit settle_before(durable::edit removal, const durable::set_editor& editor,
                              const record_list& records) const;
  durable::edit retry(const durable::set_editor& editor, const record_list& records,
                      const std::string& entity);
  durable::edit remove_entity(const durable::set_editor& editor, const record_list& records,
                              const std::string& entity);
  durable::edit remove_reminder(const durable::set_editor& editor, const record_list& records,
                                const std::string& entity, const std::string& name);
  record_list select(const record_list& records, durable::folder kind,
                     const std::string& entity) const;

  base::random rng_;
  const durable_workload& workload_;
  durable_checks& checks_;
  const host host_;
  const durable::set_keys keys_;
  bool is_quiescing_ = false;
};

} // namespace quorate::sim
