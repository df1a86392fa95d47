// Why a node waits that can't join or knows no leader: whom it tried, and how that failed.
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

/// How the last attempt to connect to each address ended: `none` if it is connected. Where nodes
/// are not connected but live in one process, it is empty.
using connections = std::map<std::string, error>;

/// Hears what others answer, beside the driver, which only acts on it.
///
/// Thread safety: none. Complexity: O(log answers) for a message, O(addresses) for `why`.
class wait_reason {
public:
  /// Others that are remembered: seeds, members, and those that they have pointed to.
  static constexpr std::size_t replies_max = 128;
  /// Addresses that a sentence names; it is read by people.
  static constexpr std::size_t listed_addresses_max = 9;

  /// Whether there is something in it to be heard.
  static bool is_relevant(const node_mail& incoming) noexcept;
  void observe(const node_mail& incoming);

  /// `none` if it waits for nothing. A sentence without times and counts that only rise, so that
  /// the same situation has the same one.
  error explain(const driver& node, const options& settings, const connections& links) const;

private:
  error explain_unregistered(const driver& node, const options& settings,
                             const connections& links) const;
  error explain_unreachable_leader(const driver& node, const options& settings,
                                   const connections& links) const;
  error explain_no_leader(const driver& node, const connections& links) const;
  error describe_attempts(const std::vector<std::string>& addresses,
                          const connections& links) const;

  std::map<std::string, error> replies_; ///< The newest refusal of each; `none` if it took the
                                         ///< word.
};

} // namespace quorate::driver
