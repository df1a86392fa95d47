// A service that has outgrown one cluster, and spreads its tenants over several.
#include <quorate/quorate.hpp>

#include <algorithm>
#include <cstdint>
#include <iostream>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace {

/// FNV-1a with a finalizer. Unlike `std::hash`, the result is the same in every build.
std::uint64_t hash_of(std::string_view a, std::string_view b) {
  std::uint64_t sum = 0xcbf29ce484222325;
  for (const auto text : {a, std::string_view{"/"}, b})
    for (const char c : text)
      sum = (sum ^ static_cast<unsigned char>(c)) * 0x100000001b3;
  sum = (sum ^ (sum >> 33)) * 0xff51afd7ed558ccd;
  return sum ^ (sum >> 33);
}

struct home {
  std::string name;
  quorate::client client;
};

/// Returns the tenant's cluster, by rendezvous hashing: adding a cluster moves tenants only to the
/// new cluster.
home& home_of(std::vector<home>& all, std::string_view tenant) {
  return *std::max_element(all.begin(), all.end(), [&](const home& a, const home& b) {
    return hash_of(tenant, a.name) < hash_of(tenant, b.name);
  });
}

} // namespace

int main() {
  // Three clusters in this process; a service has a `remote_cluster` for each.
  std::vector<quorate::local_cluster> clusters;
  std::vector<home> homes;
  for (const auto* name : {"east", "north", "west"}) {
    quorate::local_cluster_options options;
    options.cluster_name = name;
    auto cluster = quorate::local_cluster::start(options);
    if (!cluster)
      return std::cerr << to_string(cluster.error()) << '\n', 1;
    homes.push_back({name, cluster->client()});
    clusters.push_back(std::move(*cluster));
  }
  for (const std::string tenant : {"acme", "globex", "initech", "umbrella"}) {
    auto& home = home_of(homes, tenant);
    // All keys of a tenant are in one cluster, so a transaction can span them.
    if (auto put = home.client.put(tenant + "/plan", "large"); !put)
      return std::cerr << to_string(put.error()) << '\n', 1;
    const auto plan = home.client.get(tenant + "/plan");
    if (!plan || !*plan)
      return std::cerr << tenant << " has no plan\n", 1;
    std::cout << tenant << " lives in " << home.name << ", with plan " << (*plan)->value << '\n';
  }
}
