// Emulates a paged disk on top of a `store` that holds whole snapshots, so that both simulators
// run the file operations of a real node. Aborts if the node violates the contract of `paged_disk`.
#pragma once

#include "quorate/storage.hpp"
#include "quorate/storage_image.hpp"
#include "messages/paged_disk.hpp"

#include <cstdint>
#include <map>
#include <string>

namespace quorate::storage {

/// A fault that affects one request.
enum class io_fault : std::uint8_t {
  none,
  transient,  ///< A write finds the disk full, and a read finds no file descriptor.
  short_read, ///< A file seems truncated, and a page of the log has only one entry.
  damage,     ///< A file has a wrong byte, and a page of the log is unreadable.
};

/// Maps 0 to `none`, and any other number to one of the faults.
constexpr io_fault io_fault_of(std::uint64_t drawn) noexcept {
  constexpr auto kinds = static_cast<std::uint64_t>(io_fault::damage);
  return static_cast<io_fault>(drawn == 0 ? 0 : 1 + drawn % kinds);
}

/// Thread safety: not thread-safe.
class emulated_files {
public:
  /// Starts an incarnation, without the files of the previous one. Converts the result of
  /// `store::load` to that of `paged_disk::load_paged`.
  recovered open(recovered whole, const paging_options& paging, paged_contents& omitted);

  /// Call it for each batch before the `store` gets that batch. Replaces a file by its content.
  void resolve(write_batch& batch);

  /// A fault that would halt the node is replaced by a transient one.
  io_result execute(const io_request& request, io_fault fault = io_fault::none);

  std::size_t file_count() const noexcept {
    return finished_files_.size() + (unfinished_number_ != 0 ? 1 : 0);
  }

private:
  error execute(const append_piece& piece, io_fault fault, io_result& out);
  error execute(const read_piece& piece, io_fault fault, io_result& out) const;
  error execute(const read_entries& page, io_fault fault, io_result& out) const;
  error execute(const release_file& released, io_fault fault, io_result& out);

  image accepted_; ///< The state after all accepted batches.
  std::map<std::uint64_t, shared_bytes> finished_files_;
  std::uint64_t last_file_number_ = 0;
  std::uint64_t unfinished_number_ = 0; ///< Zero if no file is being written.
  std::string unfinished_content_;
};

} // namespace quorate::storage
