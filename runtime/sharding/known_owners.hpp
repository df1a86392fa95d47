// Tracks the owner of each shard of a set, from the set's keys.
//
// Thread safety: not thread-safe. Complexity: O(log shards) per ownership change, O(shards) per
// member change.
#pragma once

#include "quorate/types.hpp"
#include "runtime/client/range_cache.hpp"
#include "runtime/sharding/keys.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::sharding {

struct host_endpoint {
  std::string process;
  std::string address;

  friend bool operator==(const host_endpoint& a, const host_endpoint& b) {
    return a.process == b.process && a.address == b.address;
  }
};

struct known_owner {
  std::string process;
  std::string address; ///< Empty if the owner accepts no calls.
  std::string user_data;
  revision token{};
  std::optional<host_endpoint> relay{}; ///< Set while calls to the owner go through another host.
};

class known_owners {
public:
  known_owners(std::string_view shards, std::uint32_t count) : keys_(shards), shard_count_(count) {
    // nop
  }

  /// Applies changes of ownership and member keys. Returns the shards that have a new owner, or
  /// whose owner's member key has changed.
  std::vector<std::uint32_t> on_change(
    const std::vector<client_side::range_cache::change>& updates);

  /// Sets the relay for calls to `process`, and returns that process's shards.
  std::vector<std::uint32_t> set_relay(const std::string& process,
                                       const std::optional<host_endpoint>& relay);

  std::optional<known_owner> find(std::uint32_t number) const;
  bool has_member(const std::string& process, const std::string& address) const {
    const auto found = members_.find(process);
    return found != members_.end() && found->second.address == address;
  }

private:
  struct ownership {
    std::string process;
    revision token{};
  };

  shard_keys keys_;
  std::uint32_t shard_count_;
  std::map<std::uint32_t, ownership> owners_;
  std::map<std::string, member_value> members_;
  std::map<std::string, host_endpoint> relays_;
};

} // namespace quorate::sharding
