// Caches the dashboard addresses of other nodes, so that this node's dashboard can link to them.
#pragma once

#include <quorate/membership.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <chrono>
#include <functional>
#include <future>
#include <map>
#include <string>
#include <vector>

namespace quorate::service {

/// Thread safety: not thread-safe. The destructor waits for in-flight requests.
class dashboard_address_cache {
public:
  /// `lookup` returns a node's HTTP address, and may block for a second or two. It may be empty.
  explicit dashboard_address_cache(std::function<result<std::string>(const node_record&)> lookup);

  /// Returns the cached `host:port` of all members and learners except `self`. Requests missing
  /// addresses in the background.
  std::map<node_id, std::string> find(const std::vector<node_row>& rows, node_id self,
                                      std::chrono::steady_clock::time_point now);

private:
  struct entry {
    std::string address; ///< The last known address, kept while the node is unresponsive.
    std::chrono::steady_clock::time_point requested_at;
    std::future<result<std::string>> reply;
  };

  void refresh_address_if_due(const node_record& node, std::chrono::steady_clock::time_point now);

  const std::function<result<std::string>(const node_record&)> lookup_;
  std::map<node_id, entry> entries_;
};

} // namespace quorate::service
