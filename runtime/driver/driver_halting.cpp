// How a node halts: it is silent from then on, and writes the reason to its disk if that is about
// the disk.
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/verdict.hpp"
#include "runtime/driver/driver.hpp"

#include <string>
#include <utility>

namespace quorate::driver {

void driver::halt(error reason) {
  if (is_active())
    halted_ = std::move(reason);
  effects_.messages.clear(); // It is silent from now on.
  reply_to_join_waiters();
}

/// For a reason that is still true after a restart, because it is about the disk. It is written
/// there: a node that had forgotten it would vote and acknowledge with a disk that lacks what it
/// has promised.
void driver::halt_permanently(error reason) {
  if (!is_active())
    return;
  halt_reason_unwritten_ = !mutated(mutant::verdict_forgotten);
  halt(std::move(reason));
}

/// The write comes after all that the core has handed out, because those have their numbers
/// already.
void driver::write_halt_reason() {
  if (!std::exchange(halt_reason_unwritten_, false))
    return;
  auto batch = next_write();
  batch.identity = marker_;
  batch.identity->name = base::name_of_retired_storage(marker_.name, halted_.code);
  halt_reason_sequence_ = batch.sequence;
  effects_.writes.push_back(std::move(batch));
}

/// Whether the disk knows why the node halted, if it has to.
bool driver::halt_reason_is_durable() const noexcept {
  return !halt_reason_unwritten_ && writes_.is_durable(halt_reason_sequence_);
}

const error& driver::halted() const noexcept {
  static const error none;
  return halt_reason_is_durable() ? halted_ : none;
}

/// Answers all callers that wait, and ends the controller's work.
void driver::fail_all_after_halt() {
  QUORATE_CHECK(!is_active());
  fail_pending_requests(errc::outcome_unknown, halted_.code);
  if (solo_bootstrap_) {
    // Whether the first entry is durable is as unknown as with any other write.
    finish_solo_bootstrap(
      {solo_bootstrap_->is_writing() ? make_error(errc::outcome_unknown) : halted_, false, {}});
  }
  reply_to_bootstrap_waiters(ops::provision_reply{make_error(errc::outcome_unknown), false, {}});
  end_leadership({});
  watches_.cancel_all(halted_);
}

} // namespace quorate::driver
