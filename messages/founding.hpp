// What nodes say to each other that found a cluster as equals (docs/founding.md).
#pragma once

#include "quorate/bytes.hpp"
#include "messages/inspect.hpp"

#include <string>
#include <vector>

namespace quorate::membership {

/// A node with which a cluster begins, as a list names it.
struct initial_node {
  std::string name;
  std::string address;

  friend bool operator==(const initial_node& a, const initial_node& b) {
    return a.name == b.name && a.address == b.address;
  }
};

/// What the initial nodes have to agree on before any of them does anything.
struct bootstrap_config {
  std::string cluster_name;
  std::vector<initial_node> nodes; ///< The first proposes. None: the node has no list.
  membership_policy policy;
};

/// One of the first members, as it says so itself.
struct initial_member {
  std::string name;
  std::string address;
  storage_id storage;
  boot_number boot;
  node_versions versions;
};

/// "That's how I am, and that's what I have agreed to."
struct founder_word {
  bootstrap_config config;
  initial_member self;
  bool wants_reply = false; ///< It wants to hear the same of the other end.
  fingerprint accepted;     ///< Of the first entry that is on its disk, and doesn't count yet.
  quorate::term attempt{};  ///< Of that entry.
  fingerprint cluster;      ///< Of the cluster that it belongs to.
};

/// The whole first entry of a cluster that is to be.
struct first_entry {
  founder_word sender;
  quorate::term attempt{}; ///< Its term. Of two, the later one counts.
  shared_bytes change;     ///< A `delta`, of the same bytes everywhere.
  bool decided = false;    ///< All have accepted it: it is the beginning of the log.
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
                            f.field("asks", x.wants_reply), f.field("accepted", x.accepted),
                            f.field("attempt", x.attempt), f.field("cluster", x.cluster));
}

template <class Inspector>
inspected<Inspector, first_entry> inspect(Inspector& f, first_entry& x) {
  return f.object(x).fields(f.field("by", x.sender), f.field("attempt", x.attempt),
                            f.field("change", x.change), f.field("decided", x.decided));
}

} // namespace quorate::membership
