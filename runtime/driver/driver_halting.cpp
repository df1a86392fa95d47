// Halts a node after a fatal error. A halted node sends nothing. If the error makes the storage
// permanently unusable, the node records the error on disk.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/retirement.hpp"
#include "runtime/driver/driver.hpp"

#include <string>
#include <utility>

namespace quorate::driver {

void driver::halt(error reason) {
  if (is_active())
    halt_reason_ = std::move(reason);
  outbox_.pending().messages.clear(); // A halted node sends nothing.
  reply_to_join_waiters();
}

/// Halts the node because its storage must never be used again. The reason is persisted; otherwise
/// the node could restart and vote with a disk that lacks acknowledged data.
void driver::halt_permanently(error reason) {
  if (!is_active())
    return;
  halt_reason_unwritten_ = !mutated(mutant::verdict_forgotten);
  halt(std::move(reason));
}

/// Persists a permanent halt reason. Must run after the Raft core's writes were collected, because
/// those writes already have the next sequence numbers.
void driver::write_halt_reason() {
  if (!std::exchange(halt_reason_unwritten_, false))
    return;
  auto batch = new_write_batch();
  batch.identity = node_.marker;
  batch.identity->name = base::name_of_retired_storage(node_.marker.name, halt_reason_.code);
  halt_reason_write_sequence_ = batch.sequence;
  outbox_.pending().writes.push_back(std::move(batch));
}

/// Returns true if the halt reason is on disk, or if there is no reason to persist.
bool driver::halt_reason_is_durable() const noexcept {
  return !halt_reason_unwritten_ && disk_.is_durable(halt_reason_write_sequence_);
}

const error& driver::halt_reason() const noexcept {
  static const error none;
  return halt_reason_is_durable() ? halt_reason_ : none;
}

/// Fails all pending requests and watches, and stops the controller.
void driver::fail_requests_after_halt() {
  QUORATE_CHECK(!is_active());
  fail_pending_requests(errc::outcome_unknown, halt_reason_.code);
  if (solo_bootstrap_) {
    // As with any pending write, the first entry may or may not be durable.
    finish_solo_bootstrap(
      {solo_bootstrap_->is_writing_first_entry() ? make_error(errc::outcome_unknown) : halt_reason_,
       false,
       {}});
  }
  reply_to_bootstrap_waiters(ops::provision_reply{make_error(errc::outcome_unknown), false, {}});
  end_leadership({});
  watches_.cancel_all(halt_reason_);
}

} // namespace quorate::driver
