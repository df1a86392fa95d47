// In-memory etcd databases for tests and the fuzzer.
#pragma once

#include "runtime/backup/etcd/bolt_reader.hpp"
#include "runtime/backup/etcd/bolt_writer.hpp"
#include "runtime/backup/etcd/snapshot_export.hpp"
#include "runtime/backup/etcd/snapshot_import.hpp"
#include "runtime/base/check.hpp"

#include <cstddef>
#include <map>
#include <string>
#include <string_view>

namespace quorate::backup {

/// Maps bucket name to key to value.
using bolt_contents = std::map<std::string, std::map<std::string, std::string>>;

inline std::string encode_bolt_file(const bolt::bucket_generators& all, std::size_t page_bytes) {
  std::string out;
  const auto written = bolt::write(all, bolt::compute_layout(all, page_bytes), [&out](auto bytes) {
    out += bytes;
    return result<void>{};
  });
  QUORATE_CHECK(written);
  return out;
}

inline std::string encode_bolt_file(const bolt_contents& from, std::size_t page_bytes = 4'096) {
  bolt::bucket_generators contents;
  for (const auto& bucket : from)
    contents[bucket.first] = [&bucket](const bolt::record_sink& put) {
      for (const auto& [key, value] : bucket.second)
        put(key, value);
    };
  return encode_bolt_file(contents, page_bytes);
}

inline std::string export_to_etcd(const machine::machine& from, std::size_t page_bytes = 4'096) {
  const auto image = from.encode_snapshot();
  const auto outline = machine::view_snapshot(image);
  QUORATE_CHECK(outline, "error", to_string(outline.error()));
  return encode_bolt_file(etcd::buckets_of(*outline, log_index{9}, 0), page_bytes);
}

/// Opens a bbolt reader on the bytes of `file`, which must outlive the reader.
inline result<bolt::reader> open_bolt_reader(std::string_view file) {
  const bolt::byte_source from = [file](std::uint64_t offset, std::size_t count, std::string& to) {
    QUORATE_CHECK(offset <= file.size() && count <= file.size() - offset, "offset", offset);
    to += file.substr(offset, count);
    return result<void>{};
  };
  const auto layout = bolt::reader::layout_of(from, file.size());
  return layout ? bolt::reader::open(from, *layout) : layout.error();
}

inline result<etcd::import_result> import_etcd_file(std::string_view file,
                                                    const etcd::import_options& options = {0,
                                                                                           true}) {
  auto from = open_bolt_reader(file);
  return from ? etcd::import_snapshot(*from, options) : from.error();
}

} // namespace quorate::backup
