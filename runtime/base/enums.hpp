// The valid ranges of the public enumerations (messages/enum_bounds.hpp).
#pragma once

#include "quorate/errc.hpp"
#include "quorate/history.hpp"
#include "quorate/membership.hpp"
#include "quorate/status.hpp"
#include "quorate/storage.hpp"
#include "messages/enum_bounds.hpp"

#include <cstdint>

namespace quorate::base {

/// Accepts any number: a newer node may reply with a code that this build doesn't know.
template <>
struct enum_bounds<errc> : contiguous_enum_range<errc, errc::none, errc{UINT16_MAX}> {};

template <>
struct enum_bounds<node_state>
  : contiguous_enum_range<node_state, node_state::auto_join, node_state::standby> {};

template <>
struct enum_bounds<node_role>
  : contiguous_enum_range<node_role, node_role::outsider, node_role::leaving> {};

template <>
struct enum_bounds<lifecycle_event>
  : contiguous_enum_range<lifecycle_event, lifecycle_event::provision, lifecycle_event::resume> {};

template <>
struct enum_bounds<initiator>
  : contiguous_enum_range<initiator, initiator::operator_, initiator::node> {};

template <>
struct enum_bounds<disk_room>
  : contiguous_enum_range<disk_room, disk_room::enough, disk_room::none> {};

template <>
struct enum_bounds<replica_condition>
  : contiguous_enum_range<replica_condition, replica_condition::ready,
                          replica_condition::diverged> {};

template <>
struct enum_bounds<op_state>
  : contiguous_enum_range<op_state, op_state::unknown, op_state::refused> {};

template <>
struct enum_bounds<raft::entry_kind>
  : contiguous_enum_range<raft::entry_kind, raft::entry_kind::noop, raft::entry_kind::membership> {
};

} // namespace quorate::base
