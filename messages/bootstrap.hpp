// Messages between initial nodes that bootstrap a cluster together (docs/deployment.md).
#pragma once

#include "quorate/bytes.hpp"
#include "messages/inspect.hpp"

#include <string>
#include <vector>

namespace quorate::membership {

/// An entry in the configured list of initial nodes.
struct initial_node {
  std::string name;
  std::string address;

  friend bool operator==(const initial_node& a, const initial_node& b) {
    return a.name == b.name && a.address == b.address;
  }
};

/// The configuration on which all initial nodes must agree before bootstrap starts.
struct bootstrap_config {
  std::string cluster_name;
  /// The initial nodes; the first one proposes the first log entry. Empty if no list is configured.
  std::vector<initial_node> nodes;
  membership_policy policy;
};

/// The identity that an initial member reports for itself.
struct initial_member {
  std::string name;
  std::string address;
  storage_id storage;
  boot_number boot;
  node_versions versions;
};

/// A node's configuration, identity and progress in the bootstrap protocol.
struct founder_word {
  bootstrap_config config;
  initial_member self;
  bool wants_reply = false; ///< The sender requests the receiver's status in return.
  /// The cluster fingerprint of the bootstrap proposal that the sender has accepted. Set only while
  /// the proposal is undecided.
  fingerprint accepted_fingerprint;
  quorate::term attempt_term{}; ///< The term of the accepted entry.
  fingerprint cluster;          ///< The cluster that the sender already belongs to, if any.
};

/// The proposed first log entry of a new cluster.
struct first_entry {
  founder_word sender;
  quorate::term attempt_term{}; ///< The entry's term. A later attempt supersedes an earlier one.
  shared_bytes encoded_delta;   ///< An encoded `delta`, byte-identical on all nodes.
  /// True if all initial nodes have accepted the entry, so that it becomes entry 1 of the log.
  bool is_decided = false;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, initial_node> inspect(Inspector& f, initial_node& x) {
  return f.object(x).fields(f.field("name", x.name), f.field("address", x.address));
}

template <class Inspector>
inspected<Inspector, bootstrap_config> inspect(Inspector& f, bootstrap_config& x) {
  return f.object(x).fields(f.field("cluster_name", x.cluster_name), f.field("nodes", x.nodes),
                            f.field("policy", x.policy));
}

template <class Inspector>
inspected<Inspector, initial_member> inspect(Inspector& f, initial_member& x) {
  return f.object(x).fields(f.field("name", x.name), f.field("address", x.address),
                            f.field("storage", x.storage), f.field("boot", x.boot),
                            f.field("versions", x.versions));
}

template <class Inspector>
inspected<Inspector, founder_word> inspect(Inspector& f, founder_word& x) {
  return f.object(x).fields(f.field("wants", x.config), f.field("self", x.self),
                            f.field("asks", x.wants_reply),
                            f.field("accepted", x.accepted_fingerprint),
                            f.field("attempt", x.attempt_term), f.field("cluster", x.cluster));
}

template <class Inspector>
inspected<Inspector, first_entry> inspect(Inspector& f, first_entry& x) {
  return f.object(x).fields(f.field("by", x.sender), f.field("attempt", x.attempt_term),
                            f.field("change", x.encoded_delta), f.field("decided", x.is_decided));
}

} // namespace quorate::membership
