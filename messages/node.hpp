// What nodes say to each other, whatever carries it: an actor's mailbox within a process, a link
// between hosts.
#pragma once

#include "messages/archive.hpp"
#include "messages/bootstrap.hpp"
#include "messages/kv.hpp"
#include "messages/membership.hpp"
#include "messages/raft.hpp"

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <variant>
#include <vector>

namespace quorate {

/// "Is there a cluster?" Asked of the seeds by a node that is about to be provisioned.
struct discover_request {};

struct discover_reply {
  fingerprint cluster; ///< None: unprovisioned.
  std::string cluster_name;
};

/// "You don't count: another process speaks for your storage." Said to a life of a storage by
/// whoever hears another one.
struct storage_in_use {
  storage_id storage;
  boot_number to;
  boot_number other;
  std::string other_address;
};

/// The shutdown notice: the last message of a process that stops gracefully.
struct goodbye {
  fingerprint cluster;
  raft::replica from;
  boot_number boot;                 ///< The life that ends. A later one is back.
  bool has_failed_handover = false; ///< The sender keeps a vote that another node is waiting for.
};

/// "These are my procedures." Said to the leader now and then, by each replica that has some: so it
/// can tell a caller who has one that it lacks itself.
struct procedure_list {
  fingerprint cluster;
  raft::replica from;
  std::vector<std::string> names;
};

/// A procedure call is crashing or blocking the leader that runs it. The leader's process sends
/// this to all other replicas, so that the next leader doesn't run the client's retry.
struct faulty_call {
  fingerprint cluster;
  raft::replica from;
  kv::session_id session{};
  std::uint64_t sequence = 0;
  std::string procedure;
  bool crashed = false; ///< Else the procedure is stuck.
};

/// The leader's reply to an exposed node (`node_mail::exposed`) while auth is enabled. The receiver
/// halts.
struct tls_required {
  fingerprint cluster;
};

/// A replica's `machine::data_hash` after it applied the entry at `index`.
struct hash_checkpoint {
  log_index index{};
  std::uint64_t hash = 0;
};

/// Each follower sends this periodically, so that the leader can detect diverged data.
struct hash_report {
  fingerprint cluster;
  raft::replica from;
  std::vector<hash_checkpoint> checkpoints; ///< In ascending order of index.
};

using node_message = std::variant<
  raft::envelope, membership::register_request, membership::register_reply,
  membership::join_request, membership::join_reply, discover_request, discover_reply,
  storage_in_use, goodbye, membership::founder_word, membership::first_entry, procedure_list,
  kv::archive_message, faulty_call, tls_required, hash_report, membership::stop_request,
  membership::stop_reply>;

/// A message on its way from one address to another.
struct node_mail {
  std::string from;
  std::string to;
  node_message message;
  /// The name of the node whose connection it came on: that of its certificate, or in plain of its
  /// greeting. Null: it comes from this process. The receiving end says so; it isn't sent.
  std::shared_ptr<const std::string> speaker = nullptr;
  /// The sender's port has no TLS and is reachable from other machines.
  bool exposed = false;
};

// -- fields ---------------------------------------------------------------------------------------

template <class Inspector>
inspected<Inspector, discover_request> inspect(Inspector& f, discover_request& x) {
  return f.object(x).fields();
}

template <class Inspector>
inspected<Inspector, discover_reply> inspect(Inspector& f, discover_reply& x) {
  return f.object(x).fields(f.field("cluster", x.cluster), f.field("cluster_name", x.cluster_name));
}

template <class Inspector>
inspected<Inspector, storage_in_use> inspect(Inspector& f, storage_in_use& x) {
  return f.object(x).fields(f.field("storage", x.storage), f.field("to", x.to),
                            f.field("other", x.other), f.field("other_address", x.other_address));
}

template <class Inspector>
inspected<Inspector, goodbye> inspect(Inspector& f, goodbye& x) {
  return f.object(x).fields(f.field("cluster", x.cluster), f.field("from", x.from),
                            f.field("boot", x.boot));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, goodbye& x) {
  f(3, x.has_failed_handover);
}

template <class Inspector>
inspected<Inspector, procedure_list> inspect(Inspector& f, procedure_list& x) {
  return f.object(x).fields(f.field("cluster", x.cluster), f.field("from", x.from),
                            f.field("names", x.names));
}

template <class Inspector>
inspected<Inspector, faulty_call> inspect(Inspector& f, faulty_call& x) {
  return f.object(x).fields(f.field("cluster", x.cluster), f.field("from", x.from),
                            f.field("session", x.session), f.field("sequence", x.sequence),
                            f.field("procedure", x.procedure), f.field("crashed", x.crashed));
}

template <class Inspector>
inspected<Inspector, tls_required> inspect(Inspector& f, tls_required& x) {
  return f.object(x).fields(f.field("cluster", x.cluster));
}

template <class Inspector>
inspected<Inspector, hash_checkpoint> inspect(Inspector& f, hash_checkpoint& x) {
  return f.object(x).fields(f.field("index", x.index), f.field("hash", x.hash));
}

template <class Inspector>
inspected<Inspector, hash_report> inspect(Inspector& f, hash_report& x) {
  return f.object(x).fields(f.field("cluster", x.cluster), f.field("from", x.from),
                            f.field("checkpoints", x.checkpoints));
}

template <class Inspector>
inspected<Inspector, node_mail> inspect(Inspector& f, node_mail& x) {
  return f.object(x).fields(f.field("from", x.from), f.field("to", x.to),
                            f.field("message", x.message));
}

/// See runtime/wire/late_fields.hpp.
template <class Visitor>
void late_fields(Visitor& f, node_mail& x) {
  f(200, x.exposed);
}

inline bool has_usual_late_fields(const node_mail& x) noexcept {
  return !x.exposed;
}

} // namespace quorate
