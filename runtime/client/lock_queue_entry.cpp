#include "runtime/client/lock_queue_entry.hpp"

#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace quorate::client_side {

namespace {

/// Maximum number of hexadecimal digits in a lease id.
constexpr std::size_t lease_id_hex_digits_max = 16;
/// Page size of the predecessor query. Two keys would suffice, except that keys of a nested lock
/// (`a/b` under `a`) must be skipped.
constexpr std::uint64_t keys_per_query = 8;

std::string to_hex_id(lease_id id) {
  std::array<char, lease_id_hex_digits_max> text{};
  const auto end = std::to_chars(text.data(), text.data() + text.size(), id.value, 16).ptr;
  return {text.data(), end};
}

} // namespace

std::string lock_queue_prefix(std::string_view name) {
  return std::string{name} + '/';
}

bool is_lock_queue_key(std::string_view key, std::string_view prefix) {
  const auto rest = key.substr(std::min(prefix.size(), key.size()));
  return !rest.empty() && rest.size() <= lease_id_hex_digits_max
         && rest.find_first_not_of("0123456789abcdef") == std::string_view::npos;
}

lock_queue_entry::lock_queue_entry(std::string_view name, lease_id lease)
  : prefix_(lock_queue_prefix(name)),
    key_(prefix_ + to_hex_id(lease)) {
  // nop
}

kv::txn lock_queue_entry::make_enqueue_txn(shared_bytes value) const {
  kv::txn_block block;
  kv::comparison absent;
  absent.keys = kv::single_key(key_);
  block.conditions.push_back(absent);
  kv::put_step put;
  put.key = key_;
  put.value = std::move(value);
  const auto digits = std::string_view{key_}.substr(prefix_.size());
  std::from_chars(digits.data(), digits.data() + digits.size(), put.lease.value, 16);
  block.then.emplace_back(put);
  block.then.emplace_back(predecessor_query());
  kv::range_query read_back;
  read_back.keys = kv::single_key(key_);
  read_back.keys_only = true;
  // If the key exists, keep its position in the queue and update the value.
  block.otherwise.emplace_back(std::move(put));
  block.otherwise.emplace_back(std::move(read_back));
  kv::txn out;
  out.blocks.push_back(std::move(block));
  return out;
}

/// Lists entries from newest to oldest, starting at this entry. While the creation revision is
/// unknown, the query runs in the transaction that creates the key, so it needs no upper bound.
kv::range_query lock_queue_entry::predecessor_query() const {
  kv::range_query out;
  out.keys = kv::prefix_range(prefix_);
  out.sort_by = kv::sort_target::created;
  out.descending = true;
  out.limit = keys_per_query;
  out.keys_only = true;
  out.max_create_revision = page_cursor_ ? revision{page_cursor_.value - 1} : create_revision_;
  return out;
}

lock_queue_entry::next_step lock_queue_entry::on_reply(const kv::txn_result& reply,
                                                       revision store_revision) {
  if (reply.blocks.empty() || reply.blocks.front().steps.empty())
    return entry_lost{};
  const auto& block = reply.blocks.front();
  const auto* found = std::get_if<kv::range_result>(&block.steps.back());
  if (found == nullptr)
    return entry_lost{};
  if (block.succeeded)
    return on_reply(*found, store_revision);
  if (found->records.empty())
    return entry_lost{};
  create_revision_ = found->records.front().create_revision; // An earlier attempt has created the
                                                             // key.
  return query_again{};
}

lock_queue_entry::next_step lock_queue_entry::on_reply(const kv::range_result& reply,
                                                       revision store_revision) {
  const auto& records = reply.records;
  auto entry = records.begin();
  if (!page_cursor_) {
    entry = std::find_if(records.begin(), records.end(),
                         [&](const kv::record& x) { return x.key == key_; });
    if (entry == records.end())
      return entry_lost{};
    create_revision_ = entry->create_revision;
    last_seen_revision_ = store_revision;
    ++entry;
  }
  entry = std::find_if(entry, records.end(),
                       [&](const kv::record& x) { return is_lock_queue_key(x.key, prefix_); });
  if (entry != records.end()) {
    page_cursor_ = {};
    return predecessor{entry->key, revision{store_revision.value + 1}};
  }
  page_cursor_ = reply.has_more && !records.empty() ? records.back().create_revision : revision{};
  return page_cursor_
           ? lock_queue_entry::next_step{query_again{}}
           : lock_queue_entry::next_step{lock_grant{revision{last_seen_revision_.value + 1}}};
}

} // namespace quorate::client_side
