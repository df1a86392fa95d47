// How nodes that name each other become one cluster, whenever they start, crash or are cut off:
// what one of them says, believes and writes (docs/founding.md).
//
// - The first of the list proposes the whole first entry, once it has heard all of them. Each
// writes
//   it to its disk, and only then says so. There it is the beginning of a log that doesn't count
//   yet, because the node has no id.
// - When all have accepted it, the proposer takes its id, and with that the log. It tells the
// others,
//   and each that hears of it does the same. From then on it is a log like any other, and serves
//   clients as soon as a majority of the members has elected a leader.
// - An entry that was accepted gives way to a later one only if it can't come to count any more
//   (`may_leave`). One that is founded by force has fewer members than are named, so a majority of
//   the named may know nothing of it: its members stay with it for as long as its proposer could
//   make it count.
//
// Thread safety: none. Complexity: O(initial nodes) for each event.
#pragma once

#include "quorate/result.hpp"
#include "quorate/storage.hpp"
#include "messages/founding.hpp"
#include "messages/membership.hpp"
#include "messages/node.hpp"
#include "runtime/base/random.hpp"
#include "runtime/membership/agreement.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

namespace quorate::membership {

/// What the node has to write before it says anything that rests on it.
struct bootstrap_write {
  enum class kind : std::uint8_t {
    accept,  ///< Accept the entry, in place of an earlier one.
    abandon, ///< Forget the accepted entry.
    decide,  ///< The entry counts: the node has `id`, and the entry begins its log.
  };

  kind action = kind::accept;
  bootstrap_entry entry;
  node_id id{}; ///< This node's, in that cluster.
};

class bootstrapper {
public:
  struct outgoing_message {
    std::string address;
    node_message message;
  };

  /// Begins with the node's list, which may be empty, and with what is on its disk.
  bootstrapper(bootstrap_config config, initial_member self, const storage::recovered& disk,
               base::random rng, std::uint64_t now_ms);

  // -- events -------------------------------------------------------------------------------------

  void tick(std::uint64_t now_ms);
  void on(const std::string& from, const founder_word& m);
  void on(const std::string& from, first_entry& m);
  /// What `take_write` has returned is durable.
  void written();
  /// The node has got an id from an existing cluster.
  void joined(const fingerprint& cluster);
  /// An operator says that whoever doesn't answer holds no data. Errors: `initial_nodes_missing` if
  /// no majority answers, `initial_nodes_differ`, `peer_has_cluster`.
  result<void> force();

  /// Whether this node has founded the cluster, and a majority of the members has begun with it:
  /// they wait for a leader.
  bool may_lead() const;

  // -- what comes of them -------------------------------------------------------------------------

  std::vector<outgoing_message> take_messages();
  /// Returns what is to be written next; null: nothing. The next write comes after `written`.
  const bootstrap_write* take_write();

  // -- observers ----------------------------------------------------------------------------------

  bool has_list() const noexcept {
    return !config_.nodes.empty();
  }
  /// It has accepted a first entry, or is about to, and registers nowhere.
  bool has_undecided_entry() const noexcept {
    return !cluster_ && (accepted_ || write_);
  }
  /// The entry that the node has accepted, or has begun its log with.
  const std::optional<bootstrap_entry>& accepted() const noexcept {
    return accepted_;
  }
  /// When `tick` next has something to do; the maximum: never.
  std::uint64_t due_ms() const noexcept;
  /// Why there is no cluster yet; `none` if there is, or the node has no list.
  error wait_reason() const;
  /// The other initial nodes that don't answer.
  std::vector<initial_node> missing() const;

private:
  struct contact {
    founder_word status;
    std::string address; ///< The address of its last message.
    std::uint64_t last_contact_ms = 0;
  };

  // -- what is said and heard
  bool record_status(const std::string& from, const founder_word& m);
  bool is_responsive(const contact& peer) const noexcept;
  founder_word local_status(bool wants_reply) const;
  std::string address_of(const node_record& member) const;
  void send_reply(const std::string& from, const founder_word& m);
  void send(std::string to, node_message message);
  void send_first_entry(std::string to, bool decided);
  void query_all();

  // -- what follows from it
  void proceed();
  bool adopt_peer_outcome();
  bool decide();
  bool is_proposer() const noexcept;
  bool has_accepted(const std::string& name) const;
  bool should_abandon() const;
  void propose();
  std::vector<initial_member> participants() const;
  bool matches_config(const bootstrap_config& peer_config) const noexcept;
  bool is_listed(const std::string& name) const noexcept;
  bool entry_matches_config(const bootstrap_entry& next) const;
  bool is_valid_proposal(const bootstrap_entry& next, const founder_word& sender) const;
  bool proposer_has_abandoned() const;
  bool may_supersede(const bootstrap_entry& next) const;
  void write(bootstrap_write::kind action, bootstrap_entry entry);

  // -- for people
  error config_mismatch(const contact& other) const;
  std::string describe_missing() const;

  bootstrap_config config_;
  initial_member self_;
  base::random rng_;
  fingerprint cluster_; ///< The cluster that this node belongs to; none: there is none yet.
  std::optional<bootstrap_entry> accepted_; ///< The entry that is on this node's disk.
  quorate::term attempt_{}; ///< The number of the latest entry that was ever accepted on this disk.
  quorate::term highest_attempt_{}; ///< The highest number that any node has reported.
  std::optional<bootstrap_write> write_;
  bool write_in_flight_ = false; ///< `write_` is on its way to the disk.
  bool forced_ = false; ///< An operator has forced the founding since this node was started.
  std::map<std::string, contact> contacts_; ///< The other nodes, by name.
  std::vector<outgoing_message> outgoing_;
  std::uint64_t now_ms_;
  std::uint64_t accepted_ms_; ///< When it was accepted, or when this node was started, if that was
                              ///< later.
  std::uint64_t next_query_ms_ = 0;
  std::uint64_t backoff_ms_ = 0;
};

} // namespace quorate::membership
