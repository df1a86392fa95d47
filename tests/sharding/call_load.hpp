// Numbered calls under load, as `shard_worker` makes and handles them. Each says a line when it is
// handled, with the token of the holder, and one when its caller has heard of it:
//
//   handled key3 n1.4711 17 42
//   answered key3 n1.4711 17
//
// Instead of `answered`, the name of the error. check_calls reads them. Whoever handles `ping` asks
// for `pong` first, and the other way round.
#pragma once

#include <quorate/shards.hpp>

#include <atomic>
#include <string>
#include <thread>
#include <utility>

/// Calls for several keys, some of each at the same time.
///
/// Thread safety: `handle` may be called from any thread.
class call_load {
public:
  /// `caller`: another name for each process.
  explicit call_load(std::string caller) : caller_(std::move(caller)) {
    // nop
  }

  /// Answers after a while, in one of several ways.
  void handle(quorate::incoming_call call) const;

  /// `all` has to be there until it is drained.
  void start(const quorate::shards& all);
  /// Returns when each call has ended.
  void stop();

private:
  void run(const quorate::shards& set) const;

  const std::string caller_;
  std::atomic<const quorate::shards*> set_{nullptr};
  std::atomic<bool> should_stop_{false};
  std::thread thread_;
};
