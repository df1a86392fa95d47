#include "runtime/durable/database/marks.hpp"

#include "runtime/base/text/hex.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <charconv>
#include <limits>

namespace quorate::durable {

namespace {

constexpr std::size_t mark_digits = 16;
constexpr std::size_t partition_digits = 2;
constexpr std::size_t checksum_digits = 8;

std::string marks_prefix(const set_keys& keys) {
  return keys.markers_prefix() + "exported/";
}

std::string marks_prefix(const set_keys& keys, std::uint32_t partition) {
  return marks_prefix(keys) + base::fixed_hex(partition, partition_digits) + '/';
}

std::uint64_t parse_hex_or(std::string_view text, std::uint64_t fallback) {
  std::from_chars(text.data(), text.data() + text.size(), fallback, 16);
  return fallback;
}

export_mark parse_mark(const kv::record& record) {
  constexpr std::size_t count_offset = mark_digits + 1;
  constexpr std::size_t checksum_offset = 2 * count_offset;
  const auto text = record.value.view();
  export_mark out{parse_hex_or(text, std::numeric_limits<std::int64_t>::max()),
                  text.size() > checksum_offset,
                  {},
                  record.mod_revision};
  if (out.has_witness)
    out.evicted = {parse_hex_or(text.substr(count_offset), 0),
                   static_cast<std::uint32_t>(parse_hex_or(text.substr(checksum_offset), 0))};
  return out;
}

} // namespace

kv::key_range mark_range(const set_keys& keys) {
  return kv::prefix_range(marks_prefix(keys));
}

kv::key_range mark_range(const set_keys& keys, std::uint32_t partition) {
  return kv::prefix_range(marks_prefix(keys, partition));
}

std::string mark_key(const set_keys& keys, const mark_id& id) {
  return marks_prefix(keys, id.first) + base::fixed_hex(id.second, mark_digits);
}

std::string mark_value(const export_mark& mark) {
  return base::fixed_hex(mark.sequence, mark_digits) + '/'
         + base::fixed_hex(mark.evicted.count, mark_digits) + '/'
         + base::fixed_hex(mark.evicted.checksum, checksum_digits);
}

export_marks read_marks(const set_keys& keys, const std::vector<kv::record>& records) {
  const auto prefix = marks_prefix(keys);
  export_marks out;
  for (const auto& record : records) {
    if (record.key.compare(0, prefix.size(), prefix) != 0)
      continue;
    const auto partition = parse_hex_or(std::string_view{record.key}.substr(prefix.size()), 0);
    out[{static_cast<std::uint32_t>(partition), parse_hex_or(id_in(record.key), 0)}] = parse_mark(
      record);
  }
  return out;
}

export_marks missing_marks(const export_marks& required, const reached_sequences& reached) {
  export_marks out;
  for (const auto& [id, mark] : required)
    if (const auto found = reached.find(id);
        found == reached.end() || found->second < mark.sequence)
      out.emplace(id, mark);
  return out;
}

export_marks marks_in(const export_marks& marks, std::uint32_t partition) {
  return {marks.lower_bound({partition, 0}), marks.lower_bound({partition + 1, 0})};
}

row_digest evicted_digest(const export_marks& marks, std::uint32_t partition) {
  row_digest out;
  for (const auto& [id, mark] : marks_in(marks, partition))
    out = out + mark.evicted;
  return out;
}

std::set<std::uint32_t> partitions_of(const export_marks& marks) {
  std::set<std::uint32_t> out;
  for (const auto& [id, mark] : marks)
    out.insert(id.first);
  return out;
}

std::string horizon_key(const set_keys& keys) {
  return keys.markers_prefix() + "horizon";
}

revision read_horizon(const set_keys& keys, const std::vector<kv::record>& records) {
  const auto key = horizon_key(keys);
  for (const auto& record : records)
    if (record.key == key)
      return record.mod_revision;
  return {};
}

std::string reminders_since_key(const set_keys& keys) {
  return keys.markers_prefix() + "reminders";
}

error database_behind_error(std::size_t partitions) {
  return make_error(errc::database_unavailable,
                    "The database lacks evicted states of " + std::to_string(partitions)
                      + " of the set's 64 partitions, or isn't the set's database. Check its URL, "
                        "or restore its newest data; see also 'quorate entity reconcile'.");
}

} // namespace quorate::durable
