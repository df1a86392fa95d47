#include "runtime/driver/snapshots/loading.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::driver {

// -- the snapshot ---------------------------------------------------------------------------------

state_loader::state_loader(std::shared_ptr<const raft::snapshot> source, const options& settings,
                           disk_io& io, const shared_bytes& head)
  : source_(std::move(source)),
    piece_bytes_(settings.disk_piece_bytes),
    io_(io),
    decoder_(source_->file ? machine::snapshot_loader{}
                           : machine::snapshot_loader{source_->image.view()}) {
  if (!source_->file) {
    input_bytes_ = total_bytes();
    return;
  }
  // The storage has already verified a file that fits into its head.
  static_cast<void>(verifier_.add(source_->file, 0, head.view()));
  add_input(head.view());
}

void state_loader::add_input(std::string_view bytes) {
  decoder_.add(bytes);
  input_bytes_ += bytes.size();
  if (input_bytes_ == total_bytes())
    decoder_.end_input();
  needs_input_ = false;
}

void state_loader::read_ahead() {
  if (!next_piece_ && !awaits_retry_ && input_bytes_ < total_bytes())
    next_piece_.emplace(io_, source_->file, input_bytes_, piece_bytes_, true);
}

bool state_loader::has_work() const noexcept {
  return !needs_input_ || (next_piece_ ? next_piece_->is_done() : !awaits_retry_);
}

result<bool> state_loader::advance(base::work_budget& budget) {
  if (needs_input_ && next_piece_ && next_piece_->is_done()) {
    const auto piece = verifier_.verified_bytes(*next_piece_);
    next_piece_.reset();
    if (piece)
      add_input(piece->view());
    else if (storage::is_transient_io_error(piece.error().code))
      awaits_retry_ = true;
    else
      return describe_failure(piece.error());
  }
  read_ahead();
  if (needs_input_)
    return false;
  const auto status = decoder_.advance(budget);
  if (!status)
    return describe_failure(status.error());
  needs_input_ = *status == machine::snapshot_loader::status::needs_input;
  return *status == machine::snapshot_loader::status::complete;
}

/// The checksum of a file is known only at its end, so an earlier decoding error may be damage.
error state_loader::describe_failure(error cause) const {
  if (cause.code == errc::malformed && input_bytes_ < total_bytes())
    cause = make_error(errc::storage_corrupt,
                       "the snapshot file is damaged, or has an unknown format (" + cause.message
                         + ").");
  return cause;
}

std::uint64_t state_loader::remaining_bytes() const noexcept {
  return std::max<std::uint64_t>(total_bytes() - decoder_.decoded_bytes(), 1);
}

// -- the log --------------------------------------------------------------------------------------

bool log_replay::has_work(const raft::core& core, std::uint64_t unapplied_bytes) const noexcept {
  return page_ == nullptr && !awaits_retry_ && core.next_index_to_replay()
         && unapplied_bytes <= settings_.disk_piece_bytes;
}

result<void> log_replay::advance(raft::core& core, std::uint64_t unapplied_bytes) {
  if (page_ != nullptr && page_->has_value()) {
    auto page = std::move(**std::exchange(page_, nullptr));
    awaits_retry_ = storage::is_transient_io_error(page.failure.code);
    // A received snapshot may have replaced the log before the read.
    if (page.failure.code != errc::none && !awaits_retry_
        && page_start_ == core.next_index_to_replay())
      return make_error(page.failure.code, page.failure.message + damaged_storage_advice);
    core.replay(std::move(page.entries));
  }
  if (has_work(core, unapplied_bytes)) {
    page_start_ = core.next_index_to_replay();
    page_ = io_.submit(
      storage::read_entries{page_start_, core.entries().position_before_first().index,
                            settings_.log_page_entries_max(), settings_.disk_piece_bytes, true});
  }
  return {};
}

} // namespace quorate::driver
