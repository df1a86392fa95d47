// Whether the cluster of a node that was restored from a backup may begin (docs/adr/0024).
//
// Before it serves anybody, the node asks the addresses in its own options who lives there. A
// living cluster forbids a second one beside it. If several nodes were restored, one of them
// begins, and those that were restored from the same backup join it.
//
// The question and its answer are those of a node that is provisioned, so builds of every release
// understand them. A node that hasn't begun answers with its fingerprint and without a name.
//
// Thread safety: none. Complexity: O(addresses) for each event.
#pragma once

#include "quorate/result.hpp"
#include "messages/node.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/raft/settings.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate::driver {

class restoration {
public:
  /// Who is silent for so long isn't there: a process that starts with this one has opened its
  /// storage by then.
  static constexpr std::uint64_t probe_timeout_ms = 10'000;
  /// Between two questions to one address.
  static constexpr std::uint64_t probe_interval_ms = 250;
  /// For so long, an answer still says how it is there: less than others wait for this node, so
  /// that they hear in time that it has begun.
  static constexpr std::uint64_t reply_validity_ms = 3'000;
  /// Addresses beyond the node's own options from which somebody speaks: those of a few lists.
  static constexpr std::size_t unlisted_addresses_max = 32;

  enum class decision {
    wait,
    start,  ///< Nobody has a cluster: this one begins.
    join,   ///< A cluster lives that began with the same backup, at `address`.
    refuse, ///< Another cluster lives, says `why`.
  };

  struct outcome {
    decision action = decision::wait;
    std::string address;
    error reason;
  };

  /// `own` is the cluster that would begin, `backup` what it was restored from.
  restoration(const fingerprint& cluster, std::uint64_t backup,
              const std::vector<std::string>& addresses, std::uint64_t now_ms);

  // -- events -------------------------------------------------------------------------------------

  /// Returns the addresses that are to be asked now.
  std::vector<std::string> tick(std::uint64_t now_ms);
  void on_reply(const std::string& from, const discover_reply& response, std::uint64_t now_ms);
  /// Somebody there asks the same, and may be about to begin, too: its answer is waited for.
  void on_probe(const std::string& from, std::uint64_t now_ms);
  /// What answered there refuses a connection. Some reasons show that a cluster lives there.
  void on_refused(const std::string& address, const error& reason);

  // -- what comes of them -------------------------------------------------------------------------

  outcome decide(std::uint64_t now_ms) const;
  /// When `tick` next has something to do.
  std::uint64_t due_ms() const noexcept {
    return next_probe_ms_;
  }
  /// For people: whose answer it waits for.
  error describe_wait() const;

private:
  /// What is known of one address.
  struct contact {
    std::uint64_t deadline_ms = 0; ///< If it is silent until then, nobody is there.
    std::uint64_t replied_ms = 0;  ///< Zero: never.
    fingerprint cluster;           ///< None: it has none.
    std::string cluster_name;      ///< None: its cluster hasn't begun.
    std::string refusal;           ///< Why it has nothing to do with this node, if it said so.
    bool has_sent_probe = false;
  };

  contact* find_or_add_contact(const std::string& address);
  bool has_priority(const contact& peer) const noexcept;
  error conflict_error(const std::string& address, const contact& peer) const;

  fingerprint cluster_;
  std::uint64_t backup_;
  std::map<std::string, contact> contacts_; ///< By address.
  std::size_t unlisted_addresses_ = 0;      ///< Addresses that aren't in the options.
  std::uint64_t last_tick_ms_;
  std::uint64_t next_probe_ms_;
};

/// A restored cluster that hasn't begun, as the disk has it.
struct restored_cluster {
  restoration discovery;
  raft::boot_state log;
  machine::machine state;
};

} // namespace quorate::driver
