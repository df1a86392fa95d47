#include "tests/sim/clients/lease_holder.hpp"

#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/random_requests.hpp"

#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

/// Maximum number of recently granted leases that are shared with other clients, which attach keys
/// to them.
constexpr std::size_t shared_leases_max = 6;

} // namespace

void lease_holder::begin() {
  ask_another();
  after(workload_.pause, [this] { run_next_action(); });
}

/// Schedules the next action, about three times per TTL.
void lease_holder::schedule_next_action() {
  after(lease_ ? ms(ttl_ms_) / 3 : workload_.pause, [this] { run_next_action(); });
}

void lease_holder::run_next_action() {
  if (stopped_)
    return;
  ++workload_.operations;
  if (!lease_)
    return grant();
  const auto roll = draw_.below(100);
  if (roll < 8) {
    lease_ = {}; // Let the lease expire.
    return schedule_next_action();
  }
  if (roll < 12)
    return revoke();
  if (roll < 20)
    return query_lease();
  if (roll < 45)
    return attach_key();
  keep_alive();
}

void lease_holder::grant() {
  const kv::lease_grant asked{lease_id{draw_.next() | 1}, draw_.between(500, 3'000)};
  send_change(asked, [this](const kv::change_result* result) {
    if (result != nullptr && result->outcome == errc::none) {
      lease_ = result->lease;
      ttl_ms_ = result->ttl_ms;
      auto& all = workload_.leases;
      all.push_back(lease_);
      if (all.size() > shared_leases_max)
        all.erase(all.begin());
    }
    schedule_next_action();
  });
}

void lease_holder::attach_key() {
  kv::put_step put;
  put.key = random_key(draw_, workload_);
  put.value = "l" + std::to_string(workload_.next_value++);
  put.lease = lease_;
  kv::txn transaction;
  transaction.blocks.push_back({{}, {std::move(put)}, {}});
  send_change(std::move(transaction), [this](const kv::change_result* result) {
    if (result != nullptr && result->outcome == errc::lease_unknown)
      lease_ = {};
    schedule_next_action();
  });
}

void lease_holder::revoke() {
  send_change(kv::lease_revocation{lease_}, [this](const kv::change_result* result) {
    if (result != nullptr) {
      world_.situations().hit(situation::lease_revoked);
      lease_ = {};
    }
    schedule_next_action();
  });
}

void lease_holder::keep_alive() {
  attempt(
    kv::store_request{kv::keep_alive_request{{lease_}}}, workload_.patience,
    [this](const driver::reply_body& reply) {
      if (const auto* refusal = find_error_in_reply(reply)) {
        follow(*refusal);
        return after(ms(60), [this] { run_next_action(); });
      }
      on_keep_alive_reply(std::get<kv::lease_reply>(std::get<kv::store_reply>(reply)));
    },
    [this] {
      ask_another();
      run_next_action();
    });
}

void lease_holder::on_keep_alive_reply(const kv::lease_reply& reply) {
  require(reply.leases.size() == 1 && reply.leases.front().lease == lease_
            && (reply.leases.front().ttl_ms == 0 || reply.leases.front().ttl_ms == ttl_ms_),
          "a keep-alive is answered for its lease", lease_.value);
  if (reply.leases.front().ttl_ms == 0) {
    world_.situations().hit(situation::lease_lost);
    lease_ = {};
  }
  schedule_next_action();
}

void lease_holder::query_lease() {
  attempt(
    kv::store_request{kv::lease_request{lease_, true}}, workload_.patience,
    [this](const driver::reply_body& reply) {
      if (const auto* refusal = find_error_in_reply(reply))
        follow(*refusal);
      schedule_next_action();
    },
    [this] {
      ask_another();
      schedule_next_action();
    });
}

} // namespace quorate::sim
