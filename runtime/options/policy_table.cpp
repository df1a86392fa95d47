#include "messages/policy_table.hpp"

#include "runtime/options/table.hpp"

#include <algorithm>
#include <cstddef>
#include <utility>

namespace quorate {

namespace options {

namespace {

using std::chrono::milliseconds;

constexpr std::string_view ms_ending = "_ms";

constexpr bool is_duration(std::string_view member) {
  return member.size() > ms_ending.size()
         && member.substr(member.size() - ms_ending.size()) == ms_ending;
}

/// `replace_after` of `replace_after_ms`.
constexpr std::string_view knob_name(std::string_view member) {
  return is_duration(member) ? member.substr(0, member.size() - ms_ending.size()) : member;
}

template <std::size_t I>
row<membership_policy> option_of_knob() {
  constexpr auto knob = std::get<I>(policy_rows);
  const row_words words{knob.option, knob.member, knob.help};
  if constexpr (is_duration(knob.member)) {
    return option_in_ms<knob.value>(
      words, duration_between(milliseconds{knob.least}, milliseconds{knob.most}));
  } else if constexpr (std::is_same_v<decltype(knob.value), bool membership_policy::*>) {
    return option<knob.value>(words, flag());
  } else {
    auto allowed = count_between(knob.least, knob.most);
    if (knob.member == "min_members")
      allowed.note = "0 to the target";
    return option<knob.value>(words, allowed);
  }
}

template <std::size_t... I>
std::vector<row<membership_policy>> options_of_knobs(std::index_sequence<I...>) {
  std::vector<row<membership_policy>> out;
  add_group(out, "Members and automation", {option_of_knob<I>()...});
  return out;
}

std::uint64_t number_of(const option_value& value) {
  if (const auto* duration = std::get_if<milliseconds>(&value))
    return static_cast<std::uint64_t>(duration->count());
  if (const auto* yes = std::get_if<bool>(&value))
    return *yes ? 1 : 0;
  return std::get<std::uint64_t>(value);
}

} // namespace

template <>
const std::vector<row<membership_policy>>& table() {
  static const auto found = options_of_knobs(
    std::make_index_sequence<std::tuple_size_v<decltype(policy_rows)>>{});
  return found;
}

result<void> check_together(const membership_policy& x, const naming& called) {
  if (x.target_members % 2 == 0 && !x.allow_even)
    return disagreement(called("target") + " is " + std::to_string(x.target_members)
                        + ", which tolerates no more failures than "
                        + std::to_string(x.target_members - 1) + "; add " + called("allow-even")
                        + " if this is intended.");
  if (x.min_members > x.target_members)
    return disagreement(called("min-members") + " is " + std::to_string(x.min_members)
                        + ", and can't be more than " + called("target") + ", which is "
                        + std::to_string(x.target_members) + '.');
  return {};
}

} // namespace options

std::vector<policy_knob> knobs_of(const membership_policy& policy) {
  std::vector<policy_knob> out;
  for (const auto& r : options::table<membership_policy>()) {
    const auto value = r.read(policy);
    out.push_back({options::knob_name(r.words.member), r.words.member, r.words.help, r.allowed.kind,
                   options::number_of(value), options::show_value(r.allowed.kind, value)});
  }
  return out;
}

result<void> turn(policy_change& change, std::string_view knob, std::string_view value) {
  const auto refusal = [&](const std::string& why) {
    return make_error(errc::invalid_argument, std::string{knob} + ": " + why);
  };
  std::vector<std::string> names;
  for (const auto& r : options::table<membership_policy>()) {
    names.emplace_back(options::knob_name(r.words.member));
    if (names.back() != knob)
      continue;
    auto wanted = options::read_value(r.allowed, value);
    if (!wanted)
      return refusal(wanted.error().message);
    if (r.allowed.kind == option_kind::count && options::number_of(*wanted) > UINT32_MAX)
      return refusal(options::out_of_range(r.allowed, *wanted, value));
    membership_policy turned;
    r.write(turned, std::move(*wanted));
    for_each_knob([&](const auto& row) {
      if (row.member == r.words.member)
        change.*row.change = turned.*row.value;
    });
    return {};
  }
  const auto nearest = nearest_option(knob, names);
  return make_error(
    errc::invalid_argument,
    "there is no setting " + options::in_quotes(knob)
      + (nearest.empty() ? "." : "; did you mean " + options::in_quotes(nearest) + "?"));
}

} // namespace quorate
