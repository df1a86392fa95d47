#include "platform/rocksdb/life.hpp"

#include "runtime/base/check.hpp"
#include "runtime/storage/records.hpp"

#include <algorithm>
#include <utility>

namespace quorate::storage {

rocksdb_store::life::life(std::unique_ptr<rocksdb_engine> on, const options& how)
  : engine_(std::move(on)),
    image_piece_bytes_(how.image_piece_bytes),
    room_(how.reserve_bytes) {
  // nop
}

// -- what is accepted gathers in the engine -------------------------------------------------------

result<void> rocksdb_store::life::write(const write_batch& batch) {
  QUORATE_CHECK(batch.sequence > accepted_, "sequence", batch.sequence.value, "last",
                accepted_.value);
  if (failure_.code != errc::none)
    return failure_;
  accepted_ = batch.sequence;
  rules_.check(batch);
  gather(batch);
  return {};
}

/// One of the small records.
template <class T>
void rocksdb_store::life::put(std::string_view key, std::uint64_t& small, const T& content) {
  const auto record = encode_with_checksum(key, content);
  small = checksum_of(record);
  engine_->put(key, record);
}

void rocksdb_store::life::gather(const write_batch& batch) {
  if (batch.identity)
    put(identity_key, small_.identity, *batch.identity);
  if (batch.drop_log) {
    put(log_floor_key, small_.log_floor, *batch.drop_log);
    erase_entries({});
    engine_->erase(log_start_key);
    small_.log_start = 0;
    begin_ = log_index{1};
    forget_image();
    engine_->erase(snapshot_key);
    small_.snapshot = 0;
  }
  if (batch.state)
    put(hard_state_key, small_.raft_hard_state, *batch.state);
  if (batch.image != nullptr)
    gather_image(batch);
  if (batch.truncate_from)
    erase_entries(batch.truncate_from);
  for (std::size_t i = 0; i < batch.entries.size();) {
    const auto first = batch.entries[i].index;
    const auto next = encode_entry_run(batch.entries, i);
    engine_->put(entry_key(first), next.record);
    runs_.push_back(first);
    i += next.entry_count;
  }
  if (batch.compact_to) {
    compact_to_ = std::max(compact_to_, batch.compact_to);
    gather_compaction();
  }
}

/// Those from there on. What is left of them in the run before doesn't count: the log ends before.
void rocksdb_store::life::erase_entries(log_index from) {
  engine_->erase_range(entry_key(from), entry_keys_upper_bound);
  may_have_erased_entries_ = true;
  while (!runs_.empty() && runs_.back() >= from)
    runs_.pop_back();
}

void rocksdb_store::life::gather_image(const write_batch& batch) {
  const auto& snapshot = *batch.image;
  QUORATE_CHECK(!snapshot.file || held_files_.count(snapshot.file.number) != 0, "file",
                snapshot.file.number);
  if (!batch.image_replaces_log) {
    if (snapshot.file)
      name_image(snapshot, snapshot.file);
    else if (taking_)
      next_ = batch.image; // The last one that waits is the one to take.
    else
      taking_ = image_under_way{batch.image, 0, 0, 0, {}};
    return;
  }
  forget_image();
  if (snapshot.file) {
    name_image(snapshot, snapshot.file);
  } else {
    received_ = batch.image;
    received_file_ = ++files_made_;
    name_image(snapshot,
               {received_file_, snapshot.image.size(), checksum_of(snapshot.image.view())});
  }
  erase_entries({});
  begin_ = log_index{snapshot.last.index.value + 1};
  put(log_start_key, small_.log_start, begin_.value);
}

/// Up to the snapshot that is on disk; the rest waits for the one that is being written.
void rocksdb_store::life::gather_compaction() {
  const auto to = std::min(compact_to_, image_end_);
  if (to < begin_)
    return;
  begin_ = log_index{to.value + 1};
  may_have_erased_entries_ = true;
  put(log_start_key, small_.log_start, begin_.value);
  if (runs_.empty())
    return;
  // A run goes with the last of its entries.
  const auto first = runs_.front();
  const auto next = [this] {
    return runs_.size() > 1 ? runs_[1] : log_index{rules_.log().last().index.value + 1};
  };
  while (!runs_.empty() && next() <= begin_)
    runs_.pop_front();
  if (runs_.empty() || runs_.front() != first)
    engine_->erase_range(entry_key(first), entry_key(runs_.empty() ? begin_ : runs_.front()));
}

void rocksdb_store::life::name_image(const raft::snapshot& x, const raft::snapshot_file& file) {
  if (image_file_ != 0)
    stale_files_.push_back(image_file_);
  image_end_ = x.last.index;
  image_file_ = file.number;
  image_bytes_ = file.bytes;
  const snapshot_record record{x.last, x.config, file.number, file.bytes, file.checksum};
  put(snapshot_key, small_.snapshot, record);
}

/// The log that they belong to goes: the newest one, and whatever was on its way to be it.
void rocksdb_store::life::forget_image() {
  const bool written = received_ == nullptr || received_file_ != image_file_;
  if (image_file_ != 0 && written)
    stale_files_.push_back(image_file_);
  if (taking_ && taking_->file != 0) {
    engine_->drop_file();
    stale_files_.push_back(taking_->file);
  }
  if (spare_file_ != 0) // A node without a log may never need one again.
    stale_files_.push_back(std::exchange(spare_file_, 0));
  spare_bytes_ = 0;
  image_end_ = {};
  image_file_ = 0;
  image_bytes_ = 0;
  refused_file_bytes_ = 0;
  taking_.reset();
  next_ = nullptr;
  received_ = nullptr;
  compact_to_ = {};
}

// -- and becomes durable --------------------------------------------------------------------------

result<write_sequence> rocksdb_store::life::sync() {
  if (const auto goes_on = go_on(); !goes_on || !*goes_on)
    return goes_on ? result<write_sequence>{durable_} : goes_on.error();
  // A small image is soon written, and needn't wait for a quiet moment. (Two at most.)
  while (taking_ && taking_->file == 0 && taking_->what->image.size() <= image_piece_bytes_
         && room_.level() != disk_room::none && lack_.code == errc::none)
    if (auto done = work(); !done)
      return done.error();
  if (auto done = flush(); !done)
    return done.error();
  return durable_;
}

/// Whether it does, or has to wait for room or files. What failed for the lack of them was never
/// promised, and is still gathered; so it's tried again when some is left, with all that came
/// since.
result<bool> rocksdb_store::life::go_on() {
  if (failure_.code != errc::none)
    return failure_;
  if (lack_.code == errc::none)
    return true;
  if (lacks_room_for_received() || !engine_->has_room())
    return false;
  auto done = engine_->reopen();
  if (done)
    done = expect_all_acknowledged();
  if (!done && rocksdb_engine::may_pass(done.error()))
    return false;
  if (!done)
    return fail(make_error(errc::storage_failed, done.error().message));
  lack_ = {};
  return true;
}

/// A disk that is full may have lost more than it said.
result<void> rocksdb_store::life::expect_all_acknowledged() const {
  const auto acknowledged = mark_->newest().number;
  const auto record = engine_->get(last_write_key);
  if (!record)
    return record.error();
  const auto last = *record ? verify_and_decode<last_write_record>(last_write_key, **record)
                            : result<last_write_record>{last_write_record{}};
  if (last && last->write_number >= acknowledged)
    return {};
  return make_error(errc::storage_failed, "write " + std::to_string(acknowledged)
                                            + " was durable, but was lost when the disk was full.");
}

result<void> rocksdb_store::life::flush() {
  if (lack_.code != errc::none)
    return {}; // The table takes nothing before it is opened anew.
  const auto done = write_all();
  return done ? done : put_off(done.error());
}

/// For want of room or files; any other failure is final.
result<void> rocksdb_store::life::put_off(const error& why) {
  if (!rocksdb_engine::may_pass(why))
    return fail(why);
  lack_ = why;
  return {};
}

/// The order makes it safe: the mark says no more than what is durable, and the table names no file
/// that isn't.
result<void> rocksdb_store::life::write_all() {
  if (received_ != nullptr)
    if (auto done = write_received(); !done)
      return done;
  if (engine_->gathered()) {
    const write_mark now{++writes_, rules_.log().last().index};
    engine_->put(
      last_write_key,
      encode_with_checksum(last_write_key, last_write_record{now.number, now.log_end,
                                                             combine_metadata_checksums(small_)}));
    if (auto done = engine_->commit(); !done)
      return done;
    unmarked_ = now;
  }
  if (unmarked_) {
    if (auto done = mark_->raise(*unmarked_); !done)
      return done;
    unmarked_.reset();
  }
  durable_ = accepted_;
  for (const auto file : std::exchange(stale_files_, {}))
    if (held_files_.count(file) == 0)
      dispose_of(file);
  return {};
}

/// Deletes a file that neither the table nor the node refers to, or keeps it as the spare file.
void rocksdb_store::life::dispose_of(std::uint64_t file) {
  if (image_file_ != 0 && spare_file_ == 0)
    keep_spare(file);
  else
    engine_->remove_file(snapshot_file_name(file));
}

void rocksdb_store::life::keep_spare(std::uint64_t file) {
  spare_file_ = file;
  spare_bytes_ = engine_->file_bytes(snapshot_file_name(file));
  if (is_spare_oversized(image_bytes_))
    drop_spare();
}

/// Overwriting never shrinks a file, so a store that has shrunk would keep its disk space.
bool rocksdb_store::life::is_spare_oversized(std::uint64_t wanted_bytes) const {
  constexpr std::uint64_t tolerated_bytes = std::uint64_t{1} << 20;
  return spare_bytes_ > 2 * wanted_bytes + tolerated_bytes;
}

void rocksdb_store::life::drop_spare() {
  engine_->remove_file(snapshot_file_name(std::exchange(spare_file_, 0)));
  spare_bytes_ = 0;
}

/// Bytes that it has from before, which needn't be found anew.
result<std::uint64_t> rocksdb_store::life::make_file(std::uint64_t number,
                                                     std::uint64_t wanted_bytes) {
  if (is_spare_oversized(wanted_bytes))
    drop_spare();
  const auto spare = std::exchange(spare_file_, 0);
  const auto reused = std::exchange(spare_bytes_, 0);
  if (spare != 0) {
    if (engine_->reuse_file(snapshot_file_name(number), snapshot_file_name(spare)))
      return reused;
    engine_->remove_file(snapshot_file_name(spare)); // An operator may have deleted it already.
  }
  const auto done = engine_->make_file(snapshot_file_name(number));
  return done ? result<std::uint64_t>{std::uint64_t{0}} : done.error();
}

bool rocksdb_store::life::lacks_room_for_received() const {
  const auto free = engine_->free_bytes();
  const auto wanted = received_ != nullptr ? received_->image.size() : 0;
  return free && wanted > spare_bytes_ && *free < wanted - spare_bytes_;
}

/// Where it can't be kept, nothing of it is begun, and nothing is left.
result<void> rocksdb_store::life::write_received() {
  if (lacks_room_for_received())
    return make_error(errc::storage_full,
                      "a snapshot of " + std::to_string(received_->image.size())
                        + " bytes was received, which exceeds the free disk space.");
  auto made = make_file(received_file_, received_->image.size());
  auto done = made ? engine_->append_file(received_->image.view()) : result<void>{made.error()};
  if (done)
    done = engine_->finish_file();
  if (done) {
    received_ = nullptr;
  } else {
    engine_->drop_file();
    engine_->remove_file(snapshot_file_name(received_file_));
  }
  return done;
}

/// What the next image takes has to fit, too.
std::optional<disk_room> rocksdb_store::life::room() {
  if (lack_.code != errc::none)
    return disk_room::none; // Whatever the numbers say.
  const auto free = engine_->free_bytes();
  if (!free)
    return std::nullopt;
  const auto next = taking_     ? taking_->what->image.size()
                    : streamed_ ? streamed_->expected_bytes
                                : std::max(image_bytes_, refused_file_bytes_);
  const auto has = taking_     ? std::max<std::uint64_t>(taking_->reused, taking_->written)
                   : streamed_ ? std::max(streamed_->reused_bytes, streamed_->written_bytes)
                               : spare_bytes_;
  return room_.update_level(*free, next > has ? next - has : 0);
}

/// That the disk is full is what `room` says.
error rocksdb_store::life::waits_for() const {
  return lack_.code != errc::storage_full ? lack_ : error{};
}

result<bool> rocksdb_store::life::work() {
  if (failure_.code != errc::none)
    return failure_;
  // One file at a time, and this one was first.
  if (received_ != nullptr && lack_.code == errc::none)
    if (auto done = flush(); !done)
      return done.error();
  if (!taking_)
    reclaim_space_if_scarce();
  if (!taking_ || !has_room_for_image() || lack_.code != errc::none)
    return false; // It goes on when there is room.
  const auto whole = write_piece();
  if (!whole) {
    const auto later = put_off(whole.error());
    if (!later)
      return later.error();
    begin_anew(*taking_);
    return false;
  }
  if (!*whole)
    return true;
  name_image(*taking_->what, {taking_->file, taking_->written, taking_->sum.value()});
  taking_.reset();
  if (next_ != nullptr)
    taking_ = image_under_way{std::exchange(next_, nullptr), 0, 0, 0, {}};
  gather_compaction();
  if (auto done = flush(); !done)
    return done.error();
  reclaim_space_if_scarce();
  return taking_.has_value();
}

bool rocksdb_store::life::has_room_for_image() const {
  const auto has = std::max({taking_->reused, std::uint64_t{taking_->written}, spare_bytes_});
  const std::uint64_t wanted = taking_->what->image.size();
  return has_room_for_own_file(wanted - std::min(wanted, has));
}

/// A snapshot lets the node drop its log. So it may use half of the space that is left.
bool rocksdb_store::life::has_room_for_own_file(std::uint64_t missing_bytes) const {
  if (room_.level() != disk_room::none)
    return true;
  const auto free = engine_->free_bytes();
  return free && missing_bytes < *free / 2;
}

/// The engine frees erased entries only when further writes trigger a compaction, and a node that
/// is low on space refuses writes. A compaction needs space for a copy of the remaining log.
void rocksdb_store::life::reclaim_space_if_scarce() {
  if (!may_have_erased_entries_ || !room_.is_scarce() || lack_.code != errc::none
      || engine_->gathered())
    return;
  const auto log_bytes = engine_->approximate_bytes(entry_key(begin_), entry_keys_upper_bound);
  if (log_bytes < engine_->free_bytes().value_or(0) / 2 && engine_->start_reclaiming_space())
    may_have_erased_entries_ = false;
}

/// Whether that was the last one. Each is synced: one large sync at the end would hold up every
/// append behind it.
result<bool> rocksdb_store::life::write_piece() {
  auto& [snapshot, file, written, reused, sum] = *taking_;
  if (file == 0) {
    file = ++files_made_;
    auto made = make_file(file, snapshot->image.size());
    if (!made)
      return made.error();
    reused = *made;
  }
  const auto piece = snapshot->image.view().substr(written, image_piece_bytes_);
  if (auto done = engine_->append_file(piece); !done)
    return done.error();
  sum.add(piece);
  written += piece.size();
  const bool last = written == snapshot->image.size();
  if (auto done = last ? engine_->finish_file() : engine_->sync_file(); !done)
    return done.error();
  return last;
}

/// What was written of it gives its space back.
void rocksdb_store::life::begin_anew(image_under_way& x) {
  engine_->drop_file();
  engine_->remove_file(snapshot_file_name(x.file));
  x = image_under_way{x.what, 0, 0, 0, {}};
}

error rocksdb_store::life::fail(const error& why) {
  failure_ = why;
  return why;
}

result<void> rocksdb_store::life::close() {
  if (failure_.code != errc::none)
    return failure_;
  if (auto done = flush(); !done)
    return done;
  if (lack_.code != errc::none)
    return make_error(errc::storage_failed, lack_.message);
  return mark_->sync();
}

} // namespace quorate::storage
