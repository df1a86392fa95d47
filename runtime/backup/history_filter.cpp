#include "runtime/backup/history_filter.hpp"

#include "runtime/base/encoder.hpp"
#include "runtime/kv/image_format.hpp"
#include "runtime/kv/sessions.hpp"
#include "runtime/machine/machine.hpp"

#include <algorithm>
#include <optional>

namespace quorate::backup {

namespace {

constexpr auto end_of_records = static_cast<std::uint8_t>(kv::image_format::record_tag::end);

} // namespace

/// Like the other readers, changes nothing unless its input is complete.
void history_filter::read_head(base::decoder& in) {
  std::uint16_t snapshot_format = 0;
  std::uint64_t log_time_ms = 0;
  std::uint16_t store_format = 0;
  if (!in.value(snapshot_format) || !in.value(log_time_ms) || !in.value(store_format))
    return;
  const bool has_archive = store_format == kv::image_format::with_archive;
  if (!has_archive && store_format != kv::image_format::with_history) {
    in.fail("a store of the format " + std::to_string(store_format));
    return;
  }
  revision current;
  revision bound; // Of the history in memory, and on disk.
  std::optional<std::uint64_t> history_limit;
  std::uint64_t lease_count = 0;
  if (!in.value(current) || !in.value(bound) || !in.value(bound) || !in.value(history_limit)
      || (has_archive && (!in.value(bound) || !in.value(bound))) || !in.value(lease_count))
    return;
  base::encoder out{head_};
  out.value(snapshot_format);
  out.value(log_time_ms);
  out.value(kv::image_format::with_history);
  out.value(current);
  out.value(current);                     // The oldest readable revision.
  out.value(revision{current.value + 1}); // The oldest event.
  out.value(history_limit);
  out.value(lease_count);
  remaining_leases_ = lease_count;
  section_ = section::leases;
}

void history_filter::read_lease(base::decoder& in) {
  if (remaining_leases_ == 0) {
    section_ = section::keys;
    return;
  }
  lease_id id;
  std::uint64_t ttl_ms = 0;
  if (!in.value(id) || !in.value(ttl_ms))
    return;
  base::encoder out{head_};
  out.value(id);
  out.value(ttl_ms);
  --remaining_leases_;
}

/// Reads a key or an event.
void history_filter::read_record(base::decoder& in) {
  const bool is_key = section_ == section::keys;
  std::uint8_t tag = 0;
  if (!in.value(tag))
    return;
  if (tag == end_of_records) {
    section_ = is_key ? section::events : section::tail;
    return;
  }
  std::string_view key;
  std::string_view value;
  revision event_revision;
  kv::key_version content;
  if (!in.read_string_view(key) || (!is_key && !in.value(event_revision))
      || !in.value(content.mod_revision) || !content)
    return;
  if (!in.read_string_view(value) || !in.value(content.create_revision)
      || !in.value(content.version) || !in.value(content.lease) || !is_key)
    return;
  content.value = kv::stored_value::copy_of(value);
  keys_.add(key, content);
}

result<void> history_filter::scan(std::string_view bytes) {
  buffer_ += bytes;
  base::decoder in{std::string_view{buffer_}, scanned_bytes_};
  const auto buffer_end = scanned_bytes_ + buffer_.size();
  while (section_ != section::tail) {
    if (section_ == section::head)
      read_head(in);
    else if (section_ == section::leases)
      read_lease(in);
    else
      read_record(in);
    if (in.is_truncated())
      break;
    if (in.failed())
      return in.finish();
    scanned_bytes_ = buffer_end - in.bytes_left();
    if (section_ == section::leases)
      keys_begin_ = scanned_bytes_;
    if (section_ == section::keys)
      keys_end_ = scanned_bytes_;
  }
  buffer_.erase(0, buffer_.size() - (buffer_end - scanned_bytes_));
  return {};
}

result<file_header> history_filter::finish_scan() {
  if (section_ != section::tail)
    return make_error(errc::malformed, "The snapshot ends within its store.");
  base::decoder in{std::string_view{buffer_}, scanned_bytes_};
  if (kv::sessions discarded; !in.value(discarded))
    return in.finish().error();
  base::encoder out{tail_};
  out.value(end_of_records); // Of the keys.
  out.value(end_of_records); // Of the events.
  out.value(kv::sessions{});
  out.append_encoded(std::string_view{buffer_}.substr(buffer_.size() - in.bytes_left()));
  const auto without_keys = machine::machine::load(
    head_ + tail_, {source_.source_metadata.applied_index, term{1}});
  if (!without_keys)
    return without_keys.error();
  auto header = source_;
  header.image_bytes = head_.size() + (keys_end_ - keys_begin_) + tail_.size();
  auto& metadata = header.source_metadata;
  metadata.state_hash = without_keys->state_hash_with(keys_);
  metadata.first_readable_revision = metadata.store_revision;
  metadata.history_event_count = 0;
  return header;
}

std::string history_filter::rewrite(std::string_view bytes) {
  const auto begin = rewritten_bytes_;
  rewritten_bytes_ += bytes.size();
  auto out = std::exchange(head_, {});
  const auto from = std::clamp(keys_begin_, begin, rewritten_bytes_);
  const auto to = std::clamp(keys_end_, begin, rewritten_bytes_);
  out += bytes.substr(from - begin, to - from);
  if (rewritten_bytes_ == source_.image_bytes)
    out += std::exchange(tail_, {});
  return out;
}

} // namespace quorate::backup
