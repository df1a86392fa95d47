#include "apps/quorate/verbs/verbs.hpp"

namespace quorate::app {

namespace {

/// Adds a subcommand that has its own main function and its own help text.
void add_local_subcommand(verb_table& table, std::string path, own_main entry_point,
                          std::string summary, std::string text, std::vector<example> examples) {
  verb subcommand;
  subcommand.path = std::move(path);
  subcommand.reads_itself = entry_point;
  subcommand.summary = std::move(summary);
  subcommand.text = std::move(text);
  subcommand.examples = std::move(examples);
  table.push_back(std::move(subcommand));
}

void add_demo_subcommand(verb_table& to, own_main entry_point) {
  add_local_subcommand(to, "demo", entry_point, "run a failover demo in this process",
                       "'quorate demo --help' lists its options.",
                       {{"demo", "five nodes in memory"},
                        {"demo --data-dir data --json", "on disk, one JSON object per line"}});
}

void add_cert_subcommand(verb_table& to, own_main entry_point) {
  add_local_subcommand(
    to, "cert", entry_point, "create and inspect TLS certificates",
    "'quorate cert --help' describes its subcommands: ca, node, client, operator and show.",
    {{"cert ca --cluster queue", "create the cluster's CA: ca.pem and ca.key"},
     {"cert node n1", "n1.pem and n1.key"},
     {"cert show n1.pem", "show its owner and expiry"}});
}

void add_recover_subcommand(verb_table& to, own_main entry_point) {
  add_local_subcommand(
    to, "recover", entry_point, "recover from a lost quorum, or from an entry that fails on replay",
    "'quorate recover --help' describes its subcommands: inspect, plan, apply and export. "
    "docs/backup.md has the procedure.",
    {{"recover inspect /var/lib/n1 /var/lib/n2", "find the newest surviving directory"},
     {"recover export /var/lib/n1 n1.backup --to-index 850",
      "save the data up to that log entry"}});
}

void add_dev_subcommand(verb_table& to, own_main entry_point) {
  add_local_subcommand(
    to, "dev", entry_point, "run a single-node cluster for development",
    "Serves etcd clients at 127.0.0.1:2379, and prints the dashboard's address. The data is in "
    "memory unless --data-dir is given. Accepts the options of 'quorate serve'.",
    {{"dev", "until Ctrl-C"},
     {"dev --listen 127.0.0.1:0 --http off --etcd 127.0.0.1:0", "on free ports, which it prints"}});
}

void add_serve_subcommand(verb_table& to, own_main entry_point) {
  add_local_subcommand(
    to, "serve", entry_point, "run a node",
    "'quorate serve --help' and docs/options.md list its options. docs/monitoring.md covers "
    "health checks, metrics and the log.",
    {{"serve --name n1 --data-dir /var/lib/n1", "a node that waits for 'quorate bootstrap'"},
     {"serve --config /etc/quorate/node.conf --name n1", "with options from a file"},
     {"serve --config /etc/quorate/node.conf --name n1 --check-config",
      "validate, and start nothing"},
     {"serve --name n1 --data-dir data --etcd 127.0.0.1:2379", "also serve etcd clients"}});
}

void add_etcd_subcommand(verb_table& to, own_main entry_point) {
  add_local_subcommand(
    to, "etcd", entry_point, "run a node with etcd's flags, variables or YAML file",
    "A link named etcd does the same. docs/etcd.md lists the settings that are "
    "mapped, ignored and refused.",
    {{"etcd --data-dir /var/lib/quorate", "a single member at localhost:2379"},
     {"etcd --config-file etcd.yml --check-config", "show the resulting options"}});
}

} // namespace

verb_table all_verbs(const own_verbs& entry_points) {
  verb_table table;
  const auto end_section = [&table](const char* title) {
    for (auto& each : table)
      if (each.section.empty())
        each.section = title;
  };
  add_kv_subcommands(table);
  add_txn_subcommand(table);
  add_call_subcommand(table);
  add_watch_subcommand(table);
  add_lease_subcommands(table);
  add_lock_subcommands(table);
  add_history_subcommands(table);
  end_section("Keys, leases and locks");
  add_queue_subcommands(table);
  add_shard_subcommands(table);
  add_entity_verbs(table);
  end_section("Job queues and sharding");
  add_dev_subcommand(table, entry_points.serve);
  add_serve_subcommand(table, entry_points.serve);
  add_etcd_subcommand(table, entry_points.serve);
  add_provision(table);
  add_demo_subcommand(table, entry_points.demo);
  end_section("Running nodes");
  add_status_subcommand(table);
  add_node_verbs(table);
  add_policy_verbs(table);
  add_op_verbs(table);
  add_controller_verbs(table);
  add_leader_verbs(table);
  end_section("Cluster status and membership");
  add_access_control_subcommands(table);
  add_cert_subcommand(table, entry_points.cert);
  end_section("Authentication, RBAC and TLS");
  add_backup_subcommands(table);
  add_recover_subcommand(table, entry_points.recover);
  end_section("Backup and disaster recovery");
  add_manual_verbs(table);
  end_section("Documentation");
  return table;
}

} // namespace quorate::app
