// Generates and handles numbered shard calls for `shard_worker`. Prints one line when a call is
// handled, with the owner's fencing token, and one when its caller gets the result:
//
//   handled key3 n1.4711 17 42
//   answered key3 n1.4711 17
//
// A failed call prints the error's name instead of `answered`. check_calls reads these lines. The
// handlers of `ping` and `pong` call each other.
#pragma once

#include <quorate/shards.hpp>

#include <atomic>
#include <string>
#include <thread>
#include <utility>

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
  void start(const quorate::shards& all);
  /// Stops the load, and waits for all calls to complete.
  void stop();

private:
  void run(const quorate::shards& set) const;

  const std::string caller_;
  std::atomic<const quorate::shards*> shard_set_{nullptr};
  std::atomic<bool> should_stop_{false};
  std::thread thread_;
};
