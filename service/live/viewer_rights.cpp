#include "service/live/viewer_rights.hpp"

#include <algorithm>

namespace quorate::service {

namespace {

bool do_key_ranges_overlap(const key_range& a, const key_range& b) {
  return (b.to.empty() || a.from < b.to) && (a.to.empty() || b.from < a.to);
}

} // namespace

viewer_rights viewer_rights::read(const client& node, const principal& user) {
  const access_control auth{node};
  if (user.by == proof::trusted || !auth.status().value_or(access_status{}).enabled)
    return {};
  // Unlike `admit`, this leaves no denial in the audit log.
  const auto roles = auth.roles_of(user.user);
  if (!roles || std::ranges::contains(*roles, "root"))
    return {};
  viewer_rights out;
  out.is_unrestricted_ = false;
  for (const auto& role : *roles) {
    const auto permissions = auth.permissions_of(role);
    if (!permissions)
      return {};
    for (const auto& each : *permissions)
      if (each.allows != access_mode::read)
        out.writable_.push_back(each.keys);
  }
  return out;
}

bool viewer_rights::may_change_set(std::string_view name) const {
  return may_write(permissions_for_durable_entities(name));
}

bool viewer_rights::may_change_queue(std::string_view name) const {
  return may_write(permissions_for_queue(name));
}

/// A part of each range is enough, because a role may be limited to some entities or jobs.
bool viewer_rights::may_write(const std::vector<permission>& needed) const {
  const auto is_granted = [this](const permission& each) {
    return is_shared_permission(each) || std::ranges::any_of(writable_, [&](const key_range& keys) {
             return do_key_ranges_overlap(keys, each.keys);
           });
  };
  return is_unrestricted_ || std::ranges::all_of(needed, is_granted);
}

} // namespace quorate::service
