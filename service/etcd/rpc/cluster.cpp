#include "service/etcd/rpc/cluster.hpp"

#include <quorate/node.hpp>

#include <cstddef>
#include <utility>

namespace quorate::etcd {

namespace {

/// Number of store clients over which RPCs are spread. Each client batches up to 128 writes per
/// message. More clients would send more messages; fewer would put too few writes into each disk
/// sync.
constexpr std::size_t clients_per_node = 8;

constexpr std::chrono::milliseconds status_timeout{1'000};

} // namespace

cluster make_node_backend(node& from, std::string url) {
  cluster out;
  for (std::size_t i = 0; i < clients_per_node; ++i)
    out.clients.push_back(from.client());
  out.membership = from.membership();
  out.status = [&from] { return from.status(); };
  out.current_term = from.term_source();
  out.url = std::move(url);
  out.query_client_url = [&from](const node_record& other) -> result<std::string> {
    const auto found = from.status_of(other.address, status_timeout);
    if (!found)
      return found.error();
    return served_at(*found, "etcd");
  };
  out.peers_use_tls = from.certificate_expires_s().has_value();
  from.serves("etcd", out.url);
  return out;
}

} // namespace quorate::etcd
