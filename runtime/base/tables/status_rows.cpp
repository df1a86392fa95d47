#include "runtime/base/tables/status_rows.hpp"

#include "runtime/base/tables/metrics.hpp"

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

namespace {

error wait_reason_from_counters(const std::vector<counter>& rows) {
  for (const auto& row : rows)
    if (row.name == name_of(base::metric::waits_for) && row.value <= UINT16_MAX)
      return make_error(static_cast<errc>(row.value), row.label);
  return {};
}

/// Parses labels of the form "<protocol> <address>".
std::vector<served_protocol> protocols_from_counters(const std::vector<counter>& rows) {
  std::vector<served_protocol> out;
  for (const auto& row : rows) {
    const auto space = row.label.find(' ');
    if (row.name == name_of(base::metric::serves) && space != std::string::npos)
      out.push_back({row.label.substr(0, space), row.label.substr(space + 1)});
  }
  return out;
}

} // namespace

error waits_for(const node_status& x) {
  return x.waits_for.code != errc::none ? x.waits_for : wait_reason_from_counters(x.counters);
}

std::string served_at(const node_status& x, std::string_view protocol) {
  for (const auto& each : x.serves.empty() ? protocols_from_counters(x.counters) : x.serves)
    if (each.protocol == protocol)
      return each.at;
  return {};
}

namespace base {

void add_legacy_counter_rows(node_status& status) {
  for (const auto& each : status.serves)
    append_counter(status.counters, metric::serves, 1, each.protocol + ' ' + each.at);
  if (status.waits_for.code != errc::none)
    append_counter(status.counters, metric::waits_for,
                   static_cast<std::uint64_t>(status.waits_for.code), status.waits_for.message);
}

void read_legacy_counter_rows(node_status& x) {
  x.waits_for = wait_reason_from_counters(x.counters);
  x.serves = protocols_from_counters(x.counters);
}

} // namespace base

} // namespace quorate
