#include "service/json_api/request_metrics.hpp"

#include <algorithm>

namespace quorate::service {

/// The caller holds the lock.
request_series& request_metrics::series_of(std::string_view api, std::string_view set,
                                           std::string_view message, int status) {
  const std::tuple labels{api, set, message, status};
  if (const auto found = series_.find(labels); found != series_.end())
    return found->second;
  return series_
    .emplace(labels,
             request_series{std::string{api}, std::string{set}, std::string{message}, status})
    .first->second;
}

void request_metrics::declare(std::string_view api, std::string_view set, std::string_view message,
                              int status) {
  const std::lock_guard guard{mutex_};
  series_of(api, set, message, status);
}

void request_metrics::add(std::string_view api, std::string_view set, std::string_view message,
                          int status, std::chrono::duration<double> took) {
  const auto& bounds = request_series::bounds_s;
  const auto bucket = std::lower_bound(bounds.begin(), bounds.end(), took.count()) - bounds.begin();
  const std::lock_guard guard{mutex_};
  auto& series = series_of(api, set, message, status);
  ++series.counts.at(static_cast<std::size_t>(bucket));
  series.total_s += took.count();
}

std::vector<request_series> request_metrics::snapshot() const {
  const std::lock_guard guard{mutex_};
  std::vector<request_series> out;
  out.reserve(series_.size());
  for (const auto& [labels, series] : series_)
    out.push_back(series);
  return out;
}

} // namespace quorate::service
