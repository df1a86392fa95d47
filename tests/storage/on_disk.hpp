// A node's directory on disk, and what may happen to its files between two lives.
#pragma once

#include "quorate/testing/storage_conformance.hpp"
#include "platform/rocksdb/store.hpp"
#include "tests/storage/temporary_directory.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <cstdint>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>
#include <utility>
#include <vector>

namespace quorate::storage {

inline rocksdb_store::options in(const std::string& directory) {
  rocksdb_store::options out;
  out.engine.directory = directory;
  out.engine.buffer_bytes = std::size_t{64} << 10; // Tables and compactions in small tests, too.
  return out;
}

inline std::string bytes_of(const std::string& file) {
  std::ifstream from{file, std::ios::binary};
  return {std::istreambuf_iterator<char>{from}, {}};
}

inline void overwrite(const std::string& file, const std::string& content) {
  std::ofstream{file, std::ios::binary} << content;
}

class on_disk : public testing::Test {
public:
  static constexpr auto name = "n1";

  void open() {
    auto loaded = store.load();
    ASSERT_TRUE(loaded) << to_string(loaded.error());
    found = *loaded;
  }
  void write(write_batch what) {
    auto written = store.write(std::move(what));
    ASSERT_TRUE(written);
  }
  void sync() {
    auto synced = store.sync();
    ASSERT_TRUE(synced) << to_string(synced.error());
  }
  /// Some entries, each in a sync of its own, and the end of the life.
  void write_log(std::uint64_t count) {
    open();
    write(batch(1).identity("n", 1).state(1));
    sync();
    for (std::uint64_t i = 1; i <= count; ++i) {
      write(batch(i + 1).entry(entry_at(i, 1, "payload of " + std::to_string(i))));
      sync();
    }
    store.abandon();
  }
  errc load_error() {
    auto loaded = store.load();
    return loaded ? errc::none : loaded.error().code;
  }
  std::string path(const std::string& file) const {
    return directory + '/' + file;
  }
  /// Those of a kind, ascending.
  std::vector<std::string> files(const std::string& within, const std::string& ending) const {
    std::vector<std::string> out;
    for (const auto& x : std::filesystem::directory_iterator{path(within)})
      if (x.path().extension() == ending)
        out.push_back(x.path().string());
    std::sort(out.begin(), out.end());
    return out;
  }
  /// The engine's own log, where the entry stands.
  std::string wal_with(const std::string& text) const {
    for (const auto& file : files("table", ".log"))
      if (bytes_of(file).find(text) != std::string::npos)
        return file;
    ADD_FAILURE() << "no log has " << text;
    return {};
  }

  temporary_directory where;
  std::string directory = where / name;
  rocksdb_store store{in(directory)};
  recovered found;
};

} // namespace quorate::storage
