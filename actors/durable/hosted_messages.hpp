// The messages that the running hosts of a set expose. Each host publishes their layouts under its
// lease, so that any process can tell an invalid request from a rolling upgrade.
//
// Thread safety: an immutable value.
#pragma once

#include "quorate/client.hpp"
#include "actors/durable/json_messages.hpp"

#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::api {

class hosted_messages {
public:
  /// Blocks.
  static result<hosted_messages> read(const client& store, const std::string& set);

  message_exposure exposure_of(const std::string& message) const;
  /// Returns whether a host would accept the request, whose message differs from that of `owner`.
  bool is_accepted_by_other_release(const std::string& owner, const std::string& message,
                                    std::string_view json) const;

private:
  std::map<std::string, std::vector<exposed_layout>> by_host_;
};

} // namespace quorate::api
