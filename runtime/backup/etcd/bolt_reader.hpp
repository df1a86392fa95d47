// Reads the buckets of a bbolt database, a page at a time. The bytes may be anything.
//
//   auto layout = bolt::reader::layout_of(source, bytes);
//   auto file = bolt::reader::open(source, *layout);
//   auto read = file->for_each("key", [](auto key, auto value) -> result<void> { … });
//
// Errors: `malformed`, with the page; the source's. Thread safety: none. Complexity: linear, as no
// page is read twice. Memory: one page with its overflow, and a bit for each.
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

/// Appends exactly so many bytes of the file, which has them.
using source = std::function<result<void>(std::uint64_t offset, std::size_t count,
                                          std::string& to)>;

/// The refusal of a database that is whole, but has other buckets than etcd makes.
error not_etcd_error();

class reader {
public:
  /// An error ends the reading.
  using visitor = std::function<result<void>(std::string_view key, std::string_view value)>;

  /// Reads the first two pages only.
  static result<layout> layout_of(const source& from, std::uint64_t file_bytes);
  /// Reads the names of the buckets. `as` is what `layout_of` has found.
  static result<reader> open(source from, const layout& file_layout);

  bool has(std::string_view bucket) const {
    return buckets_.count(bucket) != 0;
  }
  /// In ascending order of keys; once for each bucket. One that isn't there has no records.
  result<void> for_each(std::string_view bucket, const visitor& visit);

private:
  /// A tree that is being read.
  struct traversal {
    const visitor& visit;
    std::uint32_t flags = 0;              ///< That each of its records has.
    std::vector<page_id> pending_pages{}; ///< The next one last.
    std::string last_key{};
  };

  reader(source from, const layout& file_layout);

  result<void> read_tree(page_id root, traversal state);
  result<void> read_page(page_id id, std::string& out);
  result<void> visit_branch(page_id id, std::string_view page, traversal& state);
  static result<void> visit_leaf(page_id id, std::string_view page, traversal& state);
  /// False: there is no such page, or something else has it.
  bool claim(page_id id);

  source source_;
  layout layout_;
  std::vector<bool> claimed_;
  std::map<std::string, std::string, std::less<>> buckets_; ///< As the file has them.
};

} // namespace quorate::backup::bolt
