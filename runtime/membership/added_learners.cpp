#include "runtime/membership/added_learners.hpp"

#include <algorithm>
#include <cstddef>
#include <string>

namespace quorate::membership {

namespace {

/// Maximum size of the member list that the leader parses, because any client may overwrite the
/// key. Valid lists are shorter.
constexpr std::size_t added_members_bytes_max = std::size_t{256} << 10;

/// Removes the first token and its separator from `text`, and returns the token.
std::string_view take_token(std::string_view& text, char separator) {
  const auto token = text.substr(0, text.find(separator));
  text.remove_prefix(std::min(text.size(), token.size() + 1));
  return token;
}

bool urls_contain_address(std::string_view urls, const std::string& address) {
  while (!urls.empty()) {
    const auto url = take_token(urls, ' ');
    const auto scheme_end = url.find("://");
    if (scheme_end != std::string_view::npos && url.substr(scheme_end + 3) == address)
      return true;
  }
  return false;
}

} // namespace

std::set<node_id> manually_added_learners(const nodes_config& config, std::string_view value) {
  const auto& cluster = config.identity().cluster;
  const auto cluster_id = cluster.high != cluster.low ? cluster.high ^ cluster.low : cluster.high;
  std::set<node_id> found;
  if (value.size() > added_members_bytes_max
      || take_token(value, '\n') != "1 " + std::to_string(cluster_id))
    return found;
  while (!value.empty()) {
    auto line = take_token(value, '\n');
    take_token(line, ' '); // Skip the member id that `member add` returned.
    const auto node = take_token(line, ' ');
    if (take_token(line, ' ') != "learner")
      continue;
    take_token(line, ' '); // Skip the address that the member had before a `member update`.
    for (const auto id : config.learners())
      if (node == "0" ? urls_contain_address(line, config.find(id)->address)
                      : node == std::to_string(id.value))
        found.insert(id);
  }
  return found;
}

} // namespace quorate::membership
