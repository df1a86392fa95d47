// Finds the set that a path names, also if only other processes host that set.
#pragma once

#include "service/durable/served_set.hpp"

#include <quorate/client.hpp>
#include <quorate/durable.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <set>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::service {

/// The sets that a port serves.
struct port_reach {
  std::vector<const durable_entities*> hosted{}; ///< Must outlive the port.
  std::set<std::string> others{};                ///< The sets of other services.
};

/// Thread safety: `find` may be called from any thread.
class set_directory {
public:
  set_directory(client store, const port_reach& reach);

  /// Returns the served set with the longest name for which `path` starts with `/SET/`, or a set
  /// without entities. Connects to a set at its first use. Blocks.
  result<served_set> find(std::string_view path);

private:
  using set_map = std::map<std::string, served_set, std::less<>>;

  set_map::iterator find_name(std::string_view path);
  result<void> refresh_names();
  result<void> connect(const std::string& name, served_set& set);

  const client store_;
  std::mutex mutex_; ///< Guards the following members.
  set_map sets_;     ///< Without entities until the set is connected.
  std::set<std::string> existing_;
  std::deque<durable_entities> connected_;
  std::chrono::steady_clock::time_point names_read_at_{};
};

} // namespace quorate::service
