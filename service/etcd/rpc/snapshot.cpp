// Maintenance.Snapshot: streams the store as a database file that etcd can restore.
#include "service/etcd/rpc/response_queue.hpp"
#include "service/etcd/rpc/state.hpp"

#include <quorate/backup.hpp>

#include <atomic>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <cstdint>
#include <mutex>
#include <utility>

namespace quorate::etcd {

namespace {

/// Maximum snapshot bytes per response; well below the 4 MiB above which clients reject a message.
constexpr std::size_t blob_bytes_max = std::size_t{256} << 10;
constexpr std::size_t buffered_bytes_max = 4 * blob_bytes_max;
/// The transfer is aborted if the client reads nothing for this long, because a stalled client pins
/// a snapshot in memory and blocks the next snapshot request.
constexpr std::chrono::seconds stalled_client_timeout{60};

class snapshot_rpc final : public snapshot_stream,
                           public closable_stream,
                           public std::enable_shared_from_this<snapshot_rpc> {
public:
  snapshot_rpc(std::shared_ptr<rpc_context> context, client store, ready_callback on_ready)
    : context_(std::move(context)),
      store_(std::move(store)),
      responses_(std::move(on_ready)) {
    // nop
  }

  void on_request(const pb::SnapshotRequest&) override {
    if (!started_.exchange(true))
      context_->snapshot_thread.run([self = shared_from_this()] { self->save(); });
  }

  void on_half_close() override {
    on_request({});
  }

  std::optional<pb::SnapshotResponse> take() override {
    auto out = responses_.take();
    const std::lock_guard guard{mutex_};
    buffer_space_changed_.notify_one();
    return out;
  }

  std::optional<outcome> final_outcome() const override {
    return responses_.final_outcome();
  }

  void on_disconnect() override {
    responses_.close();
    abort_transfer();
  }

  void close(const outcome& reason) override {
    responses_.finish(reason);
    abort_transfer();
    responses_.notify_sender();
  }

private:
  void abort_transfer() {
    const std::lock_guard guard{mutex_};
    aborted_ = true;
    buffer_space_changed_.notify_one();
  }

  /// Blocks until the response queue has space. Returns false on timeout or cancellation.
  bool wait_for_buffer_space() {
    std::unique_lock lock{mutex_};
    const auto may_continue = [this] {
      return aborted_ || responses_.queued_bytes() < buffered_bytes_max;
    };
    return buffer_space_changed_.wait_for(lock, stalled_client_timeout, may_continue) && !aborted_;
  }

  void save() {
    if (!wait_for_buffer_space())
      return;
    backup::save_options options;
    options.format = backup::file_format::etcd;
    options.progress = [this](std::uint64_t done, std::uint64_t all) {
      remaining_bytes_ = all - done;
    };
    const auto saved = backup::save(
      store_, [this](std::string_view bytes) { return send(bytes); }, options);
    close(saved ? outcome{} : outcome_of(saved.error()));
  }

  result<void> send(std::string_view bytes) {
    while (!bytes.empty()) {
      if (!wait_for_buffer_space())
        return make_error(errc::deadline_exceeded, "The client stopped reading the snapshot.");
      const auto blob = bytes.substr(0, blob_bytes_max);
      bytes.remove_prefix(blob.size());
      pb::SnapshotResponse next;
      next.set_blob(blob.data(), blob.size());
      next.set_remaining_bytes(remaining_bytes_ -= blob.size());
      responses_.add(std::move(next), blob.size());
      responses_.notify_sender();
    }
    return {};
  }

  const std::shared_ptr<rpc_context> context_;
  const client store_;
  response_queue<pb::SnapshotResponse> responses_;
  std::atomic<bool> started_{false};
  /// Bytes that are still to be sent. Only used by the snapshot thread.
  std::uint64_t remaining_bytes_ = 0;
  std::mutex mutex_; ///< Guards the members below.
  std::condition_variable buffer_space_changed_;
  bool aborted_ = false;
};

} // namespace

std::shared_ptr<snapshot_stream> rpc_service::snapshot(ready_callback on_ready, bool needs_leader) {
  auto out = std::make_shared<snapshot_rpc>(state_->context, requester_client(),
                                            std::move(on_ready));
  state_->context->add_stream(out, needs_leader);
  return out;
}

} // namespace quorate::etcd
