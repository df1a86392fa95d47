#include "service/etcd/rpc/announcements.hpp"

#include "service/etcd/rpc/headers.hpp"

#include <quorate/endpoint.hpp>

#include <algorithm>
#include <array>
#include <cstddef>
#include <iterator>
#include <locale>
#include <optional>
#include <sstream>

namespace quorate::etcd {

namespace {

/// Maximum number of peer URLs per member. A member needs only one URL per network.
constexpr std::size_t peer_urls_max = 8;
/// Maximum number of announcements that are parsed; more than the total number of members, learners
/// and listed spares.
constexpr std::size_t announcements_max = 64;

constexpr std::array<std::string_view, 3> addition_kind_names{"member", "extra_member", "learner"};
constexpr auto no_address_placeholder = "-";

bool is_peer_url(std::string_view url) {
  const auto scheme = url.substr(0, url.find("://"));
  if (scheme.size() == url.size() || (scheme != "http" && scheme != "https"))
    return false;
  const auto at = parse_endpoint(url.substr(scheme.size() + 3));
  return at && !at->host.empty() && at->port != 0;
}

/// Returns the header line: the format version and the cluster id.
std::string header_line(std::uint64_t cluster) {
  return "1 " + std::to_string(cluster) + '\n';
}

std::optional<member_announcement> parse_announcement(const std::string& line) {
  std::istringstream fields{line};
  fields.imbue(std::locale::classic());
  member_announcement out;
  std::string kind;
  if (!(fields >> out.member_id >> out.node.value >> kind >> out.previous_address))
    return std::nullopt;
  out.peer_urls.assign(std::istream_iterator<std::string>{fields}, {});
  const auto* known = std::find(addition_kind_names.begin(), addition_kind_names.end(), kind);
  const bool has_started = out.node && out.peer_urls.empty();
  const bool is_added = out.member_id
                        == provisional_member_id(static_cast<std::uint32_t>(out.member_id));
  if (known == addition_kind_names.end() || !(has_started || are_valid_peer_urls(out.peer_urls))
      || !(is_added || (out.member_id == 0 && out.node)))
    return std::nullopt;
  out.kind = static_cast<member_addition_kind>(known - addition_kind_names.begin());
  if (out.previous_address == no_address_placeholder)
    out.previous_address.clear();
  return out;
}

} // namespace

bool are_valid_peer_urls(const std::vector<std::string>& urls) {
  return !urls.empty() && urls.size() <= peer_urls_max
         && std::all_of(urls.begin(), urls.end(), is_peer_url);
}

std::string address_of(const std::string& peer_url) {
  const auto scheme = peer_url.find("://");
  auto out = scheme == std::string::npos ? peer_url : peer_url.substr(scheme + 3);
  if (!out.empty() && out.back() == '/')
    out.pop_back();
  return out;
}

std::string format_announcements(const std::vector<member_announcement>& all,
                                 std::uint64_t cluster) {
  if (all.empty())
    return {};
  auto out = header_line(cluster);
  for (const auto& each : all) {
    out += std::to_string(each.member_id) + ' ' + std::to_string(each.node.value) + ' ';
    out += addition_kind_names.at(static_cast<std::size_t>(each.kind));
    out += ' ' + (each.previous_address.empty() ? no_address_placeholder : each.previous_address);
    for (const auto& url : each.peer_urls)
      out += ' ' + url;
    out += '\n';
  }
  return out;
}

std::vector<member_announcement> parse_announcements(std::string_view text, std::uint64_t cluster) {
  std::vector<member_announcement> out;
  const auto head = header_line(cluster);
  if (text.substr(0, head.size()) != head)
    return out;
  std::istringstream lines{std::string{text.substr(head.size())}};
  for (std::string line; out.size() < announcements_max && std::getline(lines, line);)
    if (auto next = parse_announcement(line))
      out.push_back(*std::move(next));
  return out;
}

} // namespace quorate::etcd
