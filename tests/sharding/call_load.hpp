// Generates and handles numbered shard calls for `shard_worker`. Prints one line when a call is
// handled, with the owner's fencing token, and one when its caller gets the result:
//
//   handled key3 n1.4711 17 42
//   answered key3 n1.4711 17
//
// A failed call prints the error's name instead of `answered`. check_calls reads these lines. The
// handlers of `ping` and `pong` call each other.
//
// Chains are calls whose handlers work for 20 ms to 2 s each, and call up to two further keys. The
// caller prints `chain ok`, or `chain` and the error.
#pragma once

#include <quorate/shards.hpp>

#include <atomic>
#include <cstddef>
#include <string>
#include <thread>
#include <utility>
#include <vector>

/// Keeps several calls in flight for each of several keys.
///
/// Thread safety: `handle_call` may be called from any thread.
class call_load {
public:
  /// `caller` must be unique for each process.
  explicit call_load(std::string caller) : caller_(std::move(caller)) {
    // nop
  }

  /// Replies immediately or after a delay, depending on the call's number.
  void handle_call(quorate::incoming_call call) const;

  /// Starts generating calls. The shard set must stay alive until it is drained.
  void start(const quorate::shards& all, bool has_chains);
  /// Stops the load, and waits for all calls to complete.
  void stop();

private:
  void run(const quorate::shards& set) const;
  void run_chains(const quorate::shards& set, std::size_t lane) const;
  void handle_chain(quorate::incoming_call call) const;

  const std::string caller_;
  std::atomic<const quorate::shards*> shard_set_{nullptr};
  std::atomic<bool> should_stop_{false};
  std::vector<std::thread> threads_;
};
