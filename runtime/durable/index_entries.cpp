#include "runtime/durable/index_entries.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/text/base64.hpp"
#include "runtime/durable/keys.hpp"

#include <algorithm>
#include <functional>

namespace quorate::durable {

namespace {

/// A cursor is the last entry of its page, in the alphabet of base64 for URLs.
std::string write_index_cursor(const index_entry& last) {
  std::string encoded;
  detail::write_row_key(last, encoded);
  auto out = base::to_base64(encoded);
  std::erase(out, '=');
  std::ranges::replace(out, '+', '-');
  std::ranges::replace(out, '/', '_');
  return out;
}

std::optional<index_entry> read_index_cursor(std::string_view cursor) {
  const auto encoded = base::from_lenient_base64(cursor).value_or("");
  std::string_view rest = encoded;
  index_entry out;
  if (!detail::read_row_key(rest, out) || !rest.empty() || out.first.empty()
      || !check_index_entry(out))
    return std::nullopt;
  return out;
}

} // namespace

std::string index_set_name(std::string_view set, std::string_view index) {
  return std::string{set}.append(".").append(index);
}

std::string index_partition_of(std::string_view entity) {
  return std::to_string(shard_of(entity, index_partition_count));
}

result<void> check_index_entry(const index_entry& entry) {
  std::string row_key;
  detail::write_row_key(entry, row_key);
  if (entry.first.empty() || row_key.size() <= limits::durable_row_key_bytes_max)
    return {};
  return make_error(errc::value_too_large,
                    "An index's key and its entity's key are limited to 1 KiB together.");
}

bool needs_index_update(const std::string& old_key, const std::string& new_key) {
  return old_key != new_key && !(new_key.empty() && mutated(mutant::durable_index_misses_erasure));
}

bool replaces_entry(const std::optional<index_update>& previous) {
  return previous && !mutated(mutant::durable_index_keeps_old_entry);
}

result<index_scan> plan_index_scan(const detail::index_bounds& range, const page_options& options) {
  if (options.limit == 0 || options.limit > index_page_entries_max)
    return make_error(errc::invalid_argument, "A page's limit must be from 1 to 1,000.");
  // The additional entry shows whether another page follows.
  index_scan out{{range.from, {}},
                 {range.to, {}},
                 static_cast<std::uint32_t>(options.limit + 1),
                 options.is_descending};
  if (options.cursor.empty())
    return out;
  const auto last = read_index_cursor(options.cursor);
  if (!last)
    return make_error(errc::invalid_argument, "The cursor isn't from a page of an index.");
  if (!options.is_descending)
    out.from = std::max(out.from, index_entry{last->first, last->second + '\0'});
  else
    out.to = range.to.empty() ? *last : std::min(out.to, *last);
  return out;
}

detail::index_entries merge_index_entries(std::vector<index_entry> found, const index_scan& scan) {
  if (scan.is_descending)
    std::ranges::sort(found, std::greater{});
  else
    std::ranges::sort(found);
  if (found.size() < scan.limit)
    return {std::move(found)};
  found.resize(scan.limit - 1);
  auto next = write_index_cursor(found.back());
  return {std::move(found), std::move(next)};
}

} // namespace quorate::durable
