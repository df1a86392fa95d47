#include "etcd/rpc/announcements.hpp"

#include "etcd/rpc/headers.hpp"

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

/// A member has one for each network.
constexpr std::size_t urls_max = 8;
/// Members, learners and the spares that are listed are fewer together.
constexpr std::size_t announcements_max = 64;

constexpr std::array<std::string_view, 3> kind_words{"member", "extra_member", "learner"};
constexpr auto no_address = "-";

bool is_peer_url(std::string_view url) {
  const auto scheme = url.substr(0, url.find("://"));
  if (scheme.size() == url.size() || (scheme != "http" && scheme != "https"))
    return false;
  const auto at = parse_endpoint(url.substr(scheme.size() + 3));
  return at && !at->host.empty() && at->port != 0;
}

/// The format, and the cluster.
std::string first_line(std::uint64_t cluster) {
  return "1 " + std::to_string(cluster) + '\n';
}

std::optional<announcement> announcement_in(const std::string& line) {
  std::istringstream words{line};
  words.imbue(std::locale::classic());
  announcement out;
  std::string kind;
  if (!(words >> out.number >> out.node.value >> kind >> out.moves_from))
    return std::nullopt;
  out.urls.assign(std::istream_iterator<std::string>{words}, {});
  const auto* known = std::find(kind_words.begin(), kind_words.end(), kind);
  const bool has_started = out.node && out.urls.empty();
  const bool is_added = out.number == announced_number(static_cast<std::uint32_t>(out.number));
  if (known == kind_words.end() || !(has_started || are_peer_urls(out.urls))
      || !(is_added || (out.number == 0 && out.node)))
    return std::nullopt;
  out.kind = static_cast<added_as>(known - kind_words.begin());
  if (out.moves_from == no_address)
    out.moves_from.clear();
  return out;
}

} // namespace

bool are_peer_urls(const std::vector<std::string>& urls) {
  return !urls.empty() && urls.size() <= urls_max
         && std::all_of(urls.begin(), urls.end(), is_peer_url);
}

std::string address_of(const std::string& peer_url) {
  const auto scheme = peer_url.find("://");
  auto out = scheme == std::string::npos ? peer_url : peer_url.substr(scheme + 3);
  if (!out.empty() && out.back() == '/')
    out.pop_back();
  return out;
}

std::string to_text(const std::vector<announcement>& all, std::uint64_t cluster) {
  if (all.empty())
    return {};
  auto out = first_line(cluster);
  for (const auto& each : all) {
    out += std::to_string(each.number) + ' ' + std::to_string(each.node.value) + ' ';
    out += kind_words.at(static_cast<std::size_t>(each.kind));
    out += ' ' + (each.moves_from.empty() ? no_address : each.moves_from);
    for (const auto& url : each.urls)
      out += ' ' + url;
    out += '\n';
  }
  return out;
}

std::vector<announcement> announcements_in(std::string_view text, std::uint64_t cluster) {
  std::vector<announcement> out;
  const auto head = first_line(cluster);
  if (text.substr(0, head.size()) != head)
    return out;
  std::istringstream lines{std::string{text.substr(head.size())}};
  for (std::string line; out.size() < announcements_max && std::getline(lines, line);)
    if (auto next = announcement_in(line))
      out.push_back(*std::move(next));
  return out;
}

} // namespace quorate::etcd
