// Explains why a node can't join or has no leader: which addresses it tried, and how each attempt
// failed.
#pragma once

#include "quorate/result.hpp"
#include "messages/node.hpp"
#include "runtime/driver/driver.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate::driver {

/// The result of the last connection attempt to each address; `none` means connected. The map is
/// empty if all nodes run in one process.
using connection_results = std::map<std::string, error>;

/// Builds the explanation of why a node is waiting. For this purpose it records the replies to
/// registrations and heartbeats, which the driver doesn't keep.
///
/// Thread safety: not thread-safe. Complexity: O(log replies) per message, O(addresses) for
/// `explain`.
class wait_reason {
public:
  /// Maximum number of peers whose last reply is kept: seeds, members and hinted leaders.
  static constexpr std::size_t tracked_replies_max = 128;
  /// Maximum number of addresses in one message, to keep it readable.
  static constexpr std::size_t listed_addresses_max = 9;

  /// Returns whether `record_peer_reply` needs this message.
  static bool is_register_or_join_reply(const node_mail& incoming) noexcept;
  void record_peer_reply(const node_mail& incoming);

  /// Returns why the node waits, or `none`. The message has no times or growing counts, so the same
  /// situation always gives the same text.
  error explain(const driver& node, const options& settings, const connection_results& links) const;

private:
  error explain_unregistered(const driver& node, const options& settings,
                             const connection_results& links) const;
  error explain_unreachable_leader(const driver& node, const options& settings,
                                   const connection_results& links) const;
  error explain_no_leader(const driver& node, const connection_results& links) const;
  error describe_contact_attempts(const std::vector<std::string>& addresses,
                                  const connection_results& links) const;

  std::map<std::string, error> last_refusal_by_peer_; ///< Each peer's last refusal; `none` if it
                                                      ///< accepted.
};

} // namespace quorate::driver
