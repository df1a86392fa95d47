// The part of `durable_host` that gives the engine the cluster's time.
#include "actors/client/replies.hpp"
#include "actors/durable/durable_host.hpp"
#include "actors/process/real_clock.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/client/store_request.hpp"

#include <string>
#include <utility>

namespace quorate::api {

void durable_host::set_engine_time() {
  const auto own = read_own_clocks();
  engine_.set_time({own.steady_ms, clock_.now_ms(own)});
}

bool durable_host::start_time_request() {
  const std::lock_guard lock{mutex_};
  return clock_.start_request(read_own_clocks());
}

bool durable_host::on_time_reply(const result<kv::queue_list_reply>& reply) {
  if (reply)
    handlers_.schemas().set_feature_level(reply->feature_level);
  std::unique_lock lock{mutex_};
  const auto own = read_own_clocks();
  const bool was_right = clock_.error_ms() == 0;
  clock_.on_reply(reply ? &*reply : nullptr, own);
  const auto error_ms = clock_.error_ms();
  const bool is_ahead = own.wall_ms > clock_.now_ms(own);
  const bool is_set = clock_.is_set();
  lock.unlock();
  if (was_right && error_ms != 0)
    report({{},
            make_error(errc::precondition_failed,
                       "The wall clock of this host is " + std::to_string(error_ms / 1'000) + " s "
                         + (is_ahead ? "ahead of" : "behind")
                         + " the cluster's time, which its entities use instead. Set the clock.")},
           own.steady_ms);
  return is_set;
}

result<void> durable_host::read_cluster_time(const client& store) {
  const auto known = client_side::retry_for(
    real_clock(), 10'000, {20, 500},
    [&]() -> result<bool> {
      start_time_request();
      const auto reply = request_and_wait<kv::queue_list_reply>(
        store, kv::store_request{sharding::feature_level_request()});
      const bool is_set = on_time_reply(reply);
      return reply ? result<bool>{is_set} : reply.error();
    },
    [](const result<bool>& x) { return x && !*x; });
  if (!known)
    return known.error();
  if (!*known)
    return make_error(errc::deadline_exceeded,
                      "The cluster's time is unknown, because replies are too slow. Try again.");
  return {};
}

void durable_host::refresh_cluster_time() {
  if (!start_time_request())
    return;
  // The reply arrives on the node's thread, which must not take the lock.
  store_->handle().submit(
    kv::store_request{sharding::feature_level_request()},
    [queue = posted_events_, weak = weak_from_this()](client_side::client_reply reply) {
      queue->add_job([weak, found = extract_reply<kv::queue_list_reply>(std::move(reply))] {
        if (const auto self = weak.lock(); self && !actors::process_exit::is_exiting())
          self->on_time_reply(found);
      });
    });
}

} // namespace quorate::api
