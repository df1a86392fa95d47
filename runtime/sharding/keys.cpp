#include "runtime/sharding/keys.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <array>
#include <utility>

namespace quorate::sharding {

namespace {

/// Shard numbers are zero-padded, so that keys sort numerically.
constexpr std::size_t shard_number_digits = 4;

std::string padded_number(std::uint32_t number) {
  auto text = std::to_string(number);
  return std::string(shard_number_digits - std::min(shard_number_digits, text.size()), '0') + text;
}

std::optional<std::uint32_t> read_shard_number(std::string_view text) {
  const auto number = text.size() == shard_number_digits ? parse_decimal(text) : std::nullopt;
  return number ? std::optional{static_cast<std::uint32_t>(*number)} : std::nullopt;
}

/// Returns `text` without `prefix`, or nullopt if it doesn't start with it.
std::optional<std::string_view> without_prefix(std::string_view text, std::string_view prefix) {
  if (text.substr(0, prefix.size()) != prefix)
    return std::nullopt;
  return text.substr(prefix.size());
}

std::optional<shard_key> parse_process_key(shard_key_kind kind, std::string_view part) {
  auto name = unescape_name(part);
  return name ? std::optional{shard_key{kind, std::move(*name), 0}} : std::nullopt;
}

/// Parses `REPORTER/PROCESS`.
std::optional<shard_key> parse_unreachable_report_key(std::string_view part) {
  const auto slash = part.find('/');
  if (slash == std::string_view::npos)
    return std::nullopt;
  auto reporter = unescape_name(part.substr(0, slash));
  auto process = unescape_name(part.substr(slash + 1));
  if (!reporter || !process)
    return std::nullopt;
  return shard_key{shard_key_kind::unreachable, std::move(*process), 0, std::move(*reporter)};
}

} // namespace

// -- names ----------------------------------------------------------------------------------------

std::string processes_prefix() {
  return std::string{kv::process_key_prefix};
}

std::string key_of_process(std::string_view name) {
  return processes_prefix() + escape_name(name);
}

std::string key_of_announcement(std::string_view name) {
  return key_of_process(name) + std::string{kv::announcement_key_suffix};
}

// -- shards ---------------------------------------------------------------------------------------

shard_keys::shard_keys(std::string_view name)
  : prefix_(std::string{kv::shard_set_keys} + escape_name(name) + '/') {
  // nop
}

std::string shard_keys::assignment_key(std::string_view process, std::uint32_t number) const {
  return assignments_prefix(process) + padded_number(number);
}

std::string shard_keys::health_report_key(shard_key_kind kind, std::string_view process) const {
  if (kind == shard_key_kind::troubled_entities)
    return std::string{kv::entity_keys} + prefix_.substr(kv::shard_set_keys.size())
           + std::string{kv::entity_report_folder} + escape_name(process);
  const auto found = std::find_if(health_report_folders.begin(), health_report_folders.end(),
                                  [kind](const auto& x) { return x.first == kind; });
  QUORATE_CHECK(found != health_report_folders.end(), static_cast<int>(kind));
  return prefix_ + found->second + escape_name(process);
}

std::string shard_keys::ownership_key(std::uint32_t number) const {
  return ownership_prefix() + padded_number(number);
}

kv::key_range shard_keys::members_range(restriction passed) const {
  auto out = kv::prefix_range(members_prefix());
  if (passed != restriction::none)
    out.from = restriction_key(passed) + '\0';
  return out;
}

kv::key_range shard_keys::ownership_and_member_range() const {
  return {ownership_prefix(), kv::prefix_range(members_prefix()).to};
}

std::optional<shard_key> shard_keys::parse(std::string_view key) const {
  const auto rest = without_prefix(key, prefix_);
  if (!rest)
    return std::nullopt;
  if (*rest == "count")
    return shard_key{shard_key_kind::layout, {}, 0};
  if (*rest == "step")
    return shard_key{shard_key_kind::plan_version, {}, 0};
  if (const auto number = without_prefix(*rest, "held/")) {
    const auto held = read_shard_number(*number);
    return held ? std::optional{shard_key{shard_key_kind::ownership, {}, *held}} : std::nullopt;
  }
  if (const auto part = without_prefix(*rest, "assigned/")) {
    const auto slash = part->find('/');
    if (slash == std::string_view::npos)
      return std::nullopt;
    auto out = parse_process_key(shard_key_kind::assignment, part->substr(0, slash));
    const auto number = read_shard_number(part->substr(slash + 1));
    if (!out || !number)
      return std::nullopt;
    out->shard_number = *number;
    return out;
  }
  if (const auto part = without_prefix(*rest, "unreachable/"))
    return parse_unreachable_report_key(*part);
  constexpr std::array kinds{std::pair{"quota/", shard_key_kind::quota},
                             std::pair{"evicted/", shard_key_kind::evicted},
                             std::pair{"member/", shard_key_kind::member},
                             std::pair{"heir/", shard_key_kind::successor},
                             std::pair{"deaths/", shard_key_kind::death_count},
                             std::pair{"host/", shard_key_kind::host},
                             std::pair{"liveness/", shard_key_kind::liveness_check}};
  for (const auto& [folder, kind] : kinds)
    if (const auto part = without_prefix(*rest, folder))
      return parse_process_key(kind, *part);
  for (const auto& [kind, folder] : health_report_folders)
    if (const auto part = without_prefix(*rest, folder))
      return parse_process_key(kind, *part);
  return std::nullopt;
}

// -- values ---------------------------------------------------------------------------------------

std::string to_text(const shard_layout& layout) {
  return std::to_string(layout.count) + (layout.hash == shard_hash::mixed ? " mixed" : "")
         + (layout.restricted != restriction::none ? " restricted" : "")
         + (layout.restricted == restriction::evicted_reminders ? " reminders" : "")
         + (layout.restricted == restriction::sql ? " sql" : "");
}

std::optional<shard_layout> parse_layout(std::string_view text) {
  const auto space = text.find(' ');
  const auto count = parse_decimal(text.substr(0, space));
  if (!count || *count == 0 || *count > limits::shards_max)
    return std::nullopt;
  const shard_layout out{static_cast<std::uint32_t>(*count),
                         text.find(" mixed") != text.npos ? shard_hash::mixed : shard_hash::fnv1a,
                         text.contains(" sql")                   ? restriction::sql
                         : text.find(" reminders") != text.npos  ? restriction::evicted_reminders
                         : text.find(" restricted") != text.npos ? restriction::database
                                                                 : restriction::none};
  return to_text(out) == text ? std::optional{out} : std::nullopt;
}

std::string to_text(const member_value& x) {
  return std::to_string(x.weight) + ' ' + (x.address.empty() ? "-" : x.address) + ' ' + x.user_data;
}

std::optional<member_value> parse_member_value(std::string_view text) {
  const auto space = text.find(' ');
  const auto next = space != std::string_view::npos ? text.find(' ', space + 1) : space;
  const auto weight = parse_decimal(text.substr(0, space));
  if (next == std::string_view::npos || next == space + 1 || !weight || *weight > UINT32_MAX)
    return std::nullopt;
  const auto address = text.substr(space + 1, next - space - 1);
  return member_value{static_cast<std::uint32_t>(*weight),
                      std::string{address == "-" ? std::string_view{} : address},
                      std::string{text.substr(next + 1)}};
}

} // namespace quorate::sharding
