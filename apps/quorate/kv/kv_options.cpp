#include "apps/quorate/kv/kv_options.hpp"

#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"

#include <array>
#include <iterator>
#include <utility>

namespace quorate::app {

namespace {

struct sort_field_name {
  std::string_view name;
  sort_by field;
};
constexpr std::array sort_field_names{
  sort_field_name{"key", sort_by::key}, sort_field_name{"version", sort_by::version},
  sort_field_name{"created", sort_by::created}, sort_field_name{"modified", sort_by::modified},
  sort_field_name{"value", sort_by::value}};

option boolean_option(std::string name, std::string help) {
  return with_value(std::move(name), "", std::move(help));
}

quorate::error option_error(const std::string& message) {
  return make_error(errc::invalid_argument, message);
}

result<sort_by> parse_sort_field(const invocation& given) {
  const auto typed = given.value("sort-by").value_or("key");
  for (const auto& each : sort_field_names)
    if (each.name == typed)
      return each.field;
  return option_error("--sort-by must be key, version, created, modified or value, not '"
                      + printable(typed) + "'.");
}

} // namespace

std::vector<option> concat_options(std::vector<option> first, std::vector<option> second) {
  std::move(second.begin(), second.end(), std::back_inserter(first));
  return first;
}

std::vector<option> key_range_flags() {
  return {
    boolean_option("prefix", "all keys with the prefix KEY"),
    with_value("to", "END", "the keys from KEY up to, but excluding, END; '' for no upper bound")};
}

std::vector<option> range_read_flags() {
  return {with_value("rev", "REVISION", "read at this past revision"),
          with_value("limit", "N", "return at most N keys"),
          with_value("sort-by", "WHAT", "key, version, created, modified or value; default key"),
          boolean_option("descending", "sort in descending order"),
          boolean_option("count-only", "print only the number of keys"),
          boolean_option("local", "read the queried node's local state, which may be stale")};
}

std::vector<option> flags_for_erase() {
  return {boolean_option("previous", "print the deleted keys and values"),
          boolean_option("all", "confirm that an empty KEY should delete all keys")};
}

std::vector<option> flags_for_put() {
  return {with_value("lease", "ID", "attach the key to this lease"),
          boolean_option("keep-lease", "keep the key's current lease"),
          boolean_option("previous", "print the previous value")};
}

bool has_range_option(const invocation& given) {
  return given.has("prefix") || given.has("to");
}

result<key_range> parse_key_range_args(const invocation& given) {
  const auto key = given.operands.empty() ? std::string{} : given.operands[0];
  const auto end = given.value("to");
  if (end && given.has("prefix"))
    return option_error("--prefix and --to are mutually exclusive.");
  if (given.has("prefix"))
    return prefix(key);
  if (end && !end->empty() && *end <= key)
    return option_error("--to must be a key after '" + printable(key) + "'.");
  if (end)
    return key_range{key, *end};
  if (key.empty())
    return make_error(errc::key_empty);
  return only(key);
}

result<std::uint64_t> parse_number_option(const invocation& given, const std::string& name) {
  const auto typed = given.value(name);
  if (!typed)
    return std::uint64_t{0};
  const auto number = parse_number(*typed, 1, UINT64_MAX);
  if (!number)
    return option_error("--" + name + ": " + number.error().message);
  return *number;
}

result<range_options> parse_range_options(const invocation& given) {
  range_options options;
  const auto read_revision = parse_number_option(given, "rev");
  const auto limit = parse_number_option(given, "limit");
  const auto order = parse_sort_field(given);
  if (!read_revision)
    return read_revision.error();
  if (!limit)
    return limit.error();
  if (!order)
    return order.error();
  options.at = revision{*read_revision};
  options.limit = *limit;
  options.order = *order;
  options.descending = given.has("descending");
  options.keys_only = given.has("keys-only");
  options.count_only = given.has("count-only");
  options.level = given.has("local") ? read_level::local : read_level::linearizable;
  return options;
}

result<range_request> parse_range_request(const invocation& given) {
  auto keys = parse_key_range_args(given);
  if (!keys)
    return keys.error();
  const auto options = parse_range_options(given);
  if (!options)
    return options.error();
  return range_request{std::move(*keys), *options};
}

result<erase_request> parse_erase_request(const invocation& given) {
  auto keys = parse_key_range_args(given);
  if (!keys)
    return keys.error();
  if (keys->from.empty() && keys->to.empty() && !given.has("all"))
    return option_error("this would delete all keys; add --all to confirm.");
  return erase_request{std::move(*keys), given.has("previous")};
}

result<put_request> parse_put_request(const invocation& given) {
  put_request request;
  request.key = given.operands[0];
  request.value = given.operands[1];
  request.keep_lease = given.has("keep-lease");
  request.previous = given.has("previous");
  if (const auto typed = given.value("lease")) {
    const auto lease = parse_lease_id(*typed);
    if (!lease)
      return option_error("--lease: " + lease.error().message);
    if (request.keep_lease)
      return option_error("--lease and --keep-lease are mutually exclusive.");
    request.lease = *lease;
  }
  if (request.key.empty())
    return make_error(errc::key_empty);
  return request;
}

} // namespace quorate::app
