// One life of a node on its disk: what was accepted, what of it is durable, and what is put off.
#pragma once

#include "quorate/storage_rules.hpp"
#include "platform/rocksdb/durable_mark.hpp"
#include "platform/rocksdb/engine.hpp"
#include "platform/rocksdb/store.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/storage/disk_space_gauge.hpp"
#include "runtime/storage/records.hpp"
#include "runtime/storage/recovery.hpp"

#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string_view>
#include <vector>

namespace quorate::storage {

/// Thread safety: none. The methods are those of the store.
class rocksdb_store::life {
public:
  life(std::unique_ptr<rocksdb_engine> on, const options& how);

  /// Reads everything into memory if `paging` is null.
  result<recovered> load(const paging_options* paging, paged_contents& omitted);
  io_result execute(const io_request& request);
  result<void> write(const write_batch& batch);
  result<write_sequence> sync();
  result<bool> work();
  std::optional<disk_room> room();
  error waits_for() const;
  result<void> close();

private:
  using snapshot_ptr = std::shared_ptr<const raft::snapshot>;

  /// An image of the node's own that is being written.
  struct image_under_way {
    snapshot_ptr what;
    std::uint64_t file = 0; ///< None before the first piece.
    std::size_t written = 0;
    std::uint64_t reused = 0; ///< Bytes that its file has from before.
    base::stream_hasher sum;  ///< Of what is written.
  };

  /// A snapshot file that the node is streaming.
  struct streamed_file {
    std::uint64_t number = 0;
    std::uint64_t expected_bytes = 0;
    std::uint64_t reused_bytes = 0;
    std::uint64_t written_bytes = 0;
    std::uint64_t synced_bytes = 0;
  };

  // -- the node's requests (paged_io.cpp)
  result<void> execute(const append_piece& piece, io_result& out);
  result<void> execute(const read_piece& piece, io_result& out) const;
  result<void> execute(const read_entries& page, io_result& out) const;
  result<void> execute(const release_file& released, io_result& out);
  result<void> begin_streamed_file(const append_piece& first);
  result<void> append_to_streamed_file(const append_piece& piece);
  void abandon_streamed_file();

  // -- reading (recovery.cpp)
  result<raw_disk_state> read(const paging_options* paging, paged_contents& omitted);
  result<void> read_marker(raw_disk_state& to);
  result<void> read_log(raw_disk_state& to, const paging_options* paging);
  result<void> read_image(raw_disk_state& to, const paging_options* paging, shared_bytes& head);
  result<void> read_last_write(raw_disk_state& to);
  result<void> look_for_files();

  // -- writing
  template <class T>
  void put(std::string_view key, std::uint64_t& small, const T& content);
  void gather(const write_batch& batch);
  void erase_entries(log_index from);
  void gather_image(const write_batch& batch);
  void gather_compaction();
  void name_image(const raft::snapshot& x, const raft::snapshot_file& file);
  void forget_image();
  result<std::uint64_t> make_file(std::uint64_t number, std::uint64_t wanted_bytes);
  bool is_spare_oversized(std::uint64_t wanted_bytes) const;
  void drop_spare();
  bool has_room_for_image() const;
  bool has_room_for_own_file(std::uint64_t missing_bytes) const;
  void reclaim_space_if_scarce();
  void dispose_of(std::uint64_t file);
  void keep_spare(std::uint64_t file);
  result<void> write_received();
  result<bool> write_piece();
  void begin_anew(image_under_way& x);
  bool lacks_room_for_received() const;
  result<bool> go_on();
  result<void> expect_all_acknowledged() const;
  result<void> flush();
  result<void> write_all();
  result<void> put_off(const error& why);
  error fail(const error& why);

  std::unique_ptr<rocksdb_engine> engine_;
  std::size_t image_piece_bytes_;
  std::optional<durable_mark> mark_;
  disk_space_gauge room_;
  error failure_; ///< Final.
  error lack_;    ///< Of room or files, for what is gathered. None: there is enough.

  write_rules rules_; ///< After all that was accepted: what no correct node writes, is found.
  write_sequence accepted_{};
  write_sequence durable_{};
  std::uint64_t writes_ = 0;           ///< Through all lives.
  std::optional<write_mark> unmarked_; ///< Durable, and the mark doesn't say so yet.
  metadata_checksums small_;           ///< As they are once all that is gathered is written.

  // As it will be on disk once all that is gathered is written:
  log_index begin_{1};           ///< The first entry that isn't compacted.
  std::deque<log_index> runs_;   ///< Where each run of entries begins.
  log_index image_end_{};        ///< Of the newest snapshot.
  std::uint64_t image_file_ = 0; ///< Its number.
  std::uint64_t image_bytes_ = 0;

  snapshot_ptr received_;           ///< It is written before what is gathered, which names it,
  std::uint64_t received_file_ = 0; ///< with this number.
  std::optional<image_under_way> taking_;
  snapshot_ptr next_;      ///< A newer one, taken meanwhile.
  log_index compact_to_{}; ///< As far as a snapshot on disk allows.
  /// Erased entries may still take disk space, also those of an earlier process.
  bool may_have_erased_entries_ = true;

  std::optional<streamed_file> streamed_;
  std::uint64_t refused_file_bytes_ = 0; ///< The size of the last streamed file, if it didn't fit.
  std::set<std::uint64_t> held_files_;   ///< Finished files that the node hasn't released.

  std::uint64_t files_made_ = 0;           ///< The highest number of an image's file.
  std::vector<std::uint64_t> stale_files_; ///< Named by nothing once what is gathered is durable.
  /// A file that nothing names, for the next image. To write over it costs no space and no
  /// bookkeeping of the file system; to remove a large one can hold up its syncs for tens of
  /// milliseconds (docs/internals/adr/0013).
  std::uint64_t spare_file_ = 0;
  std::uint64_t spare_bytes_ = 0;
};

} // namespace quorate::storage
