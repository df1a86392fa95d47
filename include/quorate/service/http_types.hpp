// Value types of the HTTP server that are part of the service API.
#pragma once

#include <cstdint>
#include <string>
#include <utility>
#include <vector>

namespace quorate::web {

using headers = std::vector<std::pair<std::string, std::string>>;

struct response {
  int status = 200;
  std::string content_type = "application/json";
  std::string body;
  headers fields{}; ///< Extra headers; the server adds Content-Length, Date and the like.
};

/// Counts of connections and requests since the server started.
struct server_counts {
  std::uint64_t accepted = 0;
  std::uint64_t answered = 0;    ///< Requests whose response was sent.
  std::uint64_t timed_out = 0;   ///< Connections that timed out during a request or a response.
  std::uint64_t crowded_out = 0; ///< Connections that were closed because the server was full.
  /// Requests and responses that were delayed or refused because a byte budget was exhausted.
  std::uint64_t over_budget = 0;
};

} // namespace quorate::web
