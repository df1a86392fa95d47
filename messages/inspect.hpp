// How a message lists its fields: once, in an `inspect` function template that names each of them.
//
// Any inspector with `object(x).fields(field(name, policy_field)...)` can walk a message: the
// bounded encoder and decoder of `runtime/base/codec.hpp`, the describer of traces, and those of
// CAF 0.18 and later. CAF 0.17's own inspectors have no `object`, so `inspected` takes these
// functions out of their sight; there messages pass between actors of one process as they are, and
// are never serialized by CAF (docs/internals/adr/0004).
#pragma once

#include "quorate/membership.hpp"
#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "messages/policy_table.hpp"

#include <tuple>
#include <utility>

namespace quorate {

/// The result type of every `inspect`: bool, provided that the inspector has the form described
/// above.
template <class Inspector, class T>
using inspected = decltype(std::declval<Inspector&>().object(std::declval<T&>()).fields());

// -- the public types -----------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, error> inspect(Inspector& f, error& x) {
  // `at` never travels: clients fill it in from what does.
  return f.object(x).fields(f.field("code", x.code), f.field("message", x.message),
                            f.field("leader", x.leader),
                            f.field("leader_address", x.leader_address));
}

/// `kind` and `has_custom_storage` are encoded in the three highest bits of `protocol_max`. Earlier
/// releases store and forward that field unchanged, so both need no new format and survive a leader
/// of such a release.
template <class Inspector>
inspected<Inspector, node_versions> inspect(Inspector& f, node_versions& x) {
  constexpr unsigned kind_shift = 14;
  constexpr unsigned custom_storage_bit = 1U << 13;
  const auto before = static_cast<std::uint16_t>(x.protocol_max
                                                 | static_cast<unsigned>(x.kind) << kind_shift
                                                 | (x.has_custom_storage ? custom_storage_bit : 0));
  auto packed = before;
  const bool done = f.object(x).fields(f.field("protocol_min", x.protocol_min),
                                       f.field("protocol_max", packed), f.field("format", x.format),
                                       f.field("feature_level", x.feature_level));
  if (packed != before) { // An encoder's `x` is constant.
    x.protocol_max = packed & (custom_storage_bit - 1);
    x.has_custom_storage = (packed & custom_storage_bit) != 0;
    x.kind = static_cast<node_kind>(packed >> kind_shift);
  }
  return done;
}

template <class Inspector>
inspected<Inspector, boot_number> inspect(Inspector& f, boot_number& x) {
  return f.object(x).fields(f.field("counter", x.counter), f.field("nonce", x.nonce));
}

template <class Inspector>
inspected<Inspector, node_record> inspect(Inspector& f, node_record& x) {
  return f.object(x).fields(f.field("id", x.id), f.field("name", x.name),
                            f.field("storage", x.storage), f.field("state", x.state),
                            f.field("learner", x.learner), f.field("lost", x.lost),
                            f.field("address", x.address), f.field("versions", x.versions),
                            f.field("boot", x.boot), f.field("give_ups", x.give_ups),
                            f.field("since", x.since), f.field("why", x.why), f.field("by", x.by));
}

template <class Inspector>
inspected<Inspector, node_labels> inspect(Inspector& f, node_labels& x) {
  return f.object(x).fields(f.field("node", x.node), f.field("zone", x.zone),
                            f.field("client_url", x.client_url));
}

template <class Inspector>
inspected<Inspector, membership_policy> inspect(Inspector& f, membership_policy& x) {
  return std::apply(
    [&](const auto&... row) {
      return f.object(x).fields(f.field(row.field_name, x.*row.policy_field)...);
    },
    policy_table);
}

template <class Inspector>
inspected<Inspector, policy_change> inspect(Inspector& f, policy_change& x) {
  return std::apply(
    [&](const auto&... row) {
      return f.object(x).fields(f.field(row.field_name, x.*row.change_field)...);
    },
    policy_table);
}

template <class Inspector>
inspected<Inspector, automation_pause> inspect(Inspector& f, automation_pause& x) {
  return f.object(x).fields(f.field("since_ms", x.since_ms), f.field("until_ms", x.until_ms),
                            f.field("by", x.by));
}

template <class Inspector>
inspected<Inspector, transition> inspect(Inspector& f, transition& x) {
  return f.object(x).fields(
    f.field("version", x.version), f.field("event", x.event), f.field("nodes", x.nodes),
    f.field("node", x.node), f.field("from", x.from), f.field("to", x.to), f.field("by", x.by),
    f.field("why", x.why), f.field("op", x.op), f.field("log_time_ms", x.log_time_ms));
}

} // namespace quorate
