// Stores archived key history on a node's disk, one file per chunk
// (docs/internals/storage_format.md).
#pragma once

#include "runtime/storage/archive_disk.hpp"

#include <string>

namespace quorate::api {

class archive_files final : public storage::archive_disk {
public:
  /// `directory` is the node's data directory. Nothing is created before the first chunk is
  /// written.
  explicit archive_files(std::string directory);

  kv::archive_contents list() override;
  void write(const kv::chunk_descriptor& name, const shared_bytes& content) override;
  shared_bytes read(const kv::chunk_descriptor& name) override;
  void drop(const kv::chunk_descriptor& name) override;

private:
  std::string path_of(const kv::chunk_descriptor& name) const;

  std::string data_directory_;
  std::string history_directory_;
};

} // namespace quorate::api
