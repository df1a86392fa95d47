#include "runtime/backup/etcd/bolt_writer.hpp"

#include "runtime/base/check.hpp"

#include <utility>
#include <vector>

namespace quorate::backup::bolt {

namespace {

constexpr page_id free_list_page = 2;
/// Approximate size of each write to the sink.
constexpr std::size_t flush_threshold_bytes = std::size_t{256} << 10;

/// Assigns page ids and writes the pages to the sink.
class page_writer {
public:
  /// If `to` is null, pages are only counted, not written.
  page_writer(std::size_t page_bytes, const byte_sink* to) : page_bytes_(page_bytes), sink_(to) {
    // nop
  }

  /// Rounds `bytes` up to a multiple of the page size.
  std::size_t round_up_to_page(std::size_t bytes) const noexcept {
    return (bytes + page_bytes_ - 1) / page_bytes_ * page_bytes_;
  }

  page_id add_page(page_kind kind, std::size_t count, std::string_view front,
                   std::string_view back) {
    const auto bytes = round_up_to_page(page_header_bytes + front.size() + back.size());
    const auto id = std::exchange(next_page_, next_page_ + bytes / page_bytes_);
    if (sink_ == nullptr || !write_status_)
      return id;
    const auto end = buffer_.size() + bytes;
    append_little_endian<page_id>(buffer_, id);
    append_little_endian<std::uint16_t>(buffer_, static_cast<std::uint16_t>(kind));
    append_little_endian<std::uint16_t>(buffer_, count);
    append_little_endian<std::uint32_t>(buffer_, next_page_ - id - 1);
    buffer_.append(front).append(back).resize(end);
    if (buffer_.size() >= flush_threshold_bytes)
      static_cast<void>(flush());
    return id;
  }

  result<void> flush() {
    if (write_status_ && !buffer_.empty())
      write_status_ = (*sink_)(buffer_);
    buffer_.clear();
    return write_status_;
  }

  std::uint64_t page_count() const noexcept {
    return next_page_;
  }

private:
  const std::size_t page_bytes_;
  const byte_sink* const sink_;
  page_id next_page_ = 0;
  std::string buffer_;
  result<void> write_status_;
};

struct written_page {
  std::string first_key;
  page_id id = 0;
};

/// Fills the pages of one level of a tree, from the left.
class tree_level_writer {
public:
  tree_level_writer(page_writer& out, page_kind kind) : out_(out), kind_(kind) {
    // nop
  }

  /// `tag` is a leaf element's flags or a branch element's child page. `keep_on_page` prevents the
  /// element from starting a new page.
  void add_element(std::string_view key, std::string_view value, std::uint64_t tag,
                   bool keep_on_page = false) {
    const auto used_bytes = page_header_bytes + elements_.size() * page_element_bytes
                            + data_.size();
    const bool fits = used_bytes + page_element_bytes + key.size() + value.size()
                      <= out_.round_up_to_page(used_bytes);
    if (!fits && !keep_on_page && elements_.size() >= 2)
      finish_page();
    elements_.push_back({data_.size(), key.size(), value.size(), tag});
    data_.append(key).append(value);
  }

  /// Writes the last page, and returns all pages of this tree level. The result is never empty.
  std::vector<written_page> finish() {
    finish_page();
    return std::move(written_pages_);
  }

private:
  struct element {
    std::size_t offset = 0; ///< Offset of the key in `data_`.
    std::size_t key_bytes = 0;
    std::size_t value_bytes = 0;
    std::uint64_t flags_or_child_page = 0;
  };

  void finish_page() {
    std::string table;
    for (const auto& item : elements_) {
      if (kind_ == page_kind::leaf)
        append_little_endian<std::uint32_t>(table, item.flags_or_child_page);
      const auto own_offset = table.size() / page_element_bytes * page_element_bytes;
      append_little_endian<std::uint32_t>(table, elements_.size() * page_element_bytes + item.offset
                                                   - own_offset);
      append_little_endian<std::uint32_t>(table, item.key_bytes);
      if (kind_ == page_kind::leaf)
        append_little_endian<std::uint32_t>(table, item.value_bytes);
      else
        append_little_endian<page_id>(table, item.flags_or_child_page);
    }
    written_pages_.push_back({data_.substr(0, elements_.empty() ? 0 : elements_.front().key_bytes),
                              out_.add_page(kind_, elements_.size(), table, data_)});
    elements_.clear();
    data_.clear();
  }

  page_writer& out_;
  const page_kind kind_;
  std::vector<element> elements_;
  std::string data_;
  std::vector<written_page> written_pages_;
};

/// Writes the branch levels above the pages `below`, and returns the root page. Every branch gets
/// at least two children, because bbolt aborts when it deletes a key under a branch with a single
/// child.
page_id write_branches(page_writer& out, std::vector<written_page> below) {
  while (below.size() > 1) {
    tree_level_writer branches{out, page_kind::branch};
    for (const auto& each : below)
      branches.add_element(each.first_key, {}, each.id, &each == &below.back());
    below = branches.finish();
  }
  return below.front().id;
}

void write_meta(page_writer& out, const layout& plan, std::uint64_t transaction) {
  std::string meta;
  for (const std::uint64_t each :
       {std::size_t{magic}, std::size_t{version}, plan.page_bytes, std::size_t{0}})
    append_little_endian<std::uint32_t>(meta, each);
  for (const auto each :
       {plan.root, std::uint64_t{0}, free_list_page, plan.page_count, transaction})
    append_little_endian<std::uint64_t>(meta, each);
  append_little_endian<std::uint64_t>(meta, checksum_of(meta));
  out.add_page(page_kind::meta, 0, meta, {});
}

/// Writes all pages of the database, and returns the id of the root page.
page_id write_pages(page_writer& out, const bucket_generators& contents, const layout& plan) {
  write_meta(out, plan, 2); // bbolt's next transaction overwrites the older meta page.
  write_meta(out, plan, 1);
  out.add_page(page_kind::free_list, 0, {}, {});
  tree_level_writer names{out, page_kind::leaf};
  for (const auto& [name, records] : contents) {
    tree_level_writer leaves{out, page_kind::leaf};
    records([&leaves](std::string_view key, std::string_view value) {
      leaves.add_element(key, value, 0);
    });
    std::string bucket;
    append_little_endian<page_id>(bucket, write_branches(out, leaves.finish()));
    bucket.resize(bucket_header_bytes);
    names.add_element(name, bucket, bucket_flag);
  }
  return write_branches(out, names.finish());
}

} // namespace

layout compute_layout(const bucket_generators& all, std::size_t page_bytes) {
  page_writer counted{page_bytes, nullptr};
  const auto root = write_pages(counted, all, {page_bytes, 0, 0});
  return {page_bytes, root, counted.page_count()};
}

result<void> write(const bucket_generators& all, const layout& plan, const byte_sink& to) {
  page_writer out{plan.page_bytes, &to};
  const auto root = write_pages(out, all, plan);
  QUORATE_CHECK(root == plan.root && out.page_count() == plan.page_count, "pages",
                out.page_count());
  return out.flush();
}

} // namespace quorate::backup::bolt
