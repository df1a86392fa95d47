#include "runtime/backup/etcd/bolt_reader.hpp"

#include <optional>
#include <utility>

namespace quorate::backup::bolt {

namespace {

constexpr std::size_t meta_page_bytes = page_header_bytes + meta_page_body_bytes
                                        + sizeof(std::uint64_t);
/// bbolt uses the OS page size, which is 4 to 64 KiB in practice.
constexpr std::size_t page_bytes_max = std::size_t{1} << 20;
/// Maximum size of a tree node: a page plus its overflow pages. A real node holds a few values of
/// up to 2 MiB each.
constexpr std::uint64_t tree_node_bytes_max = std::uint64_t{256} << 20;

error damaged_page_error(page_id id, const char* problem) {
  return make_error(errc::malformed,
                    "Page " + std::to_string(id) + " is damaged: " + problem + '.');
}

error truncated_error(std::uint64_t has, std::uint64_t needs) {
  return make_error(errc::malformed, "The file is truncated: it has " + std::to_string(has) + " of "
                                       + std::to_string(needs) + " bytes.");
}

struct meta_page {
  layout file_layout;
  std::uint64_t transaction_id = 0;
};

/// Returns nullopt if the magic number or checksum is wrong.
std::optional<meta_page> read_meta(std::string_view page) {
  const auto meta = page.substr(page_header_bytes);
  if (!has_bolt_magic(page)
      || read_little_endian<std::uint64_t>(meta, meta_page_body_bytes)
           != checksum_of(meta.substr(0, meta_page_body_bytes)))
    return std::nullopt;
  return meta_page{{read_little_endian<std::uint32_t>(meta, 8),
                    read_little_endian<page_id>(meta, 16),
                    read_little_endian<std::uint64_t>(meta, 40)},
                   read_little_endian<std::uint64_t>(meta, 48)};
}

page_kind kind_of_page(std::string_view page) {
  return read_little_endian<page_kind>(page, sizeof(page_id));
}

/// Returns nullopt if the elements don't fit into the page.
std::optional<std::size_t> count_elements(std::string_view page) {
  const std::size_t count = read_little_endian<std::uint16_t>(page, 10);
  return page_header_bytes + count * page_element_bytes <= page.size() ? std::optional{count}
                                                                       : std::nullopt;
}

} // namespace

error not_etcd_error() {
  return make_error(errc::malformed, "The file is a bbolt database, but not etcd's.");
}

// -- layout and buckets ---------------------------------------------------------------------------

/// Reads the layout from the newer of the two meta pages. Ignores the second meta page if it is
/// invalid, which can happen if etcd crashed while writing it.
result<layout> reader::layout_of(const byte_source& from, std::uint64_t file_bytes) {
  std::string pages;
  if (file_bytes < meta_page_bytes)
    return truncated_error(file_bytes, meta_page_bytes);
  if (auto read = from(0, meta_page_bytes, pages); !read)
    return read.error();
  auto meta = read_meta(pages);
  if (!meta || meta->file_layout.page_bytes < meta_page_bytes
      || meta->file_layout.page_bytes > page_bytes_max)
    return damaged_page_error(0, "it isn't the head of a database");
  if (const auto file_version = read_little_endian<std::uint32_t>(pages, page_header_bytes + 4);
      file_version != version)
    return make_error(errc::storage_format_newer, "The file is a bbolt database of version "
                                                    + std::to_string(file_version)
                                                    + ", and this build reads version 2.");
  const auto page_bytes = meta->file_layout.page_bytes;
  if (file_bytes >= 2 * page_bytes) {
    if (auto read = from(page_bytes, meta_page_bytes, pages); !read)
      return read.error();
    const auto second = read_meta(std::string_view{pages}.substr(meta_page_bytes));
    if (second && second->transaction_id > meta->transaction_id
        && second->file_layout.page_bytes == page_bytes)
      meta = second;
  }
  if (meta->file_layout.page_count > file_bytes / page_bytes)
    return truncated_error(file_bytes, meta->file_layout.file_bytes());
  return meta->file_layout;
}

reader::reader(byte_source from, const layout& file_layout)
  : source_(std::move(from)),
    layout_(file_layout),
    referenced_pages_(file_layout.page_count) {
  // nop
}

result<reader> reader::open(byte_source from, const layout& file_layout) {
  constexpr std::size_t buckets_max = 100; // etcd has ten.
  reader out{std::move(from), file_layout};
  const visitor add_bucket = [&out](std::string_view name,
                                    std::string_view bucket) -> result<void> {
    const bool is_valid = bucket.size() >= bucket_header_bytes
                          && name.size() <= out.layout_.page_bytes
                          && bucket.size() <= out.layout_.page_bytes;
    if (!is_valid || out.buckets_.size() == buckets_max)
      return not_etcd_error();
    out.buckets_.emplace(name, bucket);
    return {};
  };
  if (auto read = out.read_tree(file_layout.root, {add_bucket, bucket_flag}); !read)
    return read.error();
  return out;
}

result<void> reader::for_each(std::string_view bucket, const visitor& visit) {
  const auto found = buckets_.find(bucket);
  if (found == buckets_.end())
    return {};
  traversal state{visit};
  if (const auto root = read_little_endian<page_id>(found->second, 0); root != 0)
    return read_tree(root, std::move(state));
  const auto leaf = std::string_view{found->second}.substr(bucket_header_bytes);
  if (leaf.size() < page_header_bytes)
    return damaged_page_error(layout_.root, "a bucket in it is too short");
  return visit_leaf(layout_.root, leaf, state);
}

// -- pages ----------------------------------------------------------------------------------------

result<void> reader::read_tree(page_id root, traversal state) {
  if (!mark_page_referenced(root))
    return damaged_page_error(root, "it isn't there, or belongs to two trees");
  state.pending_pages.push_back(root);
  for (std::string page; !state.pending_pages.empty();) {
    const auto id = state.pending_pages.back();
    state.pending_pages.pop_back();
    auto status = read_page(id, page);
    if (status)
      status = kind_of_page(page) == page_kind::branch ? visit_branch(id, page, state)
                                                       : visit_leaf(id, page, state);
    if (!status)
      return status;
  }
  return {};
}

bool reader::mark_page_referenced(page_id id) {
  if (id < 2 || id >= layout_.page_count || referenced_pages_[id])
    return false;
  referenced_pages_[id] = true;
  return true;
}

result<void> reader::read_page(page_id id, std::string& out) {
  const auto page_bytes = layout_.page_bytes;
  out.clear();
  if (auto read = source_(id * page_bytes, page_bytes, out); !read)
    return read;
  if (read_little_endian<page_id>(out, 0) != id)
    return damaged_page_error(id, "it has another one's number");
  const std::uint64_t overflow = read_little_endian<std::uint32_t>(out, 12);
  if (overflow * page_bytes >= tree_node_bytes_max)
    return damaged_page_error(id, "it is longer than 256 MiB");
  for (std::uint64_t i = 1; i <= overflow; ++i)
    if (!mark_page_referenced(id + i))
      return damaged_page_error(id, "it overlaps another page, or extends past the last page");
  return overflow == 0 ? result<void>{}
                       : source_((id + 1) * page_bytes, overflow * page_bytes, out);
}

result<void> reader::visit_branch(page_id id, std::string_view page, traversal& state) {
  const auto count = count_elements(page).value_or(0);
  if (count == 0)
    return damaged_page_error(id, "it has no children, or more than fit");
  for (auto i = count; i-- > 0;) {
    state.pending_pages.push_back(
      read_little_endian<page_id>(page, page_header_bytes + i * page_element_bytes + 8));
    if (!mark_page_referenced(state.pending_pages.back()))
      return damaged_page_error(id, "it names a page that isn't there, or that another one names");
  }
  return {};
}

result<void> reader::visit_leaf(page_id id, std::string_view page, traversal& state) {
  const auto count = count_elements(page);
  if (kind_of_page(page) != page_kind::leaf || !count)
    return damaged_page_error(id, "it is neither a branch nor a leaf");
  std::uint64_t end = page_header_bytes + *count * page_element_bytes; // Records must not overlap.
  for (std::size_t i = 0; i < *count; ++i) {
    const auto element = page_header_bytes + i * page_element_bytes;
    const auto field = [&](std::size_t index) -> std::uint64_t {
      return read_little_endian<std::uint32_t>(page, element + 4 * index);
    };
    const auto from = element + field(1);
    if (from < std::exchange(end, from + field(2) + field(3)) || end > page.size())
      return damaged_page_error(id, "a record lies outside of its place");
    if (field(0) != state.required_flags)
      return not_etcd_error();
    const auto key = page.substr(from, field(2));
    if (key <= state.last_key)
      return damaged_page_error(id, "its keys don't ascend");
    state.last_key = key;
    if (auto status = state.visit(key, page.substr(from + key.size(), field(3))); !status)
      return status;
  }
  return {};
}

} // namespace quorate::backup::bolt
