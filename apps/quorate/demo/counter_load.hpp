// Requests to durable entities, which continue while the demo changes the cluster.
#pragma once

#include "quorate/durable.hpp"
#include "apps/quorate/demo/verdict.hpp"

#include <atomic>
#include <cstddef>
#include <mutex>
#include <optional>
#include <thread>
#include <vector>

namespace quorate::app {

/// Hosts durable counters, and runs one caller for each. A caller increments its counter, and
/// counts the confirmations without looking at the counter's value.
///
/// Thread safety: not thread-safe.
class counter_load {
public:
  explicit counter_load(client store);
  counter_load(const counter_load&) = delete;
  counter_load& operator=(const counter_load&) = delete;
  ~counter_load();

  /// Waits until the callers have made progress since this call, or until a request has failed.
  request_counts await_progress() const;
  /// Stops the callers and the host. A new host then loads the counters from the store.
  request_counts finish();

private:
  void run_caller(std::size_t index);
  result<void> read_stored_counts();
  void stop_callers();
  request_counts counts() const;

  client store_;
  std::optional<durable_entities> host_;
  mutable std::mutex mutex_; ///< Guards `counts_` while the callers run.
  request_counts counts_;
  std::atomic<bool> is_stopping_{false};
  std::vector<std::thread> callers_;
};

} // namespace quorate::app
