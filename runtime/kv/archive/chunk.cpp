#include "runtime/kv/archive/chunk.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/hash.hpp"
#include "runtime/kv/image_format.hpp"

#include <algorithm>
#include <utility>

namespace quorate::kv {

namespace {

constexpr std::uint16_t chunk_format = 1;
constexpr std::size_t checksum_bytes = 8;

std::string checksum_of(std::string_view bytes) {
  base::hasher sum;
  sum.add(bytes);
  std::string out;
  for (std::size_t i = 0; i < checksum_bytes; ++i)
    out += static_cast<char>(sum.value() >> (8 * i));
  return out;
}

bool read_archived_key_version(base::decoder& in, archived_key_version& x) {
  if (!in.value(x.mod_revision) || !x)
    return !in.failed();
  return in.read_string_view(x.value) && in.value(x.create_revision) && in.value(x.version)
         && in.value(x.lease);
}

/// Assigns each event its index within its revision. Returns false if the events are inconsistent,
/// or lie outside the chunk's range given by `name`.
bool assign_event_positions(const chunk_descriptor& name, std::vector<archived_event>& events) {
  auto next = name.from;
  for (auto& archived : events) {
    const auto rev = archived.position.at_revision;
    if (rev < next.at_revision || archived.old_version.mod_revision > rev
        || (!archived.old_version && !archived.new_version)
        || (archived.new_version && archived.new_version.mod_revision != rev))
      return false;
    archived.position.event_offset = rev == next.at_revision ? next.event_offset : 0;
    next = {rev, archived.position.event_offset + 1};
  }
  return !events.empty() && !(name.to < next);
}

} // namespace

record record_of(std::string_view key, const archived_key_version& x, bool with_value) {
  auto value = with_value ? shared_bytes::copy_of(x.value) : shared_bytes{};
  return {std::string{key}, std::move(value), x.create_revision,
          x.mod_revision,   x.version,        x.lease};
}

result<chunk> chunk::parse(shared_bytes content) {
  chunk out;
  out.content_ = std::move(content);
  const auto all = out.content_.view();
  const auto body = all.substr(0, all.size() - std::min(all.size(), checksum_bytes));
  if (all.substr(body.size()) != checksum_of(body))
    return make_error(errc::malformed, "a history chunk fails its checksum");
  base::decoder in{body};
  if (std::uint16_t format = 0; in.value(format) && format != chunk_format)
    in.fail("a chunk of the unknown format " + std::to_string(format));
  for (archived_event next; in.read_string_view(next.key) && !next.key.empty(); next = {})
    if (in.value(next.position.at_revision) && read_archived_key_version(in, next.old_version)
        && read_archived_key_version(in, next.new_version))
      out.events_.push_back(next);
  if (in.value(out.descriptor_) && !assign_event_positions(out.descriptor_, out.events_))
    in.fail("the events of a chunk aren't those that it names");
  if (auto whole = in.finish(); !whole)
    return whole.error();
  return out;
}

std::vector<archived_event>::const_iterator chunk::first_at_or_after(
  const history_position& position) const {
  return std::partition_point(events_.begin(), events_.end(), [&position](const archived_event& x) {
    return x.position < position;
  });
}

chunk_writer::chunk_writer(std::size_t bytes_expected) {
  bytes_.reserve(bytes_expected);
  base::encoder{bytes_}.value(chunk_format);
}

void chunk_writer::add(const event& next, const key_version& after) {
  base::encoder out{bytes_};
  out.value(next.key->first);
  out.value(next.rev);
  image_format::write_key_version(out, next.previous_content);
  image_format::write_key_version(out, after);
}

shared_bytes chunk_writer::finish(const chunk_descriptor& name) {
  base::encoder out{bytes_};
  out.value(std::string{}); // An empty key terminates the events.
  out.value(name);
  bytes_ += checksum_of(bytes_);
  return std::move(bytes_);
}

} // namespace quorate::kv
