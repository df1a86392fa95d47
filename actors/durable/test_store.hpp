// The store of a `testing::durable_testbed`, which serves requests and expires leases.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/client/store_request.hpp"
#include "runtime/kv/store.hpp"

#include <cstdint>
#include <map>
#include <utility>
#include <vector>

namespace quorate::api {

class test_store {
public:
  test_store();

  const kv::store& content() const noexcept {
    return store_;
  }
  std::vector<kv::record> read(kv::key_range keys) const;
  kv::store_reply serve(const sharding::request& request);
  revision write(kv::txn_block block);
  /// Revokes the leases that have expired by `wall_ms`.
  void set_time(std::uint64_t wall_ms);
  std::uint64_t wall_ms() const noexcept {
    return now_ms_;
  }
  /// Returns the keys that were created since the last call.
  std::vector<kv::record> take_created() {
    return std::exchange(created_, {});
  }

private:
  kv::change_result execute(const kv::change& change);

  kv::store store_;
  std::uint64_t now_ms_ = 0;
  std::multimap<std::uint64_t, lease_id> lease_expiries_;
  std::vector<kv::record> created_;
};

} // namespace quorate::api
