#include "runtime/base/tables/error_table.hpp"

#include <algorithm>
#include <iterator>

namespace quorate::base {

namespace {

using kind = error_kind;

constexpr std::string_view wait_and_retry_advice = "Retry after a short delay.";
constexpr std::string_view check_address_advice =
  "Check the address and that the node is running, or use another --address.";
constexpr std::string_view
  explain_node_advice = "'quorate node explain NODE' shows what the node waits for.";
constexpr std::string_view empty_storage_advice =
  "Start the node on an empty data directory: it rejoins under its old name.";

constexpr error_properties error_table[] = {
  {errc::none, "none", kind::success, no_trait, "Nothing went wrong.", ""},
  {errc::not_leader, "not_leader", kind::unreachable, never_executed | retryable,
   "This node isn't the leader.", "Retry, or give the leader's address with --address."},
  {errc::no_leader, "no_leader", kind::unreachable, never_executed | retryable,
   "The cluster has no leader; nothing was proposed.",
   "Start enough members for a quorum. 'quorate node status ADDRESS' shows what each node sees."},
  {errc::outcome_unknown, "outcome_unknown", kind::undecided, retryable,
   "The request was proposed, and may or may not take effect.",
   "Check the outcome before you retry. A membership change is safe to retry with its --op-id."},
  {errc::deadline_exceeded, "deadline_exceeded", kind::unreachable, no_trait,
   "The request timed out before anything was proposed.",
   "Nothing was changed. Check the address and that a quorum of members is running, or raise "
   "--timeout."},
  {errc::shutting_down, "shutting_down", kind::unreachable, retryable,
   "The node or client is shutting down.", check_address_advice},
  {errc::overloaded, "overloaded", kind::unreachable, never_executed | retryable | from_leader,
   "A bounded queue is full, and nothing was proposed.", wait_and_retry_advice},
  {errc::unprovisioned, "unprovisioned", kind::unreachable, never_executed | retryable,
   "This node isn't part of a cluster yet.",
   "Bootstrap a cluster with 'quorate bootstrap ADDRESS', or give the address of a cluster node "
   "with --address."},
  {errc::transfer_in_progress, "transfer_in_progress", kind::unreachable,
   never_executed | retryable, "A leadership transfer is in progress.", wait_and_retry_advice},
  {errc::storage_failed, "storage_failed", kind::unreachable, retryable,
   "A disk write or sync failed, and the node has halted.",
   "Check that node's disk, then restart the node."},
  {errc::node_halted, "node_halted", kind::unreachable, never_executed | retryable,
   "The contacted node has halted.",
   "Use another node with --address. 'quorate node status ADDRESS' shows why this node halted."},
  {errc::storage_corrupt, "storage_corrupt", kind::unreachable, no_trait,
   "Durable data is corrupt: start this node with empty storage.", empty_storage_advice},
  {errc::storage_amnesiac, "storage_amnesiac", kind::unreachable, no_trait,
   "The storage has lost acknowledged writes or votes: start this node with empty storage.",
   empty_storage_advice},
  {errc::storage_unreadable, "storage_unreadable", kind::refusal, no_trait,
   "The data directory can't be created, opened or read.",
   "Check the path, its owner and the disk."},
  {errc::storage_locked, "storage_locked", kind::refusal, no_trait,
   "Another process has locked the data directory.",
   "Stop that process, or give this node its own data directory."},
  {errc::storage_format_newer, "storage_format_newer", kind::refusal, no_trait,
   "The data was written by a newer build.",
   "Use a build at least as new as the build that wrote the data."},
  {errc::storage_full, "storage_full", kind::refusal, never_executed | from_leader,
   "The disks of too many members are almost full, so writes are refused.",
   "Free disk space on the members; writes resume automatically."},
  {errc::unreachable, "unreachable", kind::unreachable, never_executed | retryable,
   "There is no connection to the node; the request wasn't sent.", check_address_advice},
  {errc::address_unusable, "address_unusable", kind::unreachable, no_trait,
   "The address can't be listened on, or its host can't be resolved.",
   "An address is HOST:PORT. The addresses of --listen and --http must be local and not in use."},
  {errc::tls_unusable, "tls_unusable", kind::misuse, no_trait,
   "A certificate or key is missing, unreadable, expired or doesn't match.",
   "Check --tls-ca, --tls-cert and --tls-key; 'quorate cert' creates these files."},
  {errc::memory_full, "memory_full", kind::refusal, never_executed | from_leader,
   "The data has reached the memory limit.", "Delete keys, or raise --memory-limit on the nodes."},
  {errc::state_diverged, "state_diverged", kind::refusal, no_trait,
   "Replicas that applied the same log entries have different data.",
   "Keep a copy of each data directory, then start the members of the minority on empty storage."},
  {errc::entry_failed, "entry_failed", kind::unreachable, no_trait,
   "The node failed to apply a log entry, and has halted.",
   "Restart the node with more memory. If the entry fails again, see 'quorate recover --help'."},
  {errc::invalid_argument, "invalid_argument", kind::misuse, permanent,
   "An option or argument is invalid.", "Correct the argument; --help shows the usage."},
  {errc::key_too_large, "key_too_large", kind::misuse, no_trait, "The key exceeds the size limit.",
   "Use a shorter key."},
  {errc::value_too_large, "value_too_large", kind::misuse, no_trait,
   "The value or the transaction exceeds the size limit.",
   "Split the value over several keys, or the transaction into several transactions."},
  {errc::key_empty, "key_empty", kind::misuse, no_trait, "The key is empty.",
   "Give a key of at least one byte."},
  {errc::malformed, "malformed", kind::refusal, no_trait,
   "The data can't be decoded: it is truncated, oversized or of an unknown version.",
   "Check that the address is a node's own port or that the file is the right one, and compare "
   "the versions of both sides."},
  {errc::session_expired, "session_expired", kind::refusal, no_trait,
   "The session is unknown or expired; the write was not executed.", "Nothing was written. Retry."},
  {errc::precondition_failed, "precondition_failed", kind::refusal, has_revision,
   "The key's revision isn't the expected revision; nothing was written.",
   "Read the key again, and retry with its current revision."},
  {errc::answer_too_long, "answer_too_long", kind::refusal, no_trait,
   "The response exceeds the size limit. A shard call that fails this way was handled.",
   "Request less data at a time. For node lists, upgrade the command: newer versions read page "
   "by page."},
  {errc::compacted, "compacted", kind::refusal, same_on_all_nodes | has_revision,
   "The requested revision has been compacted.",
   "Use a later revision; 'quorate kv status' shows the oldest readable revision."},
  {errc::future_revision, "future_revision", kind::refusal, has_revision,
   "The store hasn't reached that revision yet.",
   "'quorate kv status' shows the current revision."},
  {errc::answer_forgotten, "answer_forgotten", kind::unanswered, has_revision,
   "The write took effect, but its response was too large to be retained for a retry.",
   "Don't retry. 'quorate kv get KEY --rev REVISION' shows what was written."},
  {errc::key_absent, "key_absent", kind::refusal, no_trait,
   "The key doesn't exist, so it has no value or lease to keep.", "Write the key first."},
  {errc::duplicate_key, "duplicate_key", kind::misuse, no_trait,
   "The transaction changes a key more than once.", "Keep only one change of the key."},
  {errc::too_many_keys, "too_many_keys", kind::refusal, no_trait,
   "The request or lease exceeds its limit of keys.",
   "Split it into smaller ranges; --to sets the end of a range."},
  {errc::lease_unknown, "lease_unknown", kind::refusal, no_trait,
   "The lease doesn't exist, or has expired.", "Grant a new lease."},
  {errc::lease_exists, "lease_exists", kind::refusal, no_trait,
   "A lease with this id already exists.", "Choose another id, or omit it for a random id."},
  {errc::too_many_leases, "too_many_leases", kind::refusal, no_trait,
   "The store has reached its limit of leases.", "Attach several keys to one lease."},
  {errc::unknown_procedure, "unknown_procedure", kind::refusal, no_trait,
   "The leader has no procedure of that name.",
   "Deploy the procedure to all members first, or transfer leadership to a node that has it."},
  {errc::procedure_failed, "procedure_failed", kind::refusal, no_trait,
   "The procedure failed, and nothing was written.",
   "See the message: it is the procedure's error, or the text of its exception."},
  {errc::job_rejected, "job_rejected", kind::refusal, no_trait,
   "The handler has failed the job permanently.", "Fix the cause, then run 'quorate queue retry'."},
  {errc::handler_failed, "handler_failed", kind::refusal, no_trait,
   "The entity's handler threw an exception; nothing was changed.",
   "Fix the handler, then repeat the request with a new idempotency key."},
  {errc::storage_not_empty, "storage_not_empty", kind::refusal, no_trait,
   "A bootstrap needs empty storage.", "Bootstrap on a node that starts on empty storage."},
  {errc::peer_has_cluster, "peer_has_cluster", kind::refusal, no_trait,
   "A seed of this node already belongs to a cluster.",
   "Don't bootstrap on this node: it joins that cluster automatically."},
  {errc::cluster_name_differs, "cluster_name_differs", kind::stranger, never_executed | permanent,
   "The cluster names differ.", "Check the address, and --cluster or the node's --cluster-name."},
  {errc::foreign_cluster, "foreign_cluster", kind::stranger, never_executed | permanent,
   "The node belongs to another cluster: its fingerprint differs.",
   "Clusters never merge: point the node or --address at the intended cluster."},
  {errc::protocol_unsupported, "protocol_unsupported", kind::refusal, never_executed | permanent,
   "The protocol versions of node and cluster don't overlap.",
   "Use a build whose protocol versions overlap with the cluster's."},
  {errc::name_taken, "name_taken", kind::refusal, no_trait, "Another live node has this name.",
   "Give the node another name, or stop the other node."},
  {errc::storage_id_taken, "storage_id_taken", kind::refusal, no_trait,
   "Another node is registered with this storage id.", "Give each node its own data directory."},
  {errc::storage_id_differs, "storage_id_differs", kind::refusal, no_trait,
   "The node registered with a different storage.",
   "Start the node on its original data directory."},
  {errc::node_removed, "node_removed", kind::refusal, no_trait,
   "The node was removed; its id is never used again.",
   "Start the node on empty storage to rejoin."},
  {errc::already_provisioned, "already_provisioned", kind::refusal, no_trait,
   "This node already belongs to a cluster.", "'quorate status' shows that cluster."},
  {errc::storage_in_use, "storage_in_use", kind::refusal, no_trait,
   "Another process runs on a copy of this node's storage.",
   "Stop the copy. Never run two nodes on copies of one data directory."},
  {errc::storage_lost, "storage_lost", kind::refusal, no_trait,
   "The node rejoined under a new id; this storage can never vote again.",
   "Delete this data directory; the node continues under its new id."},
  {errc::not_authorised, "not_authorised", kind::unauthorised, never_executed | permanent,
   "The caller's certificate or permissions don't allow the request.",
   "For keys, grant a role with 'quorate role grant'. For membership and backups, give an "
   "operator certificate with --tls-cert."},
  {errc::untrusted_peer, "untrusted_peer", kind::stranger, never_executed | permanent,
   "The peer's certificate belongs to another cluster or another name.",
   "Check --tls-ca and the address. 'quorate cert show' prints a certificate's owner and expiry."},
  {errc::initial_nodes_missing, "initial_nodes_missing", kind::refusal, no_trait,
   "The bootstrap waits for initial nodes that haven't responded yet.",
   "Start them. If a node is permanently lost and holds no data, run 'quorate bootstrap --force'."},
  {errc::initial_nodes_differ, "initial_nodes_differ", kind::refusal, no_trait,
   "The initial nodes disagree on the cluster's name, nodes or policy.",
   "Give all of them the same --initial-nodes, --initial-policy and --cluster-name."},
  {errc::restored_beside_cluster, "restored_beside_cluster", kind::refusal, no_trait,
   "This node was restored from a backup, but another cluster is running at its configured "
   "addresses.",
   "To join that cluster, start on an empty data directory. To replace it, stop all its nodes "
   "first. For a test copy, remove its addresses from the options."},
  {errc::node_forgotten, "node_forgotten", kind::refusal, no_trait,
   "The node was unresponsive for so long that it was removed.",
   "No action is needed: the node rejoins under a new id."},
  {errc::no_user, "no_user", kind::unauthorised, never_executed | permanent,
   "Auth is enabled, and the request is unauthenticated.",
   "Log in with a password at the etcd port, or use a client certificate."},
  {errc::invalid_token, "invalid_token", kind::unauthorised, never_executed | permanent,
   "The auth token is invalid or expired.", "Log in again."},
  {errc::outdated_token, "outdated_token", kind::unauthorised, never_executed | permanent,
   "Users or roles have changed since the JWT was issued.", "Log in again."},
  {errc::wrong_password, "wrong_password", kind::unauthorised, no_trait,
   "The user name or password is wrong.",
   "An operator can reset the password with 'quorate user password'."},
  {errc::rights_disabled, "rights_disabled", kind::refusal, no_trait,
   "Auth is disabled, so logins aren't possible.",
   "Connect without a password, or run 'quorate auth enable'."},
  {errc::user_exists, "user_exists", kind::refusal, no_trait,
   "A user with this name already exists.", "Choose another name, or change that user."},
  {errc::unknown_user, "unknown_user", kind::refusal, no_trait, "There is no such user.",
   "'quorate user ls' lists the users, and 'quorate user add' creates a user."},
  {errc::role_exists, "role_exists", kind::refusal, no_trait,
   "A role with this name already exists.", "Choose another name, or change that role."},
  {errc::unknown_role, "unknown_role", kind::refusal, no_trait, "There is no such role.",
   "'quorate role ls' lists the roles, and 'quorate role add' creates a role."},
  {errc::not_granted, "not_granted", kind::refusal, no_trait,
   "The user doesn't have that role, or the role doesn't have that permission.",
   "'quorate user show' and 'quorate role show' list the grants."},
  {errc::root_needed, "root_needed", kind::refusal, no_trait,
   "While auth is enabled, the user root must exist and have the role root.",
   "Create that user and grant it the role; to remove them, run 'quorate auth disable' first."},
  {errc::too_many_rights, "too_many_rights", kind::refusal, no_trait,
   "The cluster has reached its limit of users, roles or permissions.",
   "Remove some, or grant prefixes instead of single keys."},
  {errc::tls_needed, "tls_needed", kind::refusal, no_trait,
   "Auth needs TLS between the nodes, unless every node listens on loopback only.",
   "Start the nodes with --tls-ca, --tls-cert and --tls-key, or with --listen on loopback."},
  {errc::unknown_node, "unknown_node", kind::refusal, no_trait,
   "There is no such node in the nodes config.", "'quorate node ls --all' lists the nodes."},
  {errc::illegal_transition, "illegal_transition", kind::refusal, no_trait,
   "This change isn't allowed in the node's current state and role.",
   "'quorate node explain NODE' shows the node's state and its possible transitions."},
  {errc::transition_in_flight, "transition_in_flight", kind::refusal, no_trait,
   "Another transition must be applied first.",
   "Retry when it has completed; 'quorate controller plan' shows it."},
  {errc::version_differs, "version_differs", kind::refusal, no_trait,
   "`if_version` doesn't match the current config version.",
   "The membership changed concurrently: check 'quorate history' before you retry."},
  {errc::not_named, "not_named", kind::refusal, no_trait,
   "Only an operator who names the node may do that.", "Name the node in the request."},
  {errc::no_room, "no_room", kind::refusal, no_trait,
   "Members and learners already fill the target and the warm spares.",
   "Raise the target with 'quorate target N', or park a node."},
  {errc::not_stable, "not_stable", kind::refusal, no_trait,
   "The node hasn't been healthy for long enough yet.", explain_node_advice},
  {errc::stale_record, "stale_record", kind::refusal, no_trait,
   "The node's view of its own record is stale; it was sent the current record.",
   wait_and_retry_advice},
  {errc::feature_level_too_low, "feature_level_too_low", kind::refusal,
   never_executed | same_on_all_nodes,
   "The node's build or the cluster's feature level is too old for this.",
   "Upgrade the nodes, and start them without a lower --feature-level."},
  {errc::above_target, "above_target", kind::refusal, no_trait,
   "There would be more members than the target.",
   "Raise the target with 'quorate target N' first."},
  {errc::not_caught_up, "not_caught_up", kind::refusal, no_trait, "The learner's log is behind.",
   explain_node_advice},
  {errc::no_live_quorum, "no_live_quorum", kind::refusal, no_trait,
   "Too few of the resulting voters are live to form a quorum.",
   "Bring dead members back first. If they are permanently lost, see 'quorate recover'."},
  {errc::still_progressing, "still_progressing", kind::refusal, no_trait,
   "The learner is reachable and making progress.", wait_and_retry_advice},
  {errc::not_dead, "not_dead", kind::refusal, no_trait,
   "The node is live, or hasn't been unresponsive for long enough.", explain_node_advice},
  {errc::leader_not_settled, "leader_not_settled", kind::refusal, no_trait,
   "The leader was elected too recently to declare members dead.",
   "Wait for leader_settle to pass."},
  {errc::budget_spent, "budget_spent", kind::refusal, no_trait,
   "Automation has used up its budget of replacements for now.",
   "Wait, replace the member with 'quorate node replace', or raise eviction_budget."},
  {errc::replacement_off, "replacement_off", kind::refusal, no_trait, "`replace_after` is off.",
   "Replace the member with 'quorate node replace', or set replace_after."},
  {errc::not_above_target, "not_above_target", kind::refusal, no_trait,
   "There aren't more members than the target.", "Lower the target with 'quorate target N' first."},
  {errc::is_leader, "is_leader", kind::refusal, no_trait, "Automation doesn't release the leader.",
   "Name another member."},
  {errc::below_min_members, "below_min_members", kind::refusal, no_trait,
   "Fewer than `min_members` would remain.", "Add a replacement node first, or use --force."},
  {errc::last_member, "last_member", kind::refusal, no_trait, "The last member can't be removed.",
   "Let another node become a member first."},
  {errc::target_out_of_range, "target_out_of_range", kind::refusal, no_trait,
   "The target must be 1 to 9.", "Choose 1, 3, 5, 7 or 9."},
  {errc::target_even, "target_even", kind::refusal, no_trait,
   "An even target tolerates no more failures than the next lower number.",
   "Choose an odd target, or add --allow-even."},
  {errc::no_successor, "no_successor", kind::refusal, no_trait,
   "No member took over leadership in time.",
   "Let another member catch up, then retry; 'quorate status' shows the members."},
  {errc::parked, "parked", kind::refusal, no_trait,
   "The node is parked: only an operator's `activate` makes it join.",
   "Activate it with 'quorate node activate NODE'."},
  {errc::controller_paused, "controller_paused", kind::refusal, no_trait, "Automation is paused.",
   "Resume it with 'quorate controller resume'."},
  {errc::base_differs, "base_differs", kind::refusal, no_trait,
   "The transition was computed from an outdated config.", wait_and_retry_advice},
  {errc::op_superseded, "op_superseded", kind::refusal, no_trait,
   "This op id has already taken effect, and a later transition has undone it.",
   "Check 'quorate history'. To repeat the change, use a new op id."},
  {errc::not_one_for_one, "not_one_for_one", kind::refusal, no_trait,
   "A replacement must keep the number of members.", "Name one member and one learner."},
  {errc::disk_not_lost, "disk_not_lost", kind::refusal, no_trait, "The member's disk isn't lost.",
   explain_node_advice},
  {errc::policy_out_of_range, "policy_out_of_range", kind::refusal, no_trait,
   "A policy setting is out of range.", "'quorate policy set --help' lists the settings."},
  {errc::lease_fixed, "lease_fixed", kind::refusal, no_trait,
   "The leader lease is fixed at bootstrap, and can't be changed.",
   "Omit lease; only 'quorate bootstrap' and --initial-policy set it."},
  {errc::pause_out_of_range, "pause_out_of_range", kind::refusal, no_trait,
   "A pause must last 1 ms to 24 h.", "Pause for 1ms to 24h."},
  {errc::too_many_nodes, "too_many_nodes", kind::refusal, no_trait,
   "The cluster has reached its limit of nodes.",
   "Remove nodes that are permanently gone; 'quorate node ls --all' lists all nodes."},
  {errc::is_worker, "is_worker", kind::refusal, no_trait,
   "The node has the role worker, so it never becomes a learner or voter.",
   "Start it with --role server and --data-dir if it should vote."},
  {errc::not_durable, "not_durable", kind::refusal, no_trait,
   "Automation doesn't give a durable voter's place to an in-memory node.",
   "Start a node with --data-dir, or name the in-memory node in 'quorate node replace'."},
};

/// Checks that the rows are sorted for binary search, and that no row's columns contradict each
/// other.
constexpr bool is_error_table_valid() {
  const error_properties* before = nullptr;
  for (const auto& row : error_table) {
    if (before != nullptr && before->code >= row.code)
      return false;
    const bool lasts = (row.traits & (same_on_all_nodes | permanent)) != 0;
    const bool may_have_happened = row.kind == kind::undecided || row.kind == kind::unanswered;
    if ((lasts && (row.traits & retryable) != 0)
        || (may_have_happened && (row.traits & never_executed) != 0))
      return false;
    before = &row;
  }
  return true;
}
static_assert(is_error_table_valid());

constexpr error_properties unknown_error_properties{errc::none,
                                                    "unknown",
                                                    kind::refusal,
                                                    no_trait,
                                                    "An error from a newer version of quorate.",
                                                    "Use a command as new as the cluster."};

} // namespace

const error_properties& properties_of(errc code) noexcept {
  const auto* found = std::lower_bound(
    std::begin(error_table), std::end(error_table), code,
    [](const error_properties& each, errc wanted) { return each.code < wanted; });
  return found != std::end(error_table) && found->code == code ? *found : unknown_error_properties;
}

} // namespace quorate::base

namespace quorate {

const std::vector<errc>& all_errcs() {
  static const auto codes = [] {
    std::vector<errc> result;
    for (const auto& each : base::error_table)
      result.push_back(each.code);
    return result;
  }();
  return codes;
}

} // namespace quorate
