// Serves read-only requests: keys, ranges, transactions, status queries and snapshot downloads.
//
// A local read uses the applied state. A linearizable read is served immediately under the leader's
// read lease, and otherwise after a read-index round.
//
// Thread safety: none; owned by the driver. All functions require a log.
#pragma once

#include "runtime/driver/store/archive_service.hpp"
#include "runtime/driver/store/auth_service.hpp"
#include "runtime/driver/store/housekeeper.hpp"
#include "runtime/driver/store/lease_service.hpp"
#include "runtime/driver/store/scan_service.hpp"
#include "runtime/driver/store/store_context.hpp"
#include "runtime/driver/store/watch_service.hpp"

#include <optional>
#include <string>

namespace quorate::driver {

class read_service {
public:
  // NOLINTNEXTLINE(readability-function-size): one parameter for each service that it uses.
  read_service(store_context node, const auth_service& auth, const lease_service& leases,
               watch_service& watches, scan_service& scans, archive_service& archive,
               const housekeeper& housekeeping)
    : node_(node),
      auth_(auth),
      leases_(leases),
      watches_(watches),
      scans_(scans),
      archive_(archive),
      housekeeper_(housekeeping) {}

  /// Starts a validated read.
  void submit(request_token token, kv::read_request&& request, const principal& caller);
  void submit(request_token token, kv::store_request&& request, const principal& caller);

  /// Serves a read for which the replica has applied enough of the log.
  void serve(const single_key_read& read);
  void serve(const store_read& read);

  /// Replies with the parts of a snapshot download that the disk has read.
  void send_download_parts();

private:
  kv::reply get(const std::string& key, const principal& caller) const;
  result<void> authorize(const kv::store_request& request, const principal& caller) const;
  std::optional<kv::store_reply> try_evaluate(const kv::store_request& request,
                                              const principal& caller);
  kv::store_reply evaluate_query(const kv::store_request& request);
  kv::store_state store_status() const;
  void download_snapshot(request_token token, const kv::image_request& request);
  void read_snapshot_part(request_token token, const kv::image_request& request);
  void send_snapshot_part(request_token token, result<kv::image_part> part);

  store_context node_;
  const auth_service& auth_;
  const lease_service& leases_;
  watch_service& watches_;
  scan_service& scans_;
  archive_service& archive_;
  const housekeeper& housekeeper_;
};

} // namespace quorate::driver
