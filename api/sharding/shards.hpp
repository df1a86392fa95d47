// The user's end of a set of shards.
#pragma once

#include "quorate/shards.hpp"
#include "api/answers.hpp"
#include "api/callbacks/call_queue.hpp"
#include "api/facade.hpp"
#include "api/sharding/calls/set_calls.hpp"
#include "api/sharding/participant_actor.hpp"
#include "api/sharding/work_host.hpp"
#include "runtime/sharding/keys.hpp"

#include <chrono>
#include <condition_variable>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate {

/// Thread safety: all methods may be called from any thread.
class shards::state final : public api::shard_user,
                            public std::enable_shared_from_this<shards::state> {
public:
  state(std::shared_ptr<client::state> of, std::string name, shard_callbacks work,
        const shards_options& how);

  void join(client::callback<void> done);
  void drain();
  /// As `drain`, and waits for callbacks.
  void end();

  std::uint32_t count() const noexcept {
    return how_.count;
  }
  std::optional<shard_holder> holder(std::uint32_t number);
  void call(std::string key, std::string input, std::chrono::milliseconds at_most,
            client::callback<std::string> done);
  std::vector<shard> mine() const;
  result<void> takes_part() const;

  // -- what the actor says ------------------------------------------------------------------------
  void call(const sharding::shard_call& what, std::function<void(bool)> returned) override;
  void set_lease(lease_id lease, std::uint64_t valid_until_ms) override;
  void set_state(const result<void>& takes_part) override;
  void set_hanging(std::vector<std::uint32_t> numbers) override;
  void set_holders(
    std::vector<std::pair<std::uint32_t, std::optional<sharding::known_holder>>> moved) override;
  void on_leaving() override;
  void on_drained() override;

private:
  shard as_user_sees_it(const sharding::shard_call& x) const;
  std::shared_ptr<api::call_queue> queue_of(std::uint32_t number);
  void begin(const shard& which, const std::function<void(bool)>& returned);
  void end(const shard& which, const std::function<void(bool)>& returned);
  bool call_user(const std::function<void(const shard&)>& callback, const shard& which);
  void follow_holders();

  const std::shared_ptr<client::state> client_;
  const std::string name_;
  const sharding::shard_keys keys_;
  const shard_callbacks work_;
  const sharding::shard_options how_;
  const std::shared_ptr<api::set_calls> calls_to_shards_;

  mutable std::mutex mutex_; ///< Guards what follows.
  std::condition_variable news_;
  client::callback<void> joined_; ///< Empty once it was called.
  result<void> state_ = make_error(errc::unreachable);
  std::map<std::uint32_t, shard> mine_;
  std::map<std::uint32_t, std::shared_ptr<api::call_queue>> calls_;
  std::uint64_t valid_until_ms_ = 0;
  bool drained_ = false;
  bool follows_ = false; ///< It has asked who holds what,
  bool knows_ = false;   ///< and knows it since.
  std::map<std::uint32_t, shard_holder> holders_;
};

} // namespace quorate
