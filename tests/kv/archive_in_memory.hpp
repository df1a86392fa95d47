// An in-memory archive disk that tests can inspect and corrupt.
#pragma once

#include "runtime/storage/archive_disk.hpp"

#include <cstdint>
#include <map>
#include <tuple>

namespace quorate::kv {

class archive_in_memory final : public storage::archive_disk {
public:
  struct chunk_file {
    chunk_descriptor descriptor;
    shared_bytes content;
  };
  using chunk_file_key = std::tuple<history_position, history_position, std::uint64_t,
                                    std::uint64_t>;

  archive_contents list() override {
    archive_contents out{{}, quota_bytes};
    for (const auto& [file_key, each] : files)
      out.chunks.push_back({each.descriptor, each.content.size()});
    return out;
  }
  void write(const chunk_descriptor& name, const shared_bytes& content) override {
    files[key_of(name)] = {name, content};
    ++write_count;
  }
  shared_bytes read(const chunk_descriptor& name) override {
    const auto found = files.find(key_of(name));
    return found != files.end() ? found->second.content : shared_bytes{};
  }
  void drop(const chunk_descriptor& name) override {
    files.erase(key_of(name));
  }

  std::uint64_t total_file_bytes() const {
    std::uint64_t out = 0;
    for (const auto& [file_key, each] : files)
      out += each.content.size();
    return out;
  }

  std::uint64_t quota_bytes = std::uint64_t{1} << 30;
  std::map<chunk_file_key, chunk_file> files;
  std::uint64_t write_count = 0;

private:
  static chunk_file_key key_of(const chunk_descriptor& x) {
    return {x.from, x.to, x.log_time_ms, x.cluster.low};
  }
};

} // namespace quorate::kv
