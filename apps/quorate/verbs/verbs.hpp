// The table of all verbs, and its parts.
#pragma once

#include "apps/quorate/command/verb.hpp"

namespace quorate::app {

/// The verbs that read their words themselves; they run something in this process, so whoever links
/// the table says where they are. One that is null is refused when it is to run.
struct own_verbs {
  own_main cert = nullptr;
  own_main demo = nullptr;
  own_main recover = nullptr;
  own_main serve = nullptr;
};

/// Whoever adds a verb adds a line there, and regenerates docs/command.md.
verb_table all_verbs(const own_verbs& entry_points);

void add_status_subcommand(verb_table& to);
void add_node_verbs(verb_table& table);
void add_node_status_subcommands(verb_table& table);
void add_policy_verbs(verb_table& table);
void add_provision(verb_table& table);
void add_leader_verbs(verb_table& to);
void add_op_verbs(verb_table& table);
void add_controller_verbs(verb_table& table);
void add_kv_subcommands(verb_table& table);
void add_txn_subcommand(verb_table& table);
void add_call_subcommand(verb_table& table);
void add_watch_subcommand(verb_table& table);
void add_lease_subcommands(verb_table& table);
void add_lock_subcommands(verb_table& table);
void add_history_subcommands(verb_table& table);
void add_shard_subcommands(verb_table& table);
void add_entity_verbs(verb_table& table);
void add_queue_subcommands(verb_table& to);
void add_queue_work_subcommand(verb_table& to);
void add_schedule_subcommands(verb_table& table);
void add_access_control_subcommands(verb_table& to);
void add_backup_subcommands(verb_table& table);
void add_manual_verbs(verb_table& table);

} // namespace quorate::app
