// Implements etcd's v3 RPCs on a quorate cluster, independently of the transport (gRPC or the JSON
// gateway).
#pragma once

#include "etcd/proto/election.pb.h"
#include "etcd/proto/health.pb.h"
#include "etcd/proto/lock.pb.h"
#include "etcd/proto/rpc.pb.h"
#include "service/etcd/rpc/cluster.hpp"
#include "service/etcd/rpc/outcome.hpp"
#include "service/etcd/rpc/stream.hpp"
#include "service/http/identity.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::etcd {

namespace pb = ::etcdserverpb;
namespace locks = ::v3lockpb;
namespace elections = ::v3electionpb;
namespace health = ::quorate_health;

/// The etcd version reported to clients, which use it for feature detection. kubeadm rejects lower
/// versions (docs/etcd.md).
inline constexpr std::string_view reported_etcd_version = "3.5.24";
/// The reported etcd version without its patch number.
inline constexpr std::string_view reported_minor_version = reported_etcd_version.substr(
  0, reported_etcd_version.rfind('.'));

using watch_stream = stream<pb::WatchRequest, pb::WatchResponse>;
using keep_alive_stream = stream<pb::LeaseKeepAliveRequest, pb::LeaseKeepAliveResponse>;
using lock_stream = stream<locks::LockRequest, locks::LockResponse>;
using campaign_stream = stream<elections::CampaignRequest, elections::CampaignResponse>;
using observe_stream = stream<elections::LeaderRequest, elections::LeaderResponse>;
using snapshot_stream = stream<pb::SnapshotRequest, pb::SnapshotResponse>;
using health_stream = stream<health::HealthCheckRequest, health::HealthCheckResponse>;

/// The client identity and metadata that accompany a request.
struct credentials {
  web::peer sender;
  std::string token;         ///< Optional; takes precedence over the certificate.
  bool needs_leader = false; ///< Wait for an election, but fail if it yields no leader.
};

/// The endpoint's cached view of the cluster, at most 100 ms old.
struct cluster_state {
  bool has_leader = false;
  /// True if writes are refused because disk or memory is full, or an alarm is raised.
  bool is_out_of_space = false;
  std::uint64_t leader_changes = 0;
};

/// The access check that a client must pass before its request is handled.
enum class access_check {
  checked_by_store, ///< No check here: the store authorizes each operation.
  any_user,         ///< Any authenticated user. Enforced only while auth is enabled, as is `root`.
  root,
  /// Needs the root role while auth is enabled, and operator access while auth is disabled.
  root_or_operator,
  login,       ///< Needs no credentials, not even a certificate.
  member_list, ///< Needs no user, because `etcdctl --cluster` lists the members before it logs in.
  /// The remaining levels are for streams: the store authorizes each operation, and the stream
  /// stays open after its token expires.
  token_checked_per_watch, ///< The token is checked for each new watch.
  token_checked_once,      ///< The token is checked only when the stream opens.
  /// Also accepts some expired or revoked tokens; see `tokens::authenticate_keep_alive`.
  keep_alive,
};

/// Thread safety: all methods are thread-safe and non-blocking. The request and response must live
/// until `on_done` is called.
class rpc_service {
public:
  explicit rpc_service(cluster source);
  rpc_service(const rpc_service&) = delete;
  rpc_service& operator=(const rpc_service&) = delete;
  /// Waits for all RPCs to complete. Must not be called from an `on_done`.
  ~rpc_service();

  /// `admit` authorizes a client and calls `on_admitted` once, possibly before returning. The
  /// callback receives a service that acts with the client's permissions and is valid only during
  /// the callback; on success, pass the client's requests to that service. The original service
  /// acts with the node's privileges.
  using admitted_callback = std::function<void(const outcome&, rpc_service& as)>;
  void admit(const credentials& presented, access_check needed, admitted_callback on_admitted);

  /// Sets the deadline and cancellation flag for unary RPCs on a service created by `admit`.
  void set_call_limits(call_limits to) {
    call_limits_ = std::move(to);
  }

  cluster_state cached_cluster_state() const;
  /// Returns the maximum size of a request that writes.
  std::size_t request_bytes_max() const noexcept;

  // -- KV -------------------------------------------------------------------------------------------
  void handle(const pb::RangeRequest& request, pb::RangeResponse& response, done_callback on_done);
  void handle(const pb::PutRequest& request, pb::PutResponse& response, done_callback on_done);
  void handle(const pb::DeleteRangeRequest& request, pb::DeleteRangeResponse& response,
              done_callback on_done);
  void handle(const pb::TxnRequest& request, pb::TxnResponse& response, done_callback on_done);
  void handle(const pb::CompactionRequest& request, pb::CompactionResponse& response,
              done_callback on_done);

  // Watch and Lease. `needs_leader` reflects the `hasleader` metadata: such a stream is closed
  // after a few seconds without a leader, while other streams wait. The destructor closes all
  // streams, but the stream objects may outlive it.
  std::shared_ptr<watch_stream> watch(ready_callback on_ready, bool needs_leader = false);
  std::shared_ptr<keep_alive_stream> keep_alive(ready_callback on_ready, bool needs_leader = false);
  void handle(const pb::LeaseGrantRequest& request, pb::LeaseGrantResponse& response,
              done_callback on_done);
  void handle(const pb::LeaseRevokeRequest& request, pb::LeaseRevokeResponse& response,
              done_callback on_done);
  void handle(const pb::LeaseTimeToLiveRequest& request, pb::LeaseTimeToLiveResponse& response,
              done_callback on_done);
  void handle(const pb::LeaseLeasesRequest& request, pb::LeaseLeasesResponse& response,
              done_callback on_done);

  // -- Lock and Election ------------------------------------------------------------------------------
  /// Acquires a lock, which may take long. If the client disconnects first, its key is removed from
  /// the lock's queue.
  std::shared_ptr<lock_stream> lock(ready_callback on_ready, bool needs_leader = false);
  std::shared_ptr<campaign_stream> campaign(ready_callback on_ready, bool needs_leader = false);
  std::shared_ptr<observe_stream> observe(ready_callback on_ready, bool needs_leader = false);
  void handle(const locks::UnlockRequest& request, locks::UnlockResponse& response,
              done_callback on_done);
  void handle(const elections::ProclaimRequest& request, elections::ProclaimResponse& response,
              done_callback on_done);
  void handle(const elections::LeaderRequest& request, elections::LeaderResponse& response,
              done_callback on_done);
  void handle(const elections::ResignRequest& request, elections::ResignResponse& response,
              done_callback on_done);

  // -- Cluster and Maintenance ----------------------------------------------------------------------
  void handle(const pb::MemberListRequest& request, pb::MemberListResponse& response,
              done_callback on_done);
  void handle(const pb::MemberAddRequest& request, pb::MemberAddResponse& response,
              done_callback on_done);
  void handle(const pb::MemberRemoveRequest& request, pb::MemberRemoveResponse& response,
              done_callback on_done);
  void handle(const pb::MemberUpdateRequest& request, pb::MemberUpdateResponse& response,
              done_callback on_done);
  void handle(const pb::MemberPromoteRequest& request, pb::MemberPromoteResponse& response,
              done_callback on_done);
  void handle(const pb::StatusRequest& request, pb::StatusResponse& response,
              done_callback on_done);
  void handle(const pb::AlarmRequest& request, pb::AlarmResponse& response, done_callback on_done);
  void handle(const pb::DefragmentRequest& request, pb::DefragmentResponse& response,
              const done_callback& on_done);
  void handle(const pb::HashRequest& request, pb::HashResponse& response, done_callback on_done);
  void handle(const pb::HashKVRequest& request, pb::HashKVResponse& response,
              done_callback on_done);
  void handle(const pb::MoveLeaderRequest& request, pb::MoveLeaderResponse& response,
              done_callback on_done);
  /// Streams a snapshot. Concurrent requests are served one at a time.
  std::shared_ptr<snapshot_stream> snapshot(ready_callback on_ready, bool needs_leader = false);

  // -- gRPC health checking -----------------------------------------------------------------------
  /// Reports whether this process is serving, regardless of the cluster's health, as etcd does.
  static void handle(const health::HealthCheckRequest& request,
                     health::HealthCheckResponse& response, const done_callback& on_done);
  std::shared_ptr<health_stream> watch_health(ready_callback on_ready, bool needs_leader = false);

  // -- Auth ---------------------------------------------------------------------------------------
  void handle(const pb::AuthStatusRequest& request, pb::AuthStatusResponse& response,
              done_callback on_done);
  void handle(const pb::AuthEnableRequest& request, pb::AuthEnableResponse& response,
              done_callback on_done);
  void handle(const pb::AuthDisableRequest& request, pb::AuthDisableResponse& response,
              done_callback on_done);
  void handle(const pb::AuthenticateRequest& request, pb::AuthenticateResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserAddRequest& request, pb::AuthUserAddResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserGetRequest& request, pb::AuthUserGetResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserListRequest& request, pb::AuthUserListResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserDeleteRequest& request, pb::AuthUserDeleteResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserChangePasswordRequest& request,
              pb::AuthUserChangePasswordResponse& response, done_callback on_done);
  void handle(const pb::AuthUserGrantRoleRequest& request, pb::AuthUserGrantRoleResponse& response,
              done_callback on_done);
  void handle(const pb::AuthUserRevokeRoleRequest& request,
              pb::AuthUserRevokeRoleResponse& response, done_callback on_done);
  void handle(const pb::AuthRoleAddRequest& request, pb::AuthRoleAddResponse& response,
              done_callback on_done);
  void handle(const pb::AuthRoleGetRequest& request, pb::AuthRoleGetResponse& response,
              done_callback on_done);
  void handle(const pb::AuthRoleListRequest& request, pb::AuthRoleListResponse& response,
              done_callback on_done);
  void handle(const pb::AuthRoleDeleteRequest& request, pb::AuthRoleDeleteResponse& response,
              done_callback on_done);
  void handle(const pb::AuthRoleGrantPermissionRequest& request,
              pb::AuthRoleGrantPermissionResponse& response, done_callback on_done);
  void handle(const pb::AuthRoleRevokePermissionRequest& request,
              pb::AuthRoleRevokePermissionResponse& response, done_callback on_done);

private:
  class state;
  rpc_service(std::shared_ptr<state> source, principal requester);

  /// Returns a store client that acts on behalf of the requesting user.
  client requester_client() const;
  client requester_client(const client& base) const;
  /// Called for writes that add data. Returns true if the request was deferred to check for a
  /// NOSPACE alarm; it is then resumed or refused.
  template <class Request, class Response>
  bool defer_for_alarm_check(const Request& request, Response& response, done_callback& on_done);
  void list_alarms(pb::AlarmResponse& response, done_callback on_done);
  template <class Fill>
  void handle_with_node_status(done_callback on_done, Fill fill);
  template <class Response>
  void handle_hash(revision at, Response& response, done_callback on_done);
  template <class Response, class Ask>
  void handle_auth_rpc(Response& response, done_callback on_done, Ask action);
  void authenticate(const credentials& presented, access_check needed,
                    admitted_callback on_admitted);
  void authorize(principal requester, access_check needed, bool is_operator,
                 admitted_callback on_admitted);
  void admit_stream(principal requester, access_check needed, admitted_callback on_admitted);
  void admit_keep_alive(const credentials& presented, admitted_callback on_admitted);
  void admit_member_list_rpc(const principal& requester, admitted_callback on_admitted);

  std::shared_ptr<state> state_;
  const principal requester_;
  std::string keep_alive_token_; ///< The auth token of a keep-alive stream.
  std::optional<call_limits> call_limits_;
  bool alarms_checked_ = false;    ///< True if this request has passed the NOSPACE alarm check.
  const bool owns_context_ = true; ///< False for the per-client services that `admit` creates.
};

} // namespace quorate::etcd
