// In-memory transport for shard calls between the simulated processes of a `local_cluster`.
#pragma once

#include "actors/network/calls/call_connection.hpp"
#include "actors/process/callbacks/callback_queue.hpp"

#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <string>
#include <utility>

namespace quorate::api {

/// A registry of call receivers by process name, which also serves as the address.
///
/// Thread safety: all methods may be called from any thread.
class in_process_callee_registry {
public:
  /// Registers a process. `queue` delivers its incoming events in order.
  void add(const std::string& process, std::weak_ptr<network::call_event_listener> events,
           std::shared_ptr<callback_queue> queue);

  struct callee {
    std::weak_ptr<network::call_event_listener> listener;
    std::shared_ptr<callback_queue> delivery_queue; ///< Null if the process is unknown.
  };
  callee find(const std::string& process) const;
  calls::caller_id next_caller_id() {
    const std::lock_guard guard{mutex_};
    return calls::caller_id{++last_caller_id_};
  }

private:
  mutable std::mutex mutex_; ///< Guards the members below.
  std::map<std::string, callee> callees_;
  std::uint64_t last_caller_id_ = 0;
};

/// The connections of one simulated process. They never fail.
///
/// Thread safety: all methods may be called from any thread.
class in_process_transport final : public network::call_transport {
public:
  in_process_transport(std::string process, std::shared_ptr<in_process_callee_registry> callees)
    : process_(std::move(process)),
      callees_(std::move(callees)) {
    // nop
  }

  void connect(const std::string& address, const std::string& process) override;
  std::shared_ptr<network::call_connection> find(const std::string& address) const override;

private:
  const std::string process_;
  const std::shared_ptr<in_process_callee_registry> callees_;
  mutable std::mutex mutex_; ///< Guards `open_connections_`.
  std::map<std::string, std::shared_ptr<network::call_connection>> open_connections_;
};

} // namespace quorate::api
