#include "messages/policy_table.hpp"

#include "runtime/options/table.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace quorate {

namespace options {

namespace {

using std::chrono::milliseconds;

constexpr std::string_view ms_suffix = "_ms";

constexpr bool has_ms_suffix(std::string_view member) {
  return member.size() > ms_suffix.size()
         && member.substr(member.size() - ms_suffix.size()) == ms_suffix;
}

/// Strips the `_ms` suffix: `replace_after_ms` becomes `replace_after`.
constexpr std::string_view setting_name(std::string_view member) {
  return has_ms_suffix(member) ? member.substr(0, member.size() - ms_suffix.size()) : member;
}

template <std::size_t I>
option_spec<membership_policy> option_for_setting() {
  constexpr auto setting = std::get<I>(policy_table);
  const option_labels labels{setting.option_name, setting.field_name, setting.help};
  if constexpr (has_ms_suffix(setting.field_name)) {
    return milliseconds_option<setting.policy_field>(
      labels,
      duration_range_rule(milliseconds{setting.min_value}, milliseconds{setting.max_value}));
  } else if constexpr (std::is_same_v<decltype(setting.policy_field), bool membership_policy::*>) {
    return option<setting.policy_field>(labels, boolean_rule());
  } else {
    auto allowed = count_range_rule(setting.min_value, setting.max_value);
    if (setting.field_name == "min_members")
      allowed.range_description = "0 to the target";
    return option<setting.policy_field>(labels, allowed);
  }
}

template <std::size_t... I>
std::vector<option_spec<membership_policy>> options_for_settings(std::index_sequence<I...>) {
  std::vector<option_spec<membership_policy>> out;
  add_option_group(out, "Members and automation", {option_for_setting<I>()...});
  return out;
}

std::uint64_t numeric_value_of(const option_value& value) {
  if (const auto* duration = std::get_if<milliseconds>(&value))
    return static_cast<std::uint64_t>(duration->count());
  if (const auto* yes = std::get_if<bool>(&value))
    return *yes ? 1 : 0;
  return std::get<std::uint64_t>(value);
}

} // namespace

template <>
const std::vector<option_spec<membership_policy>>& table() {
  static const auto found = options_for_settings(
    std::make_index_sequence<std::tuple_size_v<decltype(policy_table)>>{});
  return found;
}

result<void> check_consistency(const membership_policy& policy,
                               const option_name_formatter& name_of) {
  if (policy.target_members % 2 == 0 && !policy.allow_even)
    return conflict_error(name_of("target") + " is " + std::to_string(policy.target_members)
                          + ", which tolerates no more failures than "
                          + std::to_string(policy.target_members - 1) + "; add "
                          + name_of("allow-even") + " if this is intended.");
  if (policy.min_members > policy.target_members)
    return conflict_error(name_of("min-members") + " is " + std::to_string(policy.min_members)
                          + ", and can't be more than " + name_of("target") + ", which is "
                          + std::to_string(policy.target_members) + '.');
  return {};
}

} // namespace options

std::vector<policy_setting> settings_of(const membership_policy& policy) {
  std::vector<policy_setting> out;
  for (const auto& r : options::table<membership_policy>()) {
    const auto value = r.read(policy);
    out.push_back({options::setting_name(r.labels.member_path), r.labels.member_path, r.labels.help,
                   r.validation_rule.kind, options::numeric_value_of(value),
                   options::format_value(r.validation_rule.kind, value)});
  }
  return out;
}

result<void> set_policy_value(policy_change& change, std::string_view setting,
                              std::string_view value) {
  const auto refusal = [&](const std::string& why) {
    return make_error(errc::invalid_argument, std::string{setting} + ": " + why);
  };
  std::vector<std::string> names;
  for (const auto& r : options::table<membership_policy>()) {
    names.emplace_back(options::setting_name(r.labels.member_path));
    if (names.back() != setting)
      continue;
    auto wanted = options::parse_option_value(r.validation_rule, value);
    if (!wanted)
      return refusal(wanted.error().message);
    if (r.validation_rule.kind == option_kind::count
        && options::numeric_value_of(*wanted) > UINT32_MAX)
      return refusal(options::out_of_range_message(r.validation_rule, *wanted, value));
    membership_policy updated;
    r.write(updated, std::move(*wanted));
    for_each_policy_setting([&](const auto& row) {
      if (row.field_name == r.labels.member_path)
        change.*row.change_field = updated.*row.policy_field;
    });
    return {};
  }
  const auto nearest = quorate::detail::nearest_option(setting, names);
  return make_error(
    errc::invalid_argument,
    "there is no setting " + options::quote_for_message(setting)
      + (nearest.empty() ? "." : "; did you mean " + options::quote_for_message(nearest) + "?"));
}

} // namespace quorate
