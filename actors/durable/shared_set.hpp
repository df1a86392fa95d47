// A process is a member of a set only once, so all of its handles of a durable set share that
// membership. Callers use the host's membership while the process has a host, and otherwise a
// membership without shards.
//
// Thread safety: all methods may be called from any thread.
#pragma once

#include "actors/sharding/shards.hpp"

#include <cstddef>
#include <map>
#include <memory>
#include <mutex>
#include <string>

namespace quorate::api {

class shared_set {
public:
  using membership = std::shared_ptr<shards::state>;

  shared_set(std::shared_ptr<client::state> process, std::string name);

  /// Joins with `host`, which replaces the callers' own membership. Blocks. Call `remove_host`
  /// later, even after an error.
  result<void> add_host(const membership& host);
  /// Hands off the host's shards, and closes its membership.
  void remove_host(const membership& host);

  /// Blocks until the process has joined. The first caller's `options` apply. Call `remove_caller`
  /// later, even after an error.
  result<void> add_caller(const shards_options& options);
  void remove_caller();

  /// Returns the membership for a caller's request; null if no caller is left. Doesn't block.
  membership current();
  /// Returns the public object of a membership, which stays valid while any handle exists.
  const shards& view_of(const membership& set);

private:
  const std::shared_ptr<client::state> process_;
  const std::string name_;

  std::mutex mutex_; ///< Guards the members below, and orders the joins and drains.
  membership host_;
  membership callers_; ///< Null while there is a host, and until a request needs it.
  shards_options caller_options_;
  std::size_t caller_count_ = 0;
  std::map<const shards::state*, shards> views_;
};

} // namespace quorate::api
