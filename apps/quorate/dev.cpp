#include "apps/quorate/dev.hpp"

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

node_options node_presets() {
  node_options out;
  out.name = "dev";
  return out;
}

process_options process_presets(const node_options& node) {
  auto out = presets_beside(node);
  out.etcd = "127.0.0.1:2379";
  return out;
}

result<void> begin(node& alone, const node_options& options, std::ostream& out) {
  constexpr std::chrono::seconds patience{60}; // A large store has to be read.
  if (const auto own = alone.status(); own && !own->cluster) {
    membership_policy one;
    one.target_members = 1;
    one.warm_spares = 0;
    if (auto founded = alone.provision(one); !founded)
      return founded.error();
  }
  auto joined = alone.wait_until_joined(patience);
  const auto own = joined ? alone.status() : joined.error();
  if (!own)
    return own.error();
  if (const auto read = alone.client().get("health"); !read) // Its election may be a tick away.
    return read.error();
  out << "quorate  " << own->address << '\n';
  if (const auto url = served_at(*own, "etcd"); !url.empty())
    out << "etcd     " << url << '\n';
  if (const auto at = served_at(*own, "http"); !at.empty())
    out << "page     http://" << at << "/\n";
  out << "data     " << (options.data_dir.empty() ? "in memory" : options.data_dir) << std::endl;
  return {};
}

} // namespace quorate::app::dev
