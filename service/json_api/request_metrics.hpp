// Counts and times the requests of the JSON APIs.
#pragma once

#include "service/metrics.hpp"

#include <chrono>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <tuple>
#include <vector>

namespace quorate::service {

/// The labels come from the route table, never from a request, so the series are bounded.
///
/// Thread safety: all methods may be called from any thread.
class request_metrics {
public:
  /// Creates a series with the count zero, so that Prometheus sees its first increase.
  void declare(std::string_view api, std::string_view set, std::string_view message, int status);
  void add(std::string_view api, std::string_view set, std::string_view message, int status,
           std::chrono::duration<double> took);
  std::vector<request_series> snapshot() const;

private:
  request_series& series_of(std::string_view api, std::string_view set, std::string_view message,
                            int status);

  mutable std::mutex mutex_;
  std::map<std::tuple<std::string, std::string, std::string, int>, request_series, std::less<>>
    series_;
};

} // namespace quorate::service
