// State shared between a process's connections and its node: the local handshake message and
// information about peers.
#pragma once

#include "quorate/errc.hpp"
#include "quorate/status.hpp"
#include "quorate/types.hpp"
#include "messages/wire.hpp"
#include "runtime/base/tables/metrics.hpp"

#include <algorithm>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace quorate::actors {

/// The handshake message that this process sends. The node adds its storage id, its boot number
/// and, once known, its cluster fingerprint.
///
/// Thread safety: all methods may be called from any thread.
class local_hello {
public:
  explicit local_hello(wire::hello initial) : hello_(std::move(initial)) {
    // nop
  }

  wire::hello get() const {
    const std::lock_guard guard{mutex_};
    return hello_;
  }

  /// Returns false until the node has read its storage; no handshake is possible before then.
  bool has_identity() const {
    const std::lock_guard guard{mutex_};
    return hello_.role != wire::peer_role::node || hello_.storage;
  }

  void set_identity(storage_id storage, boot_number boot, fingerprint cluster) {
    const std::lock_guard guard{mutex_};
    hello_.storage = storage;
    hello_.boot = boot;
    hello_.cluster = cluster;
  }

private:
  mutable std::mutex mutex_;
  wire::hello hello_;
};

/// Counts refused peers by the error code that they got.
///
/// Thread safety: all methods may be called from any thread.
class refused_peer_counts {
public:
  void add(errc code, std::uint64_t count = 1) {
    const std::lock_guard guard{mutex_};
    counts_[code] += count;
  }

  std::vector<counter> counters() const {
    const std::lock_guard guard{mutex_};
    std::vector<counter> out;
    for (const auto& [code, count] : counts_)
      base::append_counter(out, base::metric::connections_refused_total, count,
                           std::string{to_string(code)});
    return out;
  }

private:
  mutable std::mutex mutex_;
  std::map<errc, std::uint64_t> counts_;
};

/// Stores the result of the last attempt to connect to each other node. Recent results are retained
/// after the connection actor has terminated, so that a node that fails to join can report the
/// reason between its attempts, which are a few seconds apart.
///
/// Thread safety: all methods may be called from any thread.
class link_states {
public:
  /// Records the result of a connection attempt; `errc::none` means connected.
  void record_result(const std::string& address, error status) {
    const std::lock_guard guard{mutex_};
    results_by_address_[address] = std::move(status);
    inactive_addresses_.erase(
      std::remove(inactive_addresses_.begin(), inactive_addresses_.end(), address),
      inactive_addresses_.end());
  }

  /// Records that the connection actor for `address` has terminated.
  void mark_inactive(const std::string& address) {
    const std::lock_guard guard{mutex_};
    inactive_addresses_.push_back(address);
    if (inactive_addresses_.size() <= inactive_addresses_max)
      return;
    results_by_address_.erase(inactive_addresses_.front());
    inactive_addresses_.pop_front();
  }

  std::map<std::string, error> get() const {
    const std::lock_guard guard{mutex_};
    return results_by_address_;
  }

private:
  static constexpr std::size_t inactive_addresses_max = 64;

  mutable std::mutex mutex_;
  std::map<std::string, error> results_by_address_;
  std::deque<std::string> inactive_addresses_; ///< Addresses without a connection actor, oldest
                                               ///< first.
};

/// Records the peers that were refused with one error code, such as those of another cluster with
/// the local cluster's name.
///
/// Thread safety: all methods may be called from any thread; set `on_new_refusal` before the first
/// call.
class refused_peer_tracker {
public:
  explicit refused_peer_tracker(errc code) : code_(code) {
    // nop
  }

  /// Called once for each distinct address and error message.
  std::function<void(const error&)> on_new_refusal;

  void add(const std::string& address, const error& failure) {
    if (failure.code != code_)
      return;
    {
      const std::lock_guard guard{mutex_};
      latest_error_ = failure;
      if (reported_.size() >= reported_max || !reported_.emplace(address, failure.message).second)
        return;
      distinct_errors_.push_back(failure);
    }
    if (on_new_refusal)
      on_new_refusal(failure);
  }

  /// Returns the latest error, or `errc::none` if no such peer was seen.
  error latest_error() const {
    const std::lock_guard guard{mutex_};
    return latest_error_;
  }

  /// Returns the errors that `on_new_refusal` has received, oldest first.
  std::vector<error> distinct_errors() const {
    const std::lock_guard guard{mutex_};
    return distinct_errors_;
  }

private:
  static constexpr std::size_t reported_max = 64;

  const errc code_;
  mutable std::mutex mutex_;
  error latest_error_;
  std::set<std::pair<std::string, std::string>> reported_; ///< Pairs of address and error message.
  std::vector<error> distinct_errors_;
};

/// The protocols that this process serves in addition to the native protocol.
///
/// Thread safety: all methods may be called from any thread.
class served_protocol_registry {
public:
  /// Records where `protocol` is served. An empty `location` removes the protocol.
  void set_location(const std::string& protocol, const std::string& location) {
    const std::lock_guard guard{mutex_};
    if (location.empty())
      locations_.erase(protocol);
    else
      locations_[protocol] = location;
  }

  /// Returns where the protocol is served, or an empty string if it isn't served.
  std::string location_of(const std::string& protocol) const {
    const std::lock_guard guard{mutex_};
    const auto found = locations_.find(protocol);
    return found != locations_.end() ? found->second : std::string{};
  }

  std::vector<served_protocol> get() const {
    const std::lock_guard guard{mutex_};
    std::vector<served_protocol> out;
    out.reserve(locations_.size());
    for (const auto& [protocol, location] : locations_)
      out.push_back({protocol, location});
    return out;
  }

private:
  mutable std::mutex mutex_;
  std::map<std::string, std::string> locations_;
};

/// State that a process's connections share with its node.
struct shared_peer_state {
  std::shared_ptr<local_hello> own_hello;
  std::shared_ptr<refused_peer_counts> refusal_counts = std::make_shared<refused_peer_counts>();
  std::shared_ptr<link_states> links = std::make_shared<link_states>();
  std::shared_ptr<refused_peer_tracker> foreign_clusters = std::make_shared<refused_peer_tracker>(
    errc::foreign_cluster);
  std::shared_ptr<refused_peer_tracker> unsupported_peers = std::make_shared<refused_peer_tracker>(
    errc::protocol_unsupported);
  std::shared_ptr<served_protocol_registry>
    protocols = std::make_shared<served_protocol_registry>();
  /// The local node's current Raft term, which `node::term_source` exposes to other threads.
  std::shared_ptr<std::atomic<term>> local_term = std::make_shared<std::atomic<term>>(term{});
};

} // namespace quorate::actors
