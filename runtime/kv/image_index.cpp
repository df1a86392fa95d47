#include "runtime/kv/image_index.hpp"

#include "runtime/kv/image_format.hpp"

#include <algorithm>
#include <optional>
#include <tuple>

namespace quorate::kv {

namespace {

bool is_earlier_change(const image_index::change& a, const image_index::change& b) {
  return std::tie(a.rev.value, a.key) < std::tie(b.rev.value, b.key);
}

/// Reads the next record tag. Returns `end` if decoding fails.
image_format::record_tag read_tag(base::decoder& in) {
  std::uint8_t out = 0;
  const bool is_valid = in.value(out)
                        && (out <= static_cast<std::uint8_t>(image_format::record_tag::erased)
                            || in.fail("there is no such part of a store"));
  return is_valid ? static_cast<image_format::record_tag>(out) : image_format::record_tag::end;
}

/// Skips the two revisions that delimit the on-disk history. They aren't needed, because a snapshot
/// doesn't contain that history.
bool skip_archive_bounds(base::decoder& in, std::uint16_t format) {
  revision unused;
  return format != image_format::with_archive || (in.value(unused) && in.value(unused));
}

} // namespace

bool image_index::load(base::decoder& in) {
  std::uint16_t format = 0;
  std::optional<std::uint64_t> history_limit;
  if (in.value(format) && format != image_format::with_history
      && format != image_format::with_archive)
    return in.fail("a store of the format " + std::to_string(format));
  if (!in.value(current_revision_) || !in.value(oldest_readable_revision_)
      || !in.value(first_event_revision_) || !in.value(history_limit)
      || !skip_archive_bounds(in, format) || !load_leases(in) || !load_keys(in))
    return false;
  const auto key_count = values_.size();
  if (!load_events(in))
    return false;
  if (!with_history_) {
    values_.resize(key_count);
    events_.clear();
    oldest_readable_revision_ = current_revision_;
    first_event_revision_ = revision{current_revision_.value + 1};
  }
  std::sort(values_.begin(), values_.end(), is_earlier_change);
  const auto is_complete = [this](const event& x) {
    return x.is_deletion || find_written_value(x) != nullptr;
  };
  return std::all_of(events_.begin(), events_.end(), is_complete)
         || in.fail("a key lacks what an event gave it");
}

bool image_index::load_leases(base::decoder& in) {
  std::uint64_t count = 0;
  in.value(count);
  for (lease_id id; count > 0 && in.value(id); --count)
    in.value(lease_ttls_ms_[id]);
  return !in.failed();
}

bool image_index::load_value(base::decoder& in, std::string_view key) {
  change x{key};
  if (!in.value(x.rev) || !x.rev)
    return !in.failed();
  if (in.read_string_view(x.value) && in.value(x.create_revision) && in.value(x.version)
      && in.value(x.lease))
    values_.push_back(x);
  return !in.failed();
}

bool image_index::load_keys(base::decoder& in) {
  for (std::string_view key; read_tag(in) != image_format::record_tag::end;)
    if (!in.read_string_view(key) || !load_value(in, key))
      return false;
  return !in.failed();
}

bool image_index::load_events(base::decoder& in) {
  auto newest = first_event_revision_;
  for (auto kind = read_tag(in); kind != image_format::record_tag::end; kind = read_tag(in)) {
    event loaded{{}, {}, kind == image_format::record_tag::erased};
    if (!in.read_string_view(loaded.key) || !in.value(loaded.rev) || !load_value(in, loaded.key))
      return false;
    if (loaded.rev < newest)
      return in.fail("an event doesn't fit those before it");
    newest = loaded.rev;
    events_.push_back(loaded);
  }
  return !in.failed();
}

const image_index::change* image_index::find_written_value(const event& put) const {
  const change wanted{put.key, put.rev};
  const auto found = std::lower_bound(values_.begin(), values_.end(), wanted, is_earlier_change);
  return found != values_.end() && !is_earlier_change(wanted, *found) ? &*found : nullptr;
}

void image_index::for_each(const std::function<void(const change&)>& visit) const {
  for (auto next = values_.begin(); next != values_.end() && next->rev < first_event_revision_;
       ++next)
    visit(*next);
  for (const auto& each : events_)
    visit(each.is_deletion ? change{each.key, each.rev} : *find_written_value(each));
}

revision image_index::newest_change_revision() const noexcept {
  return std::max(values_.empty() ? revision{} : values_.back().rev,
                  events_.empty() ? revision{} : events_.back().rev);
}

} // namespace quorate::kv
