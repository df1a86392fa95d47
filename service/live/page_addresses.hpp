// The addresses at which other nodes show the live page, for links to them.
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

/// Thread safety: none. The destructor waits for requests that are on their way.
class page_addresses {
public:
  /// `http_of` returns where a node answers HTTP. It may block for a second or two, and be empty.
  explicit page_addresses(std::function<result<std::string>(const node_record&)> lookup);

  /// `host:port` of all members and learners but `self`, as far as it is known by now. Requests the
  /// others without waiting for them.
  std::map<node_id, std::string> find(const std::vector<node_row>& rows, node_id self,
                                      std::chrono::steady_clock::time_point now);

private:
  struct entry {
    std::string address; ///< The latest answer, also if the node is silent now.
    std::chrono::steady_clock::time_point requested;
    std::future<result<std::string>> reply;
  };

  void request(const node_record& node, std::chrono::steady_clock::time_point now);

  const std::function<result<std::string>(const node_record&)> lookup_;
  std::map<node_id, entry> entries_;
};

} // namespace quorate::service
