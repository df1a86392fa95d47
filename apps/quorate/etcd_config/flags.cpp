#include "apps/quorate/etcd_config/flags.hpp"

#include <algorithm>

namespace quorate::app::etcd_config {

namespace {

struct flag_group {
  flag_handling handling;
  /// Space-separated flag names. `name?` marks a boolean flag. `name=value` gives the one value
  /// that is tolerated for an otherwise unsupported flag.
  std::string_view names;
  std::string_view explanation;
};

constexpr flag_group flag_groups[] = {
  {flag_handling::mapped_to_option,
   "name data-dir config-file listen-peer-urls listen-client-urls listen-client-http-urls "
   "listen-metrics-urls initial-advertise-peer-urls advertise-client-urls initial-cluster "
   "initial-cluster-state heartbeat-interval election-timeout snapshot-count cert-file "
   "key-file trusted-ca-file client-cert-auth? auth-token auth-token-ttl log-level log-format "
   "watch-progress-notify-interval warning-unary-request-duration max-request-bytes cipher-suites",
   ""},
  {flag_handling::ignored,
   "initial-election-tick-advance? pre-vote? max-snapshots max-wals memory-mlock? "
   "backend-bbolt-freelist-type backend-batch-interval backend-batch-limit "
   "grpc-keepalive-min-time grpc-keepalive-interval grpc-keepalive-timeout socket-reuse-port? "
   "socket-reuse-address? raft-read-timeout raft-write-timeout feature-gates enable-pprof? "
   "metrics enable-distributed-tracing? distributed-tracing-address "
   "distributed-tracing-service-name distributed-tracing-instance-id "
   "distributed-tracing-sampling-rate compaction-batch-limit "
   "compaction-sleep-interval warning-apply-duration bootstrap-defrag-threshold-megabytes "
   "max-learners downgrade-check-time snapshot-catchup-entries unsafe-no-fsync? "
   "enable-lease-checkpoint? enable-lease-checkpoint-persist? "
   "txn-mode-write-with-shared-buffer? stop-grpc-service-on-defrag? self-signed-cert-validity "
   "client-cert-file client-key-file unsupported-arch "
   "discovery-fallback discovery-proxy discovery-srv-name proxy-failure-wait "
   "proxy-refresh-interval proxy-dial-timeout proxy-write-timeout proxy-read-timeout",
   "quorate has no such setting"},
  {flag_handling::ignored, "max-txn-ops max-concurrent-streams", "quorate's own limits apply"},
  {flag_handling::ignored,
   "initial-corrupt-check? corrupt-check-time compact-hash-check-enabled? compact-hash-check-time",
   "quorate always compares the members' state hashes"},
  {flag_handling::ignored, "quota-backend-bytes",
   "the data is limited by memory; see QUORATE_MEMORY_LIMIT"},
  {flag_handling::ignored, "auto-compaction-mode auto-compaction-retention",
   "history is compacted automatically; QUORATE_HISTORY_ON_DISK sets the retention, by default"
   " 15m"},
  {flag_handling::ignored, "wal-dir", "the log is stored in the data directory"},
  {flag_handling::ignored, "initial-cluster-token", "every cluster gets a random id"},
  {flag_handling::ignored, "strict-reconfig-check?", "membership changes are always checked"},
  {flag_handling::ignored, "enable-v2? enable-v2v3 v2-deprecation", "only the v3 API is served"},
  {flag_handling::ignored, "enable-grpc-gateway?",
   "the JSON gateway is always served, with the same TLS and auth as gRPC"},
  {flag_handling::ignored, "cors", "no CORS headers are sent"},
  {flag_handling::ignored,
   "logger log-outputs log-output log-package-levels debug? enable-log-rotation? "
   "log-rotation-config-json",
   "the log goes to standard error, in quorate's format"},
  {flag_handling::refused, "root-password root-password-file",
   "auth would stay disabled. Remove the setting, then run 'etcdctl user add root' and "
   "'etcdctl auth enable'. Unless the members listen on loopback only, that needs TLS between them: https peer URLs, or QUORATE_TLS_SECRET"},
  {flag_handling::refused, "host-whitelist=*",
   "the Host header isn't checked; use TLS to protect the port"},
  {flag_handling::refused, "bcrypt-cost=10", "passwords are always hashed with cost 10"},
  {flag_handling::refused, "force-new-cluster?",
   "use 'quorate recover' after a permanent loss of quorum"},
  {flag_handling::refused, "discovery discovery-srv discovery-token discovery-endpoints",
   "list the members in --initial-cluster instead"},
  {flag_handling::refused, "proxy=off", "quorate has no proxy mode"},
  {flag_handling::refused_with_https, "auto-tls?", "give --cert-file and --key-file instead"},
  {flag_handling::refused_with_https,
   "client-crl-file client-cert-allowed-hostname client-cert-allowed-cn",
   "every valid certificate of the trusted CAs is accepted"},
  {flag_handling::refused_with_https, "tls-min-version=TLS1.2 tls-max-version=TLS1.3",
   "an https port always offers TLS 1.3, and TLS 1.2 unless --cipher-suites lists only suites of TLS 1.3"},
  {flag_handling::peer_tls,
   "peer-cert-file peer-key-file peer-client-cert-file peer-client-key-file "
   "peer-trusted-ca-file peer-client-cert-auth? peer-auto-tls? peer-crl-file "
   "peer-cert-allowed-cn peer-cert-allowed-hostname peer-skip-client-san-verification?",
   "quorate's own TLS secures the peer port"},
};

} // namespace

const std::map<std::string, flag, std::less<>>& all_flags() {
  static const auto table = [] {
    std::map<std::string, flag, std::less<>> flags;
    for (const auto& group : flag_groups) {
      for (auto rest = group.names; !rest.empty();) {
        const auto entry = rest.substr(0, rest.find(' '));
        rest.remove_prefix(std::min(entry.size() + 1, rest.size()));
        const auto name = entry.substr(0, entry.find_first_of("?="));
        const bool is_boolean = entry.back() == '?';
        const auto harmless = is_boolean ? "false"
                                         : entry.substr(std::min(name.size() + 1, entry.size()));
        flags.emplace(name, flag{group.handling, is_boolean, harmless, group.explanation});
      }
    }
    return flags;
  }();
  return table;
}

} // namespace quorate::app::etcd_config
