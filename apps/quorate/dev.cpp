#include "apps/quorate/dev.hpp"

#include "quorate/internal/options.hpp"

#include <chrono>
#include <ostream>
#include <string>

namespace quorate::app::dev {

const char* const usage =
  "usage: quorate dev [OPTIONS]\n\n"
  "Runs a single-node cluster for development and tests. The data is in memory unless --data-dir "
  "is\n"
  "given. The node prints its addresses on standard output as soon as it accepts writes.\n"
  "The options are those of 'quorate serve'; --name defaults to dev, and --etcd to "
  "127.0.0.1:2379.\n\n";

node_options default_node_options() {
  node_options out;
  out.name = "dev";
  out.in_memory = true;
  return out;
}

process_options default_process_options(const node_options& node) {
  auto out = presets_beside(node);
  out.etcd = "127.0.0.1:2379";
  return out;
}

result<void> start_cluster(node& self, const node_options& options, std::ostream& out) {
  constexpr std::chrono::seconds join_timeout{60}; // Loading a large store is slow.
  if (const auto status = self.status(); status && !status->cluster) {
    membership_policy policy;
    policy.target_members = 1;
    policy.warm_spares = 0;
    if (auto provisioned = self.provision(policy); !provisioned)
      return provisioned.error();
  }
  auto joined = self.wait_until_joined(join_timeout);
  const auto status = joined ? self.status() : joined.error();
  if (!status)
    return status.error();
  if (const auto read = self.client().get("health"); !read) // Waits for the leader election.
    return read.error();
  out << "quorate  " << status->address << '\n';
  if (const auto url = served_at(*status, "etcd"); !url.empty())
    out << "etcd     " << url << '\n';
  if (const auto address = served_at(*status, "http"); !address.empty())
    out << "page     http://" << address << "/\n";
  out << "data     " << (options.data_dir.empty() ? "in memory" : options.data_dir) << std::endl;
  return {};
}

} // namespace quorate::app::dev
