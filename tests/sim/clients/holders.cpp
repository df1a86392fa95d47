#include "tests/sim/clients/holders.hpp"

#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/store_draws.hpp"

#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

/// Leases that others may hang their keys on.
constexpr std::size_t known_leases_max = 6;

} // namespace

void holder::begin() {
  ask_another();
  after(shared_.pause, [this] { next(); });
}

/// It renews a lease three times in its life.
void holder::go_on() {
  after(lease_ ? ms(ttl_ms_) / 3 : shared_.pause, [this] { next(); });
}

void holder::next() {
  if (stopped_)
    return;
  ++shared_.operations;
  if (!lease_)
    return grant();
  const auto mood = draw_.below(100);
  if (mood < 8) {
    lease_ = {}; // It forgets it.
    return go_on();
  }
  if (mood < 12)
    return revoke();
  if (mood < 20)
    return look();
  if (mood < 45)
    return hang_a_key();
  keep_alive();
}

void holder::grant() {
  const kv::lease_grant asked{lease_id{draw_.next() | 1}, draw_.between(500, 3'000)};
  change(asked, [this](const kv::change_result* result) {
    if (result != nullptr && result->outcome == errc::none) {
      lease_ = result->lease;
      ttl_ms_ = result->ttl_ms;
      auto& all = shared_.leases;
      all.push_back(lease_);
      if (all.size() > known_leases_max)
        all.erase(all.begin());
    }
    go_on();
  });
}

void holder::hang_a_key() {
  kv::put_step put;
  put.key = draw_key(draw_, shared_);
  put.value = "l" + std::to_string(shared_.next_value++);
  put.lease = lease_;
  kv::txn what;
  what.blocks.push_back({{}, {std::move(put)}, {}});
  change(std::move(what), [this](const kv::change_result* result) {
    if (result != nullptr && result->outcome == errc::lease_unknown)
      lease_ = {};
    go_on();
  });
}

void holder::revoke() {
  change(kv::lease_revocation{lease_}, [this](const kv::change_result* result) {
    if (result != nullptr) {
      world_.situations().hit(situation::lease_revoked);
      lease_ = {};
    }
    go_on();
  });
}

void holder::keep_alive() {
  attempt(
    kv::store_request{kv::keep_alive_request{{lease_}}}, shared_.patience,
    [this](const driver::reply_body& said) {
      if (const auto* refusal = refusal_in(said)) {
        follow(*refusal);
        return after(ms(60), [this] { next(); });
      }
      kept(std::get<kv::lease_reply>(std::get<kv::store_reply>(said)));
    },
    [this] {
      ask_another();
      next();
    });
}

void holder::kept(const kv::lease_reply& said) {
  require(said.leases.size() == 1 && said.leases.front().lease == lease_
            && (said.leases.front().ttl_ms == 0 || said.leases.front().ttl_ms == ttl_ms_),
          "a keep-alive is answered for its lease", lease_.value);
  if (said.leases.front().ttl_ms == 0) {
    world_.situations().hit(situation::lease_lost);
    lease_ = {};
  }
  go_on();
}

void holder::look() {
  attempt(
    kv::store_request{kv::lease_request{lease_, true}}, shared_.patience,
    [this](const driver::reply_body& said) {
      if (const auto* refusal = refusal_in(said))
        follow(*refusal);
      go_on();
    },
    [this] {
      ask_another();
      go_on();
    });
}

} // namespace quorate::sim
