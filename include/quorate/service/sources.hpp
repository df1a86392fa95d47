// Where the operating side gets what it shows. It knows no node: whoever starts it says how to ask
// one, so a node of its own process, a node of a local cluster and a fake of a test are the same.
//
// Thread safety: plain values. The functions are called on threads of the service, `status` and
// `nodes` by one thread at a time, the others by several.
#pragma once

#include <quorate/access_control.hpp>
#include <quorate/client.hpp>
#include <quorate/membership_client.hpp>
#include <quorate/node_diagnostics.hpp>
#include <quorate/result.hpp>
#include <quorate/status.hpp>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

namespace quorate::service {

struct service_sources {
  /// What the node says of itself. May block, but not for ever: the service can't stop while it
  /// does.
  std::function<result<node_status>()> status;
  /// The table of nodes, by the leader. May block in the same way. Empty: the service doesn't show
  /// it, nor what follows from it.
  std::function<result<nodes_view>()> nodes;
  /// When the node's certificate expires, in seconds since 1970, UTC; none without TLS. May be
  /// empty. It mustn't block.
  std::function<std::optional<std::int64_t>()> certificate_expires_s;
  /// Why renewed certificates aren't used, if they aren't. May be empty. It mustn't block.
  std::function<error()> certificate_failure;
  /// The node was started as a spare (`node_options::parked`): being parked is what is wanted.
  bool parked = false;
  /// What keeps the node from its work. May block as `status` does, and be empty.
  std::function<result<node_diagnostics>()> troubles;
  /// By which the page at `/` asks the leader, while somebody looks at it. Empty: the page shows
  /// this node alone.
  std::shared_ptr<membership_client> members;
  std::shared_ptr<client> store;
  /// Hears where HTTP is answered, so that other nodes can tell; empty: it isn't any more. May be
  /// empty itself. It mustn't block.
  std::function<void(const std::string& address)> answers_http{};
  /// Where that other node answers HTTP; empty: nowhere. May block as `status` does, and be empty.
  std::function<result<std::string>(const node_record& other)> http_of{};
  /// Says who may see the pages. None: everybody.
  std::optional<access_control> rights{};
  /// The program's version, for the dashboard.
  std::string version{};
  /// Queries another node's status, for its certificates. May block as `status` does. If empty, the
  /// health checks cover only this node's certificates.
  std::function<result<node_status>(const node_record& other)> status_of{};
  /// The node has the role `worker`. Its metrics omit the cluster's health checks, because a
  /// cluster may have thousands of workers.
  bool is_worker = false;
};

} // namespace quorate::service
