// Reads the buckets of an untrusted bbolt database, one page at a time.
//
//   auto layout = bolt::reader::layout_of(source, bytes);
//   auto file = bolt::reader::open(source, *layout);
//   auto read = file->for_each("key", [](auto key, auto value) -> result<void> { … });
//
// Errors: `malformed`, with the page id; errors of the source. Thread safety: not thread-safe.
// Complexity: linear, as no page is read twice. Memory: one page with its overflow, and one bit per
// page.
#pragma once

#include "quorate/result.hpp"
#include "runtime/backup/etcd/bolt_format.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::backup::bolt {

/// Reads exactly `count` bytes at `offset` of the file, and appends them to `to`. The caller
/// guarantees that the range lies within the file.
using byte_source = std::function<result<void>(std::uint64_t offset, std::size_t count,
                                               std::string& to)>;

/// Returns the error for an intact database whose buckets aren't etcd's.
error not_etcd_error();

class reader {
public:
  /// A callback for each record of a bucket. Returning an error stops the iteration.
  using visitor = std::function<result<void>(std::string_view key, std::string_view value)>;

  /// Returns the file's layout, reading only the two meta pages.
  static result<layout> layout_of(const byte_source& from, std::uint64_t file_bytes);
  /// Opens the database and reads its bucket names. `file_layout` must come from `layout_of`.
  static result<reader> open(byte_source from, const layout& file_layout);

  bool has_bucket(std::string_view bucket) const {
    return buckets_.count(bucket) != 0;
  }
  /// Visits the records in key order. Call at most once per bucket. A missing bucket counts as
  /// empty.
  result<void> for_each(std::string_view bucket, const visitor& visit);

private:
  /// The state of a depth-first tree traversal.
  struct traversal {
    const visitor& visit;
    std::uint32_t required_flags = 0;     ///< Every record must have these flags.
    std::vector<page_id> pending_pages{}; ///< Stack of pages to visit.
    std::string last_key{};
  };

  reader(byte_source from, const layout& file_layout);

  result<void> read_tree(page_id root, traversal state);
  result<void> read_page(page_id id, std::string& out);
  result<void> visit_branch(page_id id, std::string_view page, traversal& state);
  static result<void> visit_leaf(page_id id, std::string_view page, traversal& state);
  /// Marks a page as referenced. Returns false if the page is out of range or was already
  /// referenced.
  bool mark_page_referenced(page_id id);

  byte_source source_;
  layout layout_;
  std::vector<bool> referenced_pages_;
  /// Maps each bucket's name to its undecoded value.
  std::map<std::string, std::string, std::less<>> buckets_;
};

} // namespace quorate::backup::bolt
