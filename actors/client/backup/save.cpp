// Downloads a replica's snapshot image into a backup file.
#include "quorate/backup.hpp"
#include "actors/client/backup/assembled_image.hpp"
#include "actors/client/backup/backup_file.hpp"
#include "actors/client/backup/etcd_snapshot.hpp"
#include "actors/client/backup/output_file.hpp"
#include "actors/client/replies.hpp"
#include "actors/durable/database.hpp"
#include "actors/process/facade.hpp"
#include "actors/process/seed.hpp"
#include "platform/task_pool.hpp"
#include "runtime/backup/file_format.hpp"
#include "runtime/backup/history_filter.hpp"
#include "runtime/base/backoff.hpp"
#include "runtime/base/text/utc.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <deque>
#include <future>
#include <optional>
#include <thread>
#include <utility>

namespace quorate::backup {

namespace {

/// Maximum number of outstanding requests for snapshot parts. Pipelining hides network latency.
constexpr std::size_t parts_in_flight_max = 4;
/// Backoff between polls while the replica prepares the snapshot image.
constexpr base::backoff image_poll_backoff{5, 250};
/// Maximum number of download attempts. An attempt can fail because the replica goes down or is
/// busy with another backup.
constexpr int download_attempts_max = 3;
/// How long to wait for the replica to acknowledge the release of its snapshot image.
constexpr std::chrono::seconds snapshot_release_timeout{1};
/// A download whose output accepts nothing for this long stops blocking other backups.
constexpr std::chrono::hours output_stall_timeout{1};

using clock = std::chrono::steady_clock;

/// Returns the deadline of the whole backup, or `max()` if there is no timeout.
clock::time_point deadline_of(const save_options& options) {
  return options.at_most.count() > 0 ? clock::now() + clamp_timeout(options.at_most)
                                     : clock::time_point::max();
}

error timeout_error(const save_options& options) {
  return make_error(errc::deadline_exceeded, "The backup didn't finish within its timeout of "
                                               + std::to_string(options.at_most.count()) + " ms.");
}

/// Downloads one replica's snapshot image in parts.
class snapshot_downloader {
public:
  snapshot_downloader(client from, const save_options& options, clock::time_point deadline)
    : client_(std::move(from)),
      options_(options),
      deadline_(deadline) {
    next_request_.id = kv::image_id{api::draw_seed() | 1};
    next_request_.node_address = options.node;
    next_request_.sends_keep_alives = true;
  }
  snapshot_downloader(const snapshot_downloader&) = delete;
  snapshot_downloader& operator=(const snapshot_downloader&) = delete;
  ~snapshot_downloader() {
    keep_alives_.stop();
    next_request_.offset = UINT64_MAX; // Tells the replica to release the image.
    const auto answer = request_part(next_request_);
    if (got_reply_) // Wait, because destroying the client would cancel the request.
      answer.wait_for(snapshot_release_timeout);
  }

  /// Waits until the snapshot image is ready, and returns its first part, which has the metadata.
  result<kv::image_part> first_part() {
    for (auto pause = image_poll_backoff.next_delay({});;
         pause = image_poll_backoff.next_delay(pause)) {
      auto first = await_part(request_part(next_request_));
      if (!first)
        return first;
      got_reply_ = true;
      next_request_.node_address = first->node_address;
      if (first->image_bytes == 0) {
        std::this_thread::sleep_for(pause);
        continue;
      }
      if (!first->metadata || first->content.empty() || first->content.size() > file_part_bytes_max)
        return unexpected_reply_error();
      snapshot_bytes_ = first->image_bytes;
      part_bytes_ = first->content.size();
      next_request_.offset = expected_offset_ = part_bytes_;
      last_progress_ = clock::now();
      schedule_keep_alive(
        {next_request_.id, next_request_.node_address, snapshot_bytes_ - 1, true});
      return first;
    }
  }

  /// Returns the first part again, after the last part. Doesn't request later parts yet, so that
  /// the replica verifies its file in order.
  result<kv::image_part> restart() {
    next_request_.offset = expected_offset_ = 0;
    request_next_part();
    return take_part();
  }

  /// Returns the next part. Empty content marks the end.
  result<kv::image_part> next_part() {
    while (parts_in_flight_.size() < parts_in_flight_max && next_request_.offset < snapshot_bytes_)
      request_next_part();
    return parts_in_flight_.empty() ? kv::image_part{} : take_part();
  }

  /// Returns whether a replica has replied.
  bool got_reply() const noexcept {
    return got_reply_;
  }

private:
  void request_next_part() {
    parts_in_flight_.push_back(request_part(next_request_));
    next_request_.offset += part_bytes_;
  }

  result<kv::image_part> take_part() {
    auto out = await_part(std::move(parts_in_flight_.front()));
    parts_in_flight_.pop_front();
    if (!out)
      return out;
    const auto size = std::min<std::uint64_t>(part_bytes_, snapshot_bytes_ - expected_offset_);
    if (out->content.size() != size || out->image_bytes != snapshot_bytes_)
      return unexpected_reply_error();
    expected_offset_ += size;
    last_progress_ = clock::now();
    return out;
  }

  result<kv::image_part> await_part(std::future<result<kv::image_part>> pending) const {
    if (deadline_ != clock::time_point::max()
        && pending.wait_until(deadline_) != std::future_status::ready)
      return timeout_error(options_);
    return pending.get();
  }

  /// A keep-alive requests the last byte, which replicas of all releases accept. It doesn't wait
  /// for the previous reply, which may be queued after large parts.
  void schedule_keep_alive(const kv::image_request& request) {
    keep_alives_.run_after(std::chrono::milliseconds{kv::image_keep_alive_ms}, [this, request] {
      if (clock::now() - last_progress_.load() < output_stall_timeout)
        request_part(request);
      schedule_keep_alive(request);
    });
  }

  std::future<result<kv::image_part>> request_part(const kv::image_request& request) {
    return api::call_async<kv::image_part>([&](const auto& done) {
      client::state::handle_of(client_).submit(
        kv::store_request{request}, [done](client_side::client_reply x) {
          done(api::extract_reply<kv::image_part>(std::move(x)));
        });
    });
  }

  client client_;
  const save_options& options_;
  const clock::time_point deadline_;
  kv::image_request next_request_;
  bool got_reply_ = false;
  std::deque<std::future<result<kv::image_part>>> parts_in_flight_;
  std::uint64_t snapshot_bytes_ = 0;
  std::uint64_t part_bytes_ = 0;
  std::uint64_t expected_offset_ = 0; ///< The offset of the part that comes next.
  std::atomic<clock::time_point> last_progress_{clock::time_point{}};
  platform::task_pool keep_alives_{"q.backup"};
};

std::uint64_t now_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
    std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

/// Returns whether a retry, possibly at another replica, could succeed.
bool is_transient(errc code) noexcept {
  return code == errc::deadline_exceeded || code == errc::unreachable || code == errc::no_leader;
}

/// Downloads the whole snapshot image and writes it in etcd's format. Finishes the download first,
/// so that the replica can serve another backup during the conversion.
result<contents> save_in_etcd_format(std::optional<snapshot_downloader>& from,
                                     result<kv::image_part> part, const sink& output,
                                     const save_options& options) {
  file_header header;
  header.is_etcd_snapshot = true;
  header.created_ms = now_ms();
  header.source_metadata = *part->metadata;
  assembled_image image{part->image_bytes};
  for (; part && !part->content.empty(); part = from->next_part())
    if (auto added = image.add(part->content); !added)
      return added.error();
  from.reset();
  const auto whole = part ? image.finish() : part.error();
  const auto bytes = whole ? write_etcd_snapshot(*whole, header, output, options) : whole.error();
  if (!bytes)
    return bytes.error();
  header.image_bytes = *bytes;
  if (!options.with_history) {
    header.source_metadata.first_readable_revision = header.source_metadata.store_revision;
    header.source_metadata.history_event_count = 0;
  }
  return describe_header(header);
}

/// Reads the image once, or twice if it has to be filtered.
result<contents> save_in_native_format(snapshot_downloader& from, result<kv::image_part> first,
                                       const sink& output, const save_options& options) {
  file_header header;
  header.created_ms = now_ms();
  header.image_bytes = first->image_bytes;
  header.source_metadata = *first->metadata;
  const auto all_bytes = header.image_bytes * (options.with_history ? 1 : 2);
  std::uint64_t done_bytes = 0;
  const auto read_image = [&](result<kv::image_part> part, const sink& visit) -> result<void> {
    for (; part && !part->content.empty(); part = from.next_part()) {
      if (auto taken = visit(part->content.view()); !taken)
        return taken;
      if (options.progress)
        options.progress(done_bytes += part->content.size(), all_bytes);
    }
    return part ? result<void>{} : part.error();
  };
  history_filter filter{header};
  if (!options.with_history) {
    const auto scanned = read_image(first, [&](std::string_view x) { return filter.scan(x); });
    const auto filtered = scanned ? filter.finish_scan() : scanned.error();
    if (!filtered)
      return filtered.error();
    header = *filtered;
    first = from.restart();
  }
  part_writer parts;
  const auto write = [&](std::string_view bytes) {
    result<void> done;
    for (std::size_t at = 0; done && at < bytes.size(); at += file_part_bytes_max)
      done = output(parts.encode_part(bytes.substr(at, file_part_bytes_max)));
    return done;
  };
  auto written = output(parts.encode_header(header));
  if (written)
    written = read_image(std::move(first), [&](std::string_view bytes) {
      return options.with_history ? write(bytes) : write(filter.rewrite(bytes));
    });
  if (written)
    written = output(parts.encode_end_marker());
  return written ? result<contents>{describe_header(header)} : written.error();
}

/// Makes one attempt to download and write a backup. Sets `got_reply` if a replica replied, in
/// which case a retry may help.
result<contents> attempt_save(const client& from, const sink& output, const save_options& options,
                              clock::time_point deadline, bool& got_reply) {
  std::optional<snapshot_downloader> image{std::in_place, from, options, deadline};
  auto part = image->first_part();
  got_reply = image->got_reply();
  if (!part)
    return part.error();
  if (options.format == file_format::etcd)
    return save_in_etcd_format(image, std::move(part), output, options);
  return save_in_native_format(*image, std::move(part), output, options);
}

result<contents> read_backup_summary(const std::string& file, bool head_only) {
  if (!is_etcd_snapshot(file)) {
    const auto found = read_backup(file, {}, head_only);
    return found ? result<contents>{describe_header(*found)} : found.error();
  }
  restore_options options;
  options.nothing_followed = true; // Also count the history that a restore could import.
  options.without_checksum = head_only;
  const auto found = read_etcd_snapshot(file, options);
  return found ? result<contents>{describe_header(found->header)} : found.error();
}

/// The window starts with the latest pruning, which may have followed the backup's moment.
void warn_about_databases(const client& from, const save_options& options,
                          std::uint64_t started_ms) {
  const auto sets = options.warning ? api::list_attached_sets(from) : error{errc::key_absent};
  if (!sets)
    return;
  const auto time_of = [](std::uint64_t ms) {
    return base::format_utc(static_cast<std::int64_t>(ms / 1'000));
  };
  for (const auto& [set, pruned_ms] : *sets)
    options.warning(
      "The backup needs the database of the set '" + set + "' as it was "
      + (!pruned_ms ? "after this backup"
         : *pruned_ms + 1'000 <= started_ms
           ? "at any time from " + time_of(*pruned_ms + 999) + " to " + time_of(started_ms)
           : "just before this backup")
      + " (docs/postgres.md).");
}

} // namespace

result<contents> save(const client& from, const sink& to, const save_options& options) {
  if (auto may = api::check_may_block(); !may)
    return may.error();
  const auto started_ms = now_ms();
  bool got_reply = false;
  auto done = attempt_save(from, to, options, deadline_of(options), got_reply);
  if (done)
    warn_about_databases(from, options, started_ms);
  return done;
}

result<contents> save(const client& from, const std::string& file, const save_options& options) {
  if (auto may = api::check_may_block(); !may)
    return may.error();
  const auto deadline = deadline_of(options);
  const auto started_ms = now_ms();
  for (int tries = 1;; ++tries) {
    output_file output{file};
    bool got_reply = false;
    auto done = attempt_save(
      from, [&output](std::string_view bytes) { return output.write(bytes); }, options, deadline,
      got_reply);
    if (!done) {
      const bool again = tries < download_attempts_max && got_reply && output.can_discard_output()
                         && is_transient(done.error().code) && clock::now() < deadline;
      if (again)
        continue;
      return done;
    }
    if (auto kept = output.finish([&] { return check_replaceable(file, *done); }); !kept) {
      // A concurrent backup that started later has finished first.
      const auto newer = find_newer_backup(file, *done);
      return newer && newer->made_ms >= started_ms ? result<contents>{*newer} : kept.error();
    }
    if (!output.durability_warning().empty() && options.warning)
      options.warning(output.durability_warning());
    warn_about_databases(from, options, started_ms);
    return done;
  }
}

result<contents> describe(const std::string& file) {
  return read_backup_summary(file, true);
}

result<contents> verify(const std::string& file) {
  return read_backup_summary(file, false);
}

} // namespace quorate::backup
