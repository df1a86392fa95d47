#include "bench/kv_load/transactions.hpp"

#include <nlohmann/json.hpp>

#include <utility>
#include <variant>

namespace quorate::bench {

namespace {

using nlohmann::ordered_json;

/// Returns the short unique id that is embedded in `value`. History lines record this id instead of
/// the whole value.
ordered_json value_id_to_json(const std::string& value, const workload_shape& shape) {
  if (value.empty())
    return nullptr; // The value was not requested.
  const auto name = parse_value(value, shape.value_bytes);
  return name ? to_string(*name) : "strange: " + value;
}

ordered_json json_of(const key_range& x) {
  if (x.to == x.from + '\0')
    return ordered_json::array({x.from});
  return ordered_json::array({x.from, x.to});
}

ordered_json json_of(const key_value& x, const workload_shape& shape) {
  return ordered_json::array(
    {x.key, value_id_to_json(x.value, shape), x.created.value, x.modified.value, x.version});
}

ordered_json json_of(const std::vector<key_value>& all, const workload_shape& shape) {
  auto out = ordered_json::array();
  for (const auto& x : all)
    out.push_back(json_of(x, shape));
  return out;
}

ordered_json json_of(const comparison& condition, const workload_shape& shape) {
  static const char* const fields[] = {"value", "version", "created", "modified", "lease"};
  static const char* const relations[] = {"equal", "unequal", "less", "greater"};
  ordered_json out{{"keys", json_of(condition.keys)},
                   {"field", fields[static_cast<int>(condition.field)]},
                   {"how", relations[static_cast<int>(condition.how)]}};
  if (condition.field == compared_field::value)
    out["value"] = value_id_to_json(condition.value, shape);
  else
    out["number"] = condition.number;
  return out;
}

ordered_json json_of(const txn_step& step, const workload_shape& shape) {
  if (const auto* put = std::get_if<put_request>(&step))
    return {{"put", put->key},
            {"value", value_id_to_json(put->value, shape)},
            {"previous", put->previous}};
  if (const auto* erase = std::get_if<erase_request>(&step))
    return {{"erase", json_of(erase->keys)}, {"previous", erase->previous}};
  const auto& range = std::get<range_request>(step);
  return {{"range", json_of(range.keys)},
          {"limit", range.how.limit},
          {"descending", range.how.descending},
          {"keys_only", range.how.keys_only}};
}

ordered_json json_of(const txn_step_result& step, const workload_shape& shape) {
  auto entries = ordered_json::array();
  std::uint64_t count = 0;
  bool more = false;
  if (const auto* put = std::get_if<put_result>(&step)) {
    if (put->previous)
      entries.push_back(json_of(*put->previous, shape));
  } else if (const auto* erased = std::get_if<erase_result>(&step)) {
    entries = json_of(erased->previous, shape);
    count = erased->count;
  } else {
    const auto& range = std::get<range_result>(step);
    entries = json_of(range.entries, shape);
    count = range.count;
    more = range.more;
  }
  return {{"entries", std::move(entries)}, {"count", count}, {"more", more}};
}

template <class T>
ordered_json to_json_array(const std::vector<T>& all, const workload_shape& shape) {
  auto out = ordered_json::array();
  for (const auto& x : all)
    out.push_back(json_of(x, shape));
  return out;
}

/// Serializes JSON. Tolerates invalid UTF-8, because a corrupt value may contain arbitrary bytes.
std::string dump_json(const ordered_json& x) {
  return x.dump(-1, ' ', true, ordered_json::error_handler_t::replace);
}

} // namespace

// -- requests -------------------------------------------------------------------------------------

key_range make_key_range(std::uint32_t key, std::uint32_t count, const workload_shape& shape) {
  if (key == 0 && count >= shape.keys)
    return {"k", "l"}; // All keys start with "k".
  auto from = key_text(key, shape.key_bytes);
  if (count == 1)
    return only(from);
  const auto end = std::uint64_t{key} + count;
  if (end >= shape.keys)
    return {std::move(from), "l"};
  return {std::move(from), key_text(static_cast<std::uint32_t>(end), shape.key_bytes)};
}

txn make_workload_txn(const operation& op, std::uint32_t client, const workload_shape& shape) {
  const auto key = key_text(op.key, shape.key_bytes);
  const auto other = key_text(op.other, shape.key_bytes);
  const auto near = make_key_range(op.key, shape.range_keys, shape);
  const auto put = [&](const std::string& to, std::uint32_t offset, bool previous) {
    put_request out;
    out.key = to;
    out.value = value_text({client, op.value + offset}, shape.value_bytes);
    out.previous = previous;
    return out;
  };
  range_options last;
  last.limit = 2;
  last.descending = true;
  last.keys_only = true;
  txn out;
  if (op.kind == op_kind::range) {
    out.then = {range_request{near, {}}};
    return out;
  }
  const bool has_other = op.other != op.key;
  switch (op.form) {
  case txn_kind::plain: // Always true: no key is attached to a lease.
    out.when = {{only(key), compared_field::lease, relation::equal, 0, {}}};
    out.then = {put(key, 0, false)};
    if (has_other)
      out.then.emplace_back(put(other, 1, false));
    break;
  case txn_kind::if_unchanged:
    out.when = {{only(key), compared_field::modified, relation::equal, op.expected.value, {}}};
    out.then = {put(key, 0, true), range_request{near, {}}};
    if (has_other)
      out.then.emplace_back(erase_request{only(other), true});
    out.otherwise = {range_request{near, last}, put(other, 1, true)};
    break;
  // Compares with a value of client 5, so that the values of some clients pass and those of others
  // fail.
  case txn_kind::by_value:
    out.when = {{only(other), compared_field::value, relation::greater, 0,
                 value_text({5, 1}, shape.value_bytes)}};
    out.then = {erase_request{only(other), true}, range_request{near, last}};
    out.otherwise = {put(other, 0, true)};
    break;
  case txn_kind::by_versions:
    out.when = {{near, compared_field::version, relation::less, 4, {}}};
    out.then = {put(key, 0, false), range_request{near, {}}};
    out.otherwise = {erase_request{near, false}, range_request{near, {}}};
    break;
  case txn_kind::reads:
    out.when = {{only(key), compared_field::created, relation::unequal, 0, {}}};
    out.then = {range_request{near, {}}, range_request{only(other), {}}};
    out.otherwise = {range_request{{key_text(0, shape.key_bytes), {}}, last}};
    break;
  }
  return out;
}

// -- lines of a history ---------------------------------------------------------------------------

std::string format_txn_line(std::uint32_t client, const record& entry, const txn& request,
                            const txn_result& found, const workload_shape& shape) {
  ordered_json out{
    {"client", client}, {"op", std::string{to_string(entry.kind)}}, {"call", entry.call_ns}};
  out["return"] = entry.outcome == outcome::unknown ? ordered_json()
                                                    : ordered_json(entry.return_ns);
  out["outcome"] = std::string{to_string(entry.outcome)};
  out["revision"] = entry.at.value;
  out["when"] = to_json_array(request.when, shape);
  out["then"] = to_json_array(request.then, shape);
  out["otherwise"] = to_json_array(request.otherwise, shape);
  if (entry.outcome == outcome::ok) {
    out["succeeded"] = found.succeeded;
    out["answers"] = to_json_array(found.steps, shape);
  }
  return dump_json(out);
}

std::string format_watch_start_line(std::uint32_t watch, const key_range& keys,
                                    std::int64_t call_ns, std::int64_t return_ns, revision first) {
  return dump_json({{"op", "watch"},
                    {"watch", watch},
                    {"keys", json_of(keys)},
                    {"call", call_ns},
                    {"return", return_ns},
                    {"revision", first.value}});
}

std::string format_watch_update_line(std::uint32_t watch, std::int64_t at_ns,
                                     const watch_update& update, const workload_shape& shape) {
  auto events = ordered_json::array();
  for (const auto& each : update.events)
    events.push_back(each.erased ? ordered_json::array({each.now.key}) : json_of(each.now, shape));
  return dump_json({{"op", "told"},
                    {"watch", watch},
                    {"at", at_ns},
                    {"revision", update.at.value},
                    {"events", std::move(events)}});
}

std::string format_compaction_line(std::uint32_t watch, std::int64_t at_ns, revision up_to) {
  return dump_json(
    {{"op", "compacted"}, {"watch", watch}, {"at", at_ns}, {"revision", up_to.value}});
}

std::string format_watch_end_line(std::uint32_t watch, revision until) {
  return dump_json({{"op", "end"}, {"watch", watch}, {"revision", until.value}});
}

} // namespace quorate::bench
