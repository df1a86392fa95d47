// What is on the disk when a life begins.
#include "platform/rocksdb/life.hpp"
#include "runtime/base/check.hpp"
#include "runtime/storage/records.hpp"

#include <algorithm>
#include <deque>
#include <utility>

namespace quorate::storage {

namespace {

/// What was written anew, or isn't there any more, is left at the end of its run.
void cut_off(std::deque<raw_entry>& log, log_index from) {
  while (!log.empty() && log.back().intact && log.back().content.index >= from)
    log.pop_back();
}

} // namespace

result<recovered> rocksdb_store::life::load(const paging_options* paging, paged_contents& omitted) {
  auto what = read(paging, omitted);
  if (!what)
    return what.error();
  omitted.prefix = what->prefix;
  auto out = recover(std::move(what).value());
  if (out.damage.code != errc::none || engine_->is_read_only())
    return out; // Nothing is changed any more.
  rules_ = write_rules_for(out, omitted.prefix);
  if (auto looked = look_for_files(); !looked)
    return looked.error();
  if (out.image != nullptr && out.image->file)
    held_files_.insert(out.image->file.number);
  omitted.last_file_number = files_made_;
  return out;
}

result<raw_disk_state> rocksdb_store::life::read(const paging_options* paging,
                                                 paged_contents& omitted) {
  raw_disk_state out;
  auto any = engine_->scan("", "~", [&](std::string_view, std::string_view) {
    out.has_data = true;
    return false;
  });
  if (!any)
    return any.error();
  const bool fresh = !out.has_data;
  if (auto done = read_marker(out); !done) // A later format first: its mark may be another.
    return done.error();
  auto mark = durable_mark::load(*engine_, fresh);
  if (!mark)
    return mark.error();
  mark_ = *mark;
  out.last_acked_write_number = mark_->newest().number;
  out.has_data |= out.last_acked_write_number != 0;
  if (auto done = read_image(out, paging, omitted.snapshot_head); !done)
    return done.error();
  if (auto done = read_log(out, paging); !done)
    return done.error();
  if (auto done = read_last_write(out); !done)
    return done.error();
  return out;
}

/// And whether all that was read agrees with it.
result<void> rocksdb_store::life::read_last_write(raw_disk_state& to) {
  const auto record = engine_->get(last_write_key);
  if (!record)
    return record.error();
  if (!*record)
    return {};
  const auto last = verify_and_decode<last_write_record>(last_write_key, **record);
  if (!last)
    return last.error();
  writes_ = last->write_number;
  to.last_readable_write_number = last->write_number;
  to.last_durable_index = last->log_end; // Of the table itself, so it doesn't lag.
  cut_off(to.log, log_index{last->log_end.value + 1});
  const bool begins = !to.prefix.empty() ? to.prefix.first == begin_
                                         : to.log.empty() || !to.log.front().intact
                                             || to.log.front().content.index == begin_;
  to.is_metadata_current = begins && last->metadata_digest == combine_metadata_checksums(small_);
  return {};
}

/// Identity, floor, term and vote. One that is unreadable is none; one of a later format stops all.
result<void> rocksdb_store::life::read_marker(raw_disk_state& to) {
  const auto read = [this](std::string_view key, auto& into, std::uint64_t& sum,
                           bool& written) -> result<void> {
    using content = std::decay_t<decltype(*into)>;
    const auto record = engine_->get(key);
    if (!record)
      return record.error();
    written = record->has_value();
    if (!written)
      return {};
    sum = checksum_of(**record);
    auto unsealed = verify_and_decode<content>(key, **record);
    if (unsealed)
      into = std::move(unsealed).value();
    else if (unsealed.error().code == errc::storage_format_newer)
      return unsealed.error();
    return {};
  };
  bool written = false;
  if (auto done = read(identity_key, to.identity, small_.identity, written); !done)
    return done;
  if (auto done = read(hard_state_key, to.raft_hard_state, small_.raft_hard_state,
                       to.has_hard_state);
      !done)
    return done;
  std::optional<floor> lowest;
  if (auto done = read(log_floor_key, lowest, small_.log_floor, written); !done)
    return done;
  to.is_log_floor_intact = !written || lowest;
  to.log_floor = lowest.value_or(floor{});
  std::optional<std::uint64_t> begin;
  if (auto done = read(log_start_key, begin, small_.log_start, written); !done)
    return done;
  begin_ = log_index{begin.value_or(1)}; // It only spares the way over what was erased.
  return {};
}

result<void> rocksdb_store::life::read_log(raw_disk_state& to, const paging_options* paging) {
  error newer;
  std::size_t unpaged_bytes = 0; // Read since entries were last paged out.
  const auto take = [&](std::string_view key, std::string_view record) {
    auto run = decode_entry_run(key, record);
    if (!run && run.error().code == errc::storage_format_newer) {
      newer = run.error();
      return false;
    }
    unpaged_bytes += record.size() + (run ? run->size() * sizeof(raw_entry) : 0);
    if (const auto first = parse_entry_key(key)) {
      runs_.push_back(*first);
      cut_off(to.log, *first);
      if (paging != nullptr && unpaged_bytes >= paging->log_tail_bytes / 2) {
        unpaged_bytes = 0;
        if (!page_out_log(to, *first, *paging))
          return false; // The log is corrupt, so the rest would only fill the memory.
      }
    }
    if (!run)
      to.log.push_back({{}, false});
    else
      for (auto& each : *run)
        if (each.index >= begin_)
          to.log.push_back({std::move(each), true});
    return true;
  };
  // The first one may be in the middle of its run.
  const log_index first{begin_.value
                        - std::min<std::uint64_t>(begin_.value, entries_per_record_max)};
  auto done = engine_->scan(entry_key(first), entry_keys_upper_bound, take);
  return done && newer.code != errc::none ? result<void>{newer} : done;
}

/// One whose bytes aren't those that were written is none. One that can't be read now may well be
/// whole: for want of files, say, or of a permission.
result<void> rocksdb_store::life::read_image(raw_disk_state& to, const paging_options* paging,
                                             shared_bytes& head) {
  const auto record = engine_->get(snapshot_key);
  if (!record)
    return record.error();
  if (!*record)
    return {};
  small_.snapshot = checksum_of(**record);
  auto named = verify_and_decode<snapshot_record>(snapshot_key, **record);
  if (!named)
    return named.error().code == errc::storage_format_newer ? result<void>{named.error()}
                                                            : result<void>{};
  image_end_ = named->last_included.index;
  image_file_ = named->file_number;
  image_bytes_ = named->bytes;
  files_made_ = named->file_number;
  const auto name = snapshot_file_name(named->file_number);
  // The bytes behind the image are those of an older image.
  const auto wanted = std::min<std::uint64_t>(
    named->bytes, paging != nullptr ? paging->snapshot_head_bytes : named->bytes);
  auto file = engine_->read_file(name, 0, wanted);
  if (!file)
    return file.error().code == errc::storage_corrupt ? result<void>{} : file.error();
  auto& bytes = *file;
  if (!bytes || bytes->size() < wanted
      || (wanted == named->bytes ? checksum_of(*bytes) != named->checksum
                                 : engine_->file_bytes(name) < named->bytes))
    return {};
  auto image = std::make_shared<raft::snapshot>();
  image->last = named->last_included;
  image->config = std::move(named->config);
  (paging != nullptr ? head : image->image) = shared_bytes{std::move(*bytes)};
  if (paging != nullptr)
    image->file = {named->file_number, named->bytes, named->checksum};
  to.snapshot = std::move(image);
  return {};
}

/// Images that nothing names: the spare one, and what a crash left behind.
result<void> rocksdb_store::life::look_for_files() {
  const auto names = engine_->list_files();
  if (!names)
    return names.error();
  for (const auto& name : *names) {
    const auto number = snapshot_file_number(name);
    if (!number || *number == image_file_)
      continue;
    files_made_ = std::max(files_made_, *number);
    dispose_of(*number);
  }
  return {};
}

} // namespace quorate::storage
