#include "runtime/raft/snapshot_transfer.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/base/large_pages.hpp"
#include "runtime/raft/configurations.hpp"

#include <algorithm>
#include <utility>

namespace quorate::raft {

namespace {

std::uint64_t checksum_of(std::string_view bytes) {
  base::hasher sum;
  sum.add(bytes);
  return sum.value();
}

} // namespace

// -- sending --------------------------------------------------------------------------------------

snapshot_sender::snapshot_sender(std::shared_ptr<const snapshot> image, flow_limits limits,
                                 std::uint64_t now)
  : image_(std::move(image)),
    limits_(limits),
    last_progress_tick_(now) {
  QUORATE_CHECK(image_ != nullptr && limits_.chunk_bytes > 0 && limits_.chunks_in_flight_max > 0);
  config_ = {image_, &image_->config};
  checksum_ = image_->file ? image_->file.checksum : checksum_of(image_->image.view());
}

bool snapshot_sender::may_send_chunk() const noexcept {
  return !all_chunks_sent_
         && sent_bytes_ - acked_bytes_ < limits_.chunk_bytes * limits_.chunks_in_flight_max;
}

install_snapshot snapshot_sender::next_chunk(std::uint64_t round) {
  QUORATE_CHECK(may_send_chunk(), describe());
  install_snapshot out;
  out.last = image_->last;
  out.config = config_;
  out.total_bytes = total_bytes();
  out.checksum = checksum_;
  out.offset = sent_bytes_;
  if (!image_->file)
    out.bytes = image_->image.share(image_->image.view().substr(sent_bytes_, limits_.chunk_bytes));
  out.round = round;
  sent_bytes_ = std::min<std::uint64_t>(sent_bytes_ + limits_.chunk_bytes, total_bytes());
  all_chunks_sent_ = sent_bytes_ == total_bytes();
  return out;
}

void snapshot_sender::on_chunk_reply(std::uint64_t offset, bool gap, std::uint64_t round,
                                     std::uint64_t now) noexcept {
  if (round < acked_round_)
    return; // A delayed reply; the peer may have started over since.
  const bool newer = std::exchange(acked_round_, round) < round;
  offset = std::min(offset, total_bytes());
  // If a reply from a newer round confirms fewer bytes, the earlier acknowledgement is obsolete.
  const bool has_less = newer && offset < acked_bytes_;
  // The peer may be ahead, if another leader started the transfer.
  sent_bytes_ = std::max(sent_bytes_, offset);
  all_chunks_sent_ = sent_bytes_ == total_bytes();
  if (offset > acked_bytes_) {
    acked_bytes_ = offset;
    last_progress_tick_ = now;
    retries_since_progress_ = 0;
  }
  // Every chunk after a lost chunk reports the same gap, so rewind at most once per gap and tick.
  bool known = last_rewind_offset_ == offset && last_rewind_tick_ == now;
  const bool old = offset < acked_bytes_ && offset != 0;
  if (!has_less && (!gap || known || old))
    return;
  last_rewind_offset_ = offset;
  last_rewind_tick_ = now;
  rewind_to(offset);
}

void snapshot_sender::retry_on_timeout(std::uint64_t now, std::uint64_t election_ticks) noexcept {
  constexpr std::uint32_t doublings_max = 4;
  if (now - last_progress_tick_ < election_ticks
                                    << std::min(retries_since_progress_, doublings_max))
    return;
  last_progress_tick_ = now;
  ++retries_since_progress_;
  rewind_to(acked_bytes_);
}

/// Resumes sending at `offset`. If the peer has all bytes but hasn't confirmed the installation,
/// resends the last chunk.
void snapshot_sender::rewind_to(std::uint64_t offset) noexcept {
  if (offset == total_bytes() && total_bytes() != 0)
    offset = (total_bytes() - 1) / limits_.chunk_bytes * limits_.chunk_bytes;
  acked_bytes_ = offset;
  sent_bytes_ = offset;
  all_chunks_sent_ = false;
}

std::string snapshot_sender::describe() const {
  return std::to_string(image_->last.index.value) + " bytes " + std::to_string(acked_bytes_) + ' '
         + std::to_string(sent_bytes_) + " of " + std::to_string(total_bytes());
}

// -- receiving ------------------------------------------------------------------------------------

snapshot_receiver::snapshot_receiver(const install_snapshot& first, std::uint64_t reserve_bytes_max,
                                     bool to_file)
  : last_included_(first.last),
    config_(first.config),
    total_bytes_(first.total_bytes),
    checksum_(first.checksum),
    reserve_bytes_max_(reserve_bytes_max),
    to_file_(to_file) {
  // nop
}

bool snapshot_receiver::is_same_snapshot(const install_snapshot& part) const noexcept {
  return part.last == last_included_ && part.total_bytes == total_bytes_
         && part.checksum == checksum_;
}

snapshot_receiver::result snapshot_receiver::add_chunk(const install_snapshot& part) {
  QUORATE_CHECK(is_same_snapshot(part));
  if (part.offset > size())
    return result::gap;
  // Another leader may use different chunk boundaries.
  auto known = size() - part.offset;
  if (known >= part.bytes.size() && size() != total_bytes_)
    return result::duplicate;
  if (known < part.bytes.size())
    append_data(part.bytes.share(part.bytes.view().substr(known)));
  if (size() < total_bytes_)
    return result::appended;
  return hasher_.value() == checksum_ ? result::complete : result::checksum_mismatch;
}

void snapshot_receiver::append_data(shared_bytes more) {
  hasher_.add(more.view());
  const auto offset = std::exchange(size_, size_ + more.size());
  if (to_file_) {
    pieces_.push_back({offset, total_bytes_, std::move(more)});
  } else if (more.size() == total_bytes_) {
    single_chunk_ = std::move(more);
  } else {
    // This reserves only address space; memory is committed as the data arrives.
    if (offset == 0)
      base::reserve_in_large_pages(buffer_, std::min(total_bytes_, reserve_bytes_max_));
    buffer_ += more.view();
  }
}

/// The report may still be about the file of an earlier receiver, hence the comparison.
void snapshot_receiver::on_stored(std::uint64_t bytes, const snapshot_file& finished) noexcept {
  stored_bytes_ = std::min(bytes, size_);
  if (finished.bytes == total_bytes_ && finished.checksum == checksum_ && pieces_.empty()
      && size_ == total_bytes_)
    file_ = finished;
}

bool snapshot_receiver::awaits_disk(std::uint64_t unstored_bytes_max) const noexcept {
  return to_file_ && (size_ == total_bytes_ ? !file_ : size_ - stored_bytes_ > unstored_bytes_max);
}

std::shared_ptr<const snapshot> snapshot_receiver::finish() {
  auto out = std::make_shared<snapshot>();
  out->last = last_included_;
  out->config = *config_;
  out->image = single_chunk_.empty() ? shared_bytes{std::move(buffer_)} : std::move(single_chunk_);
  out->file = file_;
  return out;
}

bool well_formed(const install_snapshot& part, term sender_term,
                 std::uint64_t total_bytes_max) noexcept {
  return part.config != nullptr && part.last.index.value > 0 && part.last.entry_term <= sender_term
         && part.total_bytes <= total_bytes_max && part.offset <= part.total_bytes
         && part.bytes.size() <= part.total_bytes - part.offset
         && (!part.bytes.empty() || part.total_bytes == 0) && well_formed(*part.config);
}

} // namespace quorate::raft
