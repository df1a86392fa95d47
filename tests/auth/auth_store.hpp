// A state machine with auth enabled, to which tests apply entries on behalf of any principal.
#pragma once

#include "runtime/base/codec.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/membership/plan.hpp"

#include <cstdint>
#include <memory>
#include <string>
#include <utility>
#include <variant>

namespace quorate::auth {

/// A state machine with the users `root` and `ann`. Ann has the role `shop`, which starts without
/// permissions.
class auth_store {
public:
  auth_store() {
    // Use the feature level of release 0.3.0, which wrote the golden snapshot in formats.txt.
    auto release_0_3 = membership::this_build;
    release_0_3.format = release_0_3.feature_level = 4;
    const membership::initial_member self{"n1", "h1", storage_id{7, 1}, {}, release_0_3};
    const auto bootstrap = membership::make_bootstrap_delta({fingerprint{1, 2}, "home"}, self, {})
                             .value();
    auto first = next_entry(shared_bytes{base::encode(bootstrap)});
    first.kind = raft::entry_kind::membership;
    first.config = std::make_shared<const raft::configuration>(bootstrap.config);
    state.apply(first);
    session = open_session({});
    for (const change& each :
         {change{operation::add_user, "root"}, change{operation::grant_role, "root", "root"},
          change{operation::add_user, "ann", {}, "hash"}, change{operation::add_role, {}, "shop"},
          change{operation::grant_role, "ann", "shop"}, change{operation::enable}})
      apply(each);
  }

  kv::session_id open_session(const principal& caller) {
    return std::get<kv::session_opened>(apply_entry(kv::make_open_session_entry(), caller)).session;
  }
  errc apply(change request, const principal& caller = {}) {
    const auto entry = kv::make_auth_entry({session, ++sequence_, 1, std::move(request)});
    return std::get<kv::change_result>(apply_entry(entry, caller)).outcome;
  }
  errc grant_permission(const std::string& role, mode allows, kv::key_range keys) {
    return apply({operation::grant_keys, {}, role, {}, {allows, std::move(keys)}});
  }
  errc execute(kv::change request, const principal& caller = {}) {
    const auto entry = kv::make_change_request({session, ++sequence_, 1, std::move(request)});
    return std::get<kv::change_result>(apply_entry(entry.command, caller)).outcome;
  }
  errc write(kv::write request, const principal& caller) {
    const auto entry = kv::make_write_request({session, ++sequence_, 1, std::move(request)});
    return std::get<kv::write_result>(apply_entry(entry.command, caller)).outcome;
  }
  errc authorize(const kv::store_request& request, const principal& caller) const {
    return state.authorizer_for(caller).check_request(request).error().code;
  }

  machine::machine state;
  kv::session_id session{};

private:
  raft::entry next_entry(shared_bytes payload) const {
    raft::entry out;
    out.index = log_index{state.applied().index.value + 1};
    out.entry_term = term{1};
    out.kind = raft::entry_kind::command;
    out.payload = std::move(payload);
    out.log_time_ms = 1'000;
    return out;
  }
  machine::apply_outcome apply_entry(const shared_bytes& command, const principal& caller) {
    return state.apply(
      next_entry(is_trusted(caller) ? command : kv::prepend_principal(caller, command)));
  }

  std::uint64_t sequence_ = 0;
};

inline const principal ann{proof::certificate, "ann", 0, false};

inline kv::txn single_step_txn(kv::txn_step step) {
  return {{{{}, {std::move(step)}, {}}}};
}

inline kv::put_step make_put_step(std::string key, lease_id lease = {}, bool previous = false) {
  return {std::move(key), "v", lease, false, false, previous};
}

inline kv::range_query make_range_query(kv::key_range keys) {
  kv::range_query out;
  out.keys = std::move(keys);
  return out;
}

} // namespace quorate::auth
