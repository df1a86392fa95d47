#include "runtime/health/certificate_counters.hpp"

#include "quorate/health.hpp"
#include "runtime/base/tables/metrics.hpp"

#include <algorithm>
#include <limits>
#include <utility>

namespace quorate {

namespace {

std::string take_label_word(std::string_view& text) {
  const auto length = std::min(text.find(' '), text.size());
  std::string word{text.substr(0, length)};
  text.remove_prefix(std::min(length + 1, text.size()));
  return word;
}

} // namespace

void health::append_certificate_counter(std::vector<counter>& to,
                                        const certificate_in_use& certificate) {
  base::append_counter(
    to, base::metric::certificate_in_use,
    static_cast<std::uint64_t>(std::max<std::int64_t>(certificate.not_after_s, 0)),
    certificate.port + ' ' + certificate.kind + ' ' + certificate.serial + ' '
      + certificate.subject);
}

std::vector<certificate_in_use> certificates_of(const node_status& status) {
  constexpr std::uint64_t time_max = std::numeric_limits<std::int64_t>::max();
  std::vector<certificate_in_use> out;
  for (const auto& each : status.counters) {
    if (each.name != base::name_of(base::metric::certificate_in_use))
      continue;
    std::string_view label = each.label;
    auto& certificate = out.emplace_back();
    certificate.port = take_label_word(label);
    certificate.kind = take_label_word(label);
    certificate.serial = take_label_word(label);
    certificate.subject = label;
    certificate.not_after_s = static_cast<std::int64_t>(std::min(each.value, time_max));
  }
  return out;
}

node_certificates certificates_of(const node_record& node, const result<node_status>& reply) {
  node_certificates out{node.name, {}};
  auto& [items, failure] = out.certificates;
  if (!reply)
    failure = reply.error();
  else if (reply->id != node.id)
    failure = make_error(errc::unreachable, "A different node responds at its address.");
  else
    items = certificates_of(*reply);
  return out;
}

} // namespace quorate
