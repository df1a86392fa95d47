#include "runtime/base/tables/error_table.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::base {

namespace {

using kind = error_kind;

constexpr std::string_view wait_and_retry = "Ask again in a moment.";
constexpr std::string_view
  other_address = "Is the node running, and the address right? Name another node with --address.";
constexpr std::string_view why_of_node = "'quorate node explain NODE' says what it waits for.";
constexpr std::string_view
  empty_storage = "Start the node on an empty data directory: it joins anew, under its old name.";

constexpr error_row rows[] = {
  {errc::none, "none", kind::success, no_trait, "Nothing went wrong.", ""},
  {errc::not_leader, "not_leader", kind::unreachable, not_passed_on | ask_again,
   "This node doesn't lead; ask the node that it names.",
   "Ask again in a moment, or name the leader's --address."},
  {errc::no_leader, "no_leader", kind::unreachable, not_passed_on | ask_again,
   "Nobody leads at the moment; nothing was proposed.",
   "Start enough members for a majority; 'quorate status' at each address says what it sees."},
  {errc::outcome_unknown, "outcome_unknown", kind::undecided, ask_again,
   "It was proposed, and may or may not take effect; retry with the same op id or session.",
   "It may have happened, and may still: ask before you decide. A change of membership can be "
   "repeated with its --op-id."},
  {errc::deadline_exceeded, "deadline_exceeded", kind::unreachable, no_trait,
   "The deadline passed before anything was proposed.",
   "Nothing happened. See whether the address is right and the members run, or allow more with "
   "--timeout."},
  {errc::shutting_down, "shutting_down", kind::unreachable, ask_again,
   "The node or client is being stopped.", other_address},
  {errc::overloaded, "overloaded", kind::unreachable, not_passed_on | ask_again | from_leader,
   "A bounded queue is full and nothing was proposed; retry later.", wait_and_retry},
  {errc::unprovisioned, "unprovisioned", kind::unreachable, not_passed_on | ask_again,
   "This node belongs to no cluster yet.",
   "Found a cluster there with 'quorate provision ADDRESS', or name a node of one with --address."},
  {errc::transfer_in_progress, "transfer_in_progress", kind::unreachable, not_passed_on | ask_again,
   "Leadership is being handed over; retry at the next leader.", wait_and_retry},
  {errc::storage_failed, "storage_failed", kind::unreachable, ask_again,
   "A write or sync failed: the node has stopped.",
   "Look at that node's disk, and restart the node."},
  {errc::node_halted, "node_halted", kind::unreachable, not_passed_on | ask_again,
   "The asked node has stopped taking part, its status says why; ask another one.",
   "Ask another node with --address; 'quorate status' at this one says why it halted."},
  {errc::storage_corrupt, "storage_corrupt", kind::unreachable, no_trait,
   "Something that was durable is unreadable: start this node with empty storage.", empty_storage},
  {errc::storage_amnesiac, "storage_amnesiac", kind::unreachable, no_trait,
   "The storage no longer tells what the node promised: start this node with empty storage.",
   empty_storage},
  {errc::storage_unreadable, "storage_unreadable", kind::refusal, no_trait,
   "The data directory can't be made, opened or read; look at its path, owner and disk.",
   "Look at the path, its owner and the disk."},
  {errc::storage_locked, "storage_locked", kind::refusal, no_trait,
   "Another process uses the data directory: each node has one of its own.",
   "Stop the process that uses the data directory, or give this one a directory of its own."},
  {errc::storage_format_newer, "storage_format_newer", kind::refusal, no_trait,
   "The data was written by a newer build: start one as new as that.",
   "Use a build as new as the one that wrote it."},
  {errc::storage_full, "storage_full", kind::refusal, not_passed_on | from_leader,
   "The disks of too many members are almost full: writes are taken again as soon as there is "
   "room.",
   "Free space on the disks of the members."},
  {errc::unreachable, "unreachable", kind::unreachable, not_passed_on | ask_again,
   "There is no connection to the other node, or it ended; nothing was passed on.", other_address},
  {errc::address_unusable, "address_unusable", kind::unreachable, no_trait,
   "The address can't be listened on, or names no host.",
   "An address is HOST:PORT. What --listen and --http name has to be this machine's, and free."},
  {errc::tls_unusable, "tls_unusable", kind::misuse, no_trait,
   "A certificate or key is missing, unreadable, expired or doesn't match.",
   "Check --tls-ca, --tls-cert and --tls-key; 'quorate cert' makes such files."},
  {errc::memory_full, "memory_full", kind::refusal, not_passed_on | from_leader,
   "The data takes as much memory as it may: erase keys, or let it have more.",
   "Erase keys, or raise --memory-limit of the nodes."},
  {errc::invalid_argument, "invalid_argument", kind::misuse, same_for_ever,
   "An option or argument is out of its range.", "'quorate VERB --help' shows what is possible."},
  {errc::key_too_large, "key_too_large", kind::misuse, no_trait, "The key is longer than allowed.",
   "Use a shorter key."},
  {errc::value_too_large, "value_too_large", kind::misuse, no_trait,
   "The value or the transaction is larger than allowed.",
   "Split a value over several keys, and a transaction into several."},
  {errc::key_empty, "key_empty", kind::misuse, no_trait, "A key has at least one byte.",
   "Name a key."},
  {errc::malformed, "malformed", kind::refusal, no_trait,
   "Bytes don't decode: they are truncated, oversized or of an unknown version.",
   "Is it a quorate node that answers there, or the file that was meant? Compare the versions "
   "of both ends."},
  {errc::session_expired, "session_expired", kind::refusal, no_trait,
   "The session is unknown or expired; the write was not executed.",
   "Nothing was written. Ask again."},
  {errc::precondition_failed, "precondition_failed", kind::refusal, has_revision,
   "The key's revision isn't the expected one; nothing was written.",
   "Read the key again, and decide by its present revision."},
  {errc::answer_too_long, "answer_too_long", kind::refusal, no_trait,
   "What was asked for doesn't fit into one answer; ask for a part of it.",
   "Use a command as new as the cluster: it asks page by page."},
  {errc::compacted, "compacted", kind::refusal, same_at_all | has_revision,
   "The history of that revision is gone: begin with a later one.",
   "'quorate kv status' shows the first revision that can be read."},
  {errc::future_revision, "future_revision", kind::refusal, has_revision,
   "The store hasn't reached that revision yet.",
   "'quorate kv status' shows the store's revision."},
  {errc::answer_forgotten, "answer_forgotten", kind::unanswered, has_revision,
   "The write took effect, and its answer was too long to be kept: read at its revision.",
   "Nothing has to be repeated. 'quorate kv get KEY --rev REVISION' shows what it wrote."},
  {errc::key_absent, "key_absent", kind::refusal, no_trait,
   "The key has no value that could be kept.", "Give the key a value."},
  {errc::duplicate_key, "duplicate_key", kind::misuse, no_trait,
   "A transaction changes a key once at most.", "Leave all changes of the key out but one."},
  {errc::too_many_keys, "too_many_keys", kind::refusal, no_trait,
   "These are more keys than one call, write or lease takes: use several.",
   "Take fewer keys at a time: --to names where they end."},
  {errc::lease_unknown, "lease_unknown", kind::refusal, no_trait,
   "There is no such lease, or it has ended.", "Use a lease that hasn't ended, or a new one."},
  {errc::lease_exists, "lease_exists", kind::refusal, no_trait, "Another lease has this id.",
   "Choose another id, or let one be drawn."},
  {errc::too_many_leases, "too_many_leases", kind::refusal, no_trait,
   "There are as many leases as the store takes.", "Let several keys hang on one lease."},
  {errc::unknown_procedure, "unknown_procedure", kind::refusal, no_trait,
   "The leader has no procedure of that name.",
   "Give the procedure to all members before it is called, or let one lead that has it."},
  {errc::procedure_failed, "procedure_failed", kind::refusal, no_trait,
   "The procedure has failed, and nothing was written.",
   "The sentence says why: it is the procedure's own, or that of what it has thrown."},
  {errc::storage_not_empty, "storage_not_empty", kind::refusal, no_trait,
   "Provisioning needs empty storage.", "Provision a node that starts on empty storage."},
  {errc::peer_has_cluster, "peer_has_cluster", kind::refusal, no_trait,
   "A seed of this node already belongs to a cluster: join that one.",
   "Let the node join that cluster: start it, and don't provision it."},
  {errc::cluster_name_differs, "cluster_name_differs", kind::stranger,
   not_passed_on | same_for_ever, "The node asks for a cluster of another name.",
   "Compare --cluster, and the address, with the cluster that is meant."},
  {errc::foreign_cluster, "foreign_cluster", kind::stranger, not_passed_on | same_for_ever,
   "The node belongs to another cluster: its fingerprint differs.",
   "Two clusters never mix: point the node or --address at the one that is meant."},
  {errc::protocol_unsupported, "protocol_unsupported", kind::refusal, not_passed_on | same_for_ever,
   "The protocol versions of node and cluster don't overlap.",
   "Use a build whose protocol versions overlap with the cluster's."},
  {errc::name_taken, "name_taken", kind::refusal, no_trait, "Another live node has this name.",
   "Give the node another name, or stop the one that has it."},
  {errc::storage_id_taken, "storage_id_taken", kind::refusal, no_trait,
   "Another node is registered with this storage id.",
   "Give each node a data directory of its own."},
  {errc::storage_id_differs, "storage_id_differs", kind::refusal, no_trait,
   "The node's storage isn't the one that it registered with.",
   "Start the node on the data directory it had."},
  {errc::node_removed, "node_removed", kind::refusal, no_trait,
   "The node was removed; its id is never used again.",
   "Start the node on empty storage to let it join anew."},
  {errc::already_provisioned, "already_provisioned", kind::refusal, no_trait,
   "This node belongs to a cluster already.", "'quorate status' shows the cluster it belongs to."},
  {errc::storage_in_use, "storage_in_use", kind::refusal, no_trait,
   "Another process runs on a copy of this node's storage.",
   "Stop the copy: each storage may run once."},
  {errc::storage_lost, "storage_lost", kind::refusal, no_trait,
   "The node came back under a new id; this storage never votes again.",
   "Erase that data directory; the node goes on under its new id."},
  {errc::not_authorised, "not_authorised", kind::unauthorised, not_passed_on | same_for_ever,
   "The certificate or the rights of whoever asks don't allow it.",
   "Use a certificate that may do this: changes of membership need an operator's, --tls-cert. Keys need a role that has them, 'quorate role grant'."},
  {errc::untrusted_peer, "untrusted_peer", kind::stranger, not_passed_on | same_for_ever,
   "The other end's certificate isn't one of this cluster, or it is of another name.",
   "Compare --tls-ca and the address with the cluster that is meant; 'quorate cert show' says "
   "how long a certificate is valid."},
  {errc::initial_nodes_missing, "initial_nodes_missing", kind::refusal, no_trait,
   "The cluster is founded by several nodes together, and not all of them have answered yet.",
   "Start them. If one is gone for good, and held no data: 'quorate provision --force'."},
  {errc::initial_nodes_differ, "initial_nodes_differ", kind::refusal, no_trait,
   "The nodes that are to found a cluster together don't agree on its name, nodes or policy.",
   "Give all of them the same --initial-nodes, --initial-policy and --cluster-name."},
  {errc::restored_beside_cluster, "restored_beside_cluster", kind::refusal, no_trait,
   "This node was restored from a backup, and another cluster lives at the addresses in its "
   "options.",
   "Start it on an empty data directory to join that cluster; or stop all of that one's nodes "
   "first; or leave their addresses out of a copy's options."},
  {errc::node_forgotten, "node_forgotten", kind::refusal, no_trait,
   "The node was silent for so long that its row has gone; it joins again by itself.",
   "Nothing is to be done: it gets another id."},
  {errc::no_user, "no_user", kind::unauthorised, not_passed_on | same_for_ever,
   "Rights are switched on, and nobody has said who asks.",
   "Log in with a user's password at etcd's port, or use a client certificate."},
  {errc::invalid_token, "invalid_token", kind::unauthorised, not_passed_on | same_for_ever,
   "The token isn't one, or has ended.", "Log in again."},
  {errc::outdated_token, "outdated_token", kind::unauthorised, not_passed_on | same_for_ever,
   "Rights have changed since the signed token was made.", "Log in again."},
  {errc::wrong_password, "wrong_password", kind::unauthorised, no_trait,
   "There is no user of that name with that password.",
   "An operator sets another one with 'quorate user password'."},
  {errc::rights_disabled, "rights_disabled", kind::refusal, no_trait,
   "Rights are switched off, so nobody logs in.",
   "Go on without a password, or switch them on with 'quorate auth enable'."},
  {errc::user_exists, "user_exists", kind::refusal, no_trait, "Another user has this name.",
   "Choose another name, or change that user."},
  {errc::unknown_user, "unknown_user", kind::refusal, no_trait, "There is no such user.",
   "'quorate user ls' lists them, 'quorate user add' makes one."},
  {errc::role_exists, "role_exists", kind::refusal, no_trait, "Another role has this name.",
   "Choose another name, or change that role."},
  {errc::unknown_role, "unknown_role", kind::refusal, no_trait, "There is no such role.",
   "'quorate role ls' lists them, 'quorate role add' makes one."},
  {errc::not_granted, "not_granted", kind::refusal, no_trait,
   "The user hasn't that role, or the role not that permission.",
   "'quorate user show' and 'quorate role show' say what they have."},
  {errc::root_needed, "root_needed", kind::refusal, no_trait,
   "While rights are switched on, the user root and its role root stay.",
   "Switch them off first, with 'quorate auth disable'."},
  {errc::too_many_rights, "too_many_rights", kind::refusal, no_trait,
   "There are as many users, roles or permissions as the cluster takes.",
   "Remove some, or grant prefixes instead of single keys."},
  {errc::tls_needed, "tls_needed", kind::refusal, no_trait,
   "Auth needs TLS between the nodes, unless every node listens on loopback only.",
   "Start the nodes with --tls-ca, --tls-cert and --tls-key, or with --listen on loopback."},
  {errc::unknown_node, "unknown_node", kind::refusal, no_trait,
   "There is no such node in the nodes config.", "'quorate node ls --all' lists the nodes."},
  {errc::illegal_transition, "illegal_transition", kind::refusal, no_trait,
   "The table has no row for this event in the node's state and role.",
   "'quorate node explain NODE' shows where the node stands and what may come next."},
  {errc::transition_in_flight, "transition_in_flight", kind::refusal, no_trait,
   "Another transition has to be applied first.",
   "Ask again when it is applied; 'quorate controller plan' shows it."},
  {errc::version_differs, "version_differs", kind::refusal, no_trait,
   "`if_version` doesn't match the current config version.",
   "Somebody was faster: look at 'quorate history', then decide again."},
  {errc::not_named, "not_named", kind::refusal, no_trait,
   "Only an operator who names the node may do that.", "Name the node in the request."},
  {errc::no_room, "no_room", kind::refusal, no_trait,
   "Members and learners already fill target and warm spares.",
   "Raise the target with 'quorate target N', or park a node."},
  {errc::not_stable, "not_stable", kind::refusal, no_trait,
   "The node hasn't been healthy for long enough yet.", why_of_node},
  {errc::stale_record, "stale_record", kind::refusal, no_trait,
   "The node's view of its own record is old; it was sent the current one.", wait_and_retry},
  {errc::feature_level_too_low, "feature_level_too_low", kind::refusal, not_passed_on | same_at_all,
   "The node doesn't understand the cluster's feature level.",
   "Start the node with a newer build."},
  {errc::above_target, "above_target", kind::refusal, no_trait,
   "There would be more members than the target.",
   "Raise the target with 'quorate target N' first."},
  {errc::not_caught_up, "not_caught_up", kind::refusal, no_trait, "The learner's log is behind.",
   why_of_node},
  {errc::no_live_quorum, "no_live_quorum", kind::refusal, no_trait,
   "Too few of the resulting voters are live to commit anything.",
   "Bring dead members back first; if they are gone for good, see 'quorate recover'."},
  {errc::still_progressing, "still_progressing", kind::refusal, no_trait,
   "The learner is reachable and making progress.", wait_and_retry},
  {errc::not_dead, "not_dead", kind::refusal, no_trait,
   "The node answers, or hasn't been silent for as long as it takes yet.", why_of_node},
  {errc::leader_not_settled, "leader_not_settled", kind::refusal, no_trait,
   "The leader is too new to judge who is dead.", "Wait until the leader has settled."},
  {errc::budget_spent, "budget_spent", kind::refusal, no_trait,
   "Automation has replaced as many members as it may for now.",
   "Wait, replace it yourself with 'quorate node replace', or raise eviction_budget."},
  {errc::replacement_off, "replacement_off", kind::refusal, no_trait, "`replace_after` is off.",
   "Replace it yourself with 'quorate node replace', or set replace_after."},
  {errc::not_above_target, "not_above_target", kind::refusal, no_trait,
   "There aren't more members than the target.", "Lower the target with 'quorate target N' first."},
  {errc::is_leader, "is_leader", kind::refusal, no_trait, "The leader isn't released.",
   "Name another member."},
  {errc::below_min_members, "below_min_members", kind::refusal, no_trait,
   "Fewer than `min_members` would remain; force it if you mean it.",
   "Add a node that can take the place, or use --force if you mean it."},
  {errc::last_member, "last_member", kind::refusal, no_trait, "The last member can't go.",
   "Let another node become a member first."},
  {errc::target_out_of_range, "target_out_of_range", kind::refusal, no_trait, "A target is 1 to 9.",
   "Choose 1, 3, 5, 7 or 9."},
  {errc::target_even, "target_even", kind::refusal, no_trait,
   "An even target tolerates no more failures than the odd one below it.",
   "Choose an odd target, or say --allow-even."},
  {errc::no_successor, "no_successor", kind::refusal, no_trait,
   "Nobody took over leadership in time.",
   "Let another member catch up, then ask again; 'quorate status' shows them."},
  {errc::parked, "parked", kind::refusal, no_trait,
   "The node is parked: only an operator's `activate` makes it join.",
   "Activate it with 'quorate node activate NODE'."},
  {errc::controller_paused, "controller_paused", kind::refusal, no_trait, "Automation is paused.",
   "End the pause with 'quorate controller resume'."},
  {errc::base_differs, "base_differs", kind::refusal, no_trait,
   "The transition was computed from another config than the current one.", wait_and_retry},
  {errc::op_superseded, "op_superseded", kind::refusal, no_trait,
   "This op id was done before, and another transition has undone it since.",
   "Look at 'quorate history'; if you still want it, ask with a new op id."},
  {errc::not_one_for_one, "not_one_for_one", kind::refusal, no_trait,
   "A replacement leaves as many members as there were.", "Name one member and one learner."},
  {errc::disk_not_lost, "disk_not_lost", kind::refusal, no_trait, "The member's disk isn't lost.",
   why_of_node},
  {errc::policy_out_of_range, "policy_out_of_range", kind::refusal, no_trait,
   "A knob of the policy is out of its range.", "'quorate policy set --help' lists the knobs."},
  {errc::lease_fixed, "lease_fixed", kind::refusal, no_trait,
   "The length of a lease is fixed when the cluster is founded; it can't be changed at run time.",
   "Leave lease out; it is set by 'quorate provision' only."},
  {errc::pause_out_of_range, "pause_out_of_range", kind::refusal, no_trait,
   "A pause lasts 1 ms to 24 h.", "Pause for 1ms to 24h."},
  {errc::too_many_nodes, "too_many_nodes", kind::refusal, no_trait,
   "The cluster has as many nodes as it takes.",
   "Remove nodes that are gone for good: 'quorate node ls --all' lists all of them."},
  {errc::is_worker, "is_worker", kind::refusal, no_trait,
   "The node has the role worker, so it never becomes a learner or voter.",
   "Start it with --role server and --data-dir if it should vote."},
  {errc::not_durable, "not_durable", kind::refusal, no_trait,
   "Automation doesn't give a durable voter's place to an in-memory node.",
   "Start a node with --data-dir, or name the in-memory node in 'quorate node replace'."},
};

/// So that a row is found by halves, and no two columns contradict each other.
constexpr bool are_sound() {
  const error_row* before = nullptr;
  for (const auto& each : rows) {
    if (before != nullptr && before->code >= each.code)
      return false;
    const bool lasts = (each.traits & (same_at_all | same_for_ever)) != 0;
    const bool may_have_happened = each.kind == kind::undecided || each.kind == kind::unanswered;
    if ((lasts && (each.traits & ask_again) != 0)
        || (may_have_happened && (each.traits & not_passed_on) != 0))
      return false;
    before = &each;
  }
  return true;
}
static_assert(are_sound());

constexpr error_row newer{errc::none,
                          "unknown",
                          kind::refusal,
                          no_trait,
                          "An error of a newer version of quorate.",
                          "Use a command as new as the cluster."};

} // namespace

const error_row& row_of(errc code) noexcept {
  const auto* found = std::lower_bound(
    std::begin(rows), std::end(rows), code,
    [](const error_row& each, errc wanted) { return each.code < wanted; });
  return found != std::end(rows) && found->code == code ? *found : newer;
}

} // namespace quorate::base

namespace quorate {

const std::vector<errc>& all_errcs() {
  static const auto codes = [] {
    std::vector<errc> result;
    for (const auto& each : base::rows)
      result.push_back(each.code);
    return result;
  }();
  return codes;
}

} // namespace quorate
