// Fills a set's indexes in the background, once every host of the set maintains them (ADR 66).
//
// A fill makes each entity, and each entity that the index lists, send its current key. That is
// right at any time and in any order, so fills may overlap or be interrupted.
//
// Thread safety: `stop` may be called from any thread.
#pragma once

#include "quorate/durable.hpp"
#include "actors/durable/index_set.hpp"
#include "platform/task_pool.hpp"

#include <atomic>
#include <chrono>
#include <functional>
#include <string>
#include <vector>

namespace quorate::api {

class index_filler {
public:
  struct index {
    std::string name;
    std::string key_layout;
    broadcaster send;           ///< To the index's partitions.
    bool was_neglected = false; ///< The last check has found an owner without the index.
    std::chrono::steady_clock::time_point retry_at{};
  };
  struct settings {
    std::string set;
    std::string process;
    broadcaster send; ///< To the set's entities.
    std::vector<index> indexes{};
    std::function<void(const error&)> log{}; ///< Progress has the code `none`.
  };

  index_filler(client store, settings options);
  index_filler(const index_filler&) = delete;
  index_filler& operator=(const index_filler&) = delete;
  /// Waits for the requests in flight.
  ~index_filler() {
    stop();
  }

  /// Doesn't block.
  void stop() noexcept {
    is_stopped_ = true;
  }

private:
  struct host_census {
    bool has_other_owner = false; ///< A process without the index owns a shard.
    bool has_other_host = false;
    bool is_own_turn = false; ///< This process is the oldest host.
  };

  void check_all(std::chrono::milliseconds interval);
  result<bool> check(index& checked);
  result<host_census> count_hosts(const std::string& index_set) const;
  result<durable::index_status> read_wanted_status(const index& checked) const;
  result<bool> fill(const index& filled, durable::index_status status);
  result<void> refresh_listed(const index& filled) const;
  result<std::uint64_t> refresh_all() const;
  result<void> await_updates(const index& filled) const;
  std::vector<result<std::string>> refresh(const std::vector<std::string>& keys) const;

  client store_;
  settings options_;
  std::atomic<bool> is_stopped_{false};
  platform::task_pool thread_{"q.index"}; ///< Declared last, because its task uses the members.
};

} // namespace quorate::api
