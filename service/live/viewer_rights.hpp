// Tells the console which changes its viewer may make, so that the page offers no others. This is
// only a hint, because the store authorizes each change.
#pragma once

#include <quorate/access_control.hpp>
#include <quorate/client.hpp>
#include <quorate/principal.hpp>

#include <string_view>
#include <vector>

namespace quorate::service {

class viewer_rights {
public:
  /// `node` must be a client obtained from a node. Blocks. If the roles can't be read, the result
  /// is unrestricted.
  static viewer_rights read(const client& node, const principal& user);

  /// Returns true without auth, and for the role root.
  bool is_unrestricted() const noexcept {
    return is_unrestricted_;
  }
  bool may_change_set(std::string_view name) const;
  bool may_change_queue(std::string_view name) const;

private:
  bool may_write(const std::vector<permission>& needed) const;

  bool is_unrestricted_ = true;
  std::vector<key_range> writable_;
};

} // namespace quorate::service
