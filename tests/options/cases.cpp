#include "tests/options/cases.hpp"

namespace quorate {

namespace {

const std::string longest_name(255, 'n');
const std::string too_long_name(256, 'n');
const std::string longest_path(4096, 'p');
const std::string too_long_path(4097, 'p');

} // namespace

namespace {

std::string numbered_list(int count, const std::string& prefix, const char* suffix = "") {
  std::string out;
  for (int i = 1; i <= count; ++i)
    out += (i == 1 ? "" : ",") + prefix + std::to_string(i) + suffix;
  return out;
}

} // namespace

std::string addresses_of(int count) {
  return numbered_list(count, "n", ":7400");
}

std::string initial_nodes_of(int count) {
  std::string out;
  for (int i = 1; i <= count; ++i)
    out += (i == 1 ? "n" : ",n") + std::to_string(i) + "=n" + std::to_string(i) + ":7400";
  return out;
}

const std::vector<range_case>& node_ranges() {
  static const std::vector<range_case> cases{
    {"name", "n", longest_name, "", too_long_name}, // None at all is told as missing.
    {"cluster-name", "c", longest_name, "", too_long_name},
    {"listen", "127.0.0.1:0", "127.0.0.1:65535", "127.0.0.1", "127.0.0.1:65536"},
    {"advertise", "n1:0", "n1:65535", ":7400", "0.0.0.0:7400"},
    {"seeds", "", addresses_of(64), "n1:0", addresses_of(65)},
    {"data-dir", "", longest_path, "", too_long_path},
    {"in-memory", "false", "true", "0", "1"},
    {"role", "server", "worker", "voter", "Worker"},
    {"parked", "false", "true", "0", "1"},
    {"tls-ca", "", longest_path, "", too_long_path},
    {"tls-cert", "", longest_path, "", too_long_path},
    {"tls-key", "", longest_path, "", too_long_path},
    {"tls-secret", "", longest_path, "", too_long_path},
    {"peer-cert-file", "", longest_path, "", too_long_path},
    {"peer-key-file", "", longest_path, "", too_long_path},
    {"peer-trusted-ca-file", "", longest_path, "", too_long_path},
    {"peer-client-cert-file", "", longest_path, "", too_long_path},
    {"peer-client-key-file", "", longest_path, "", too_long_path},
    {"peer-crl-file", "", longest_path, "", too_long_path},
    {"peer-cert-allowed-cn", "", addresses_of(256), "", addresses_of(257)},
    {"peer-cert-allowed-hostname", "", addresses_of(256), "", addresses_of(257)},
    {"peer-skip-client-san-verification", "false", "true", "", "maybe"},
    {"zone", "", longest_name, "", too_long_name},
    {"insecure", "false", "true", "", "maybe"},
    {"tick", "1ms", "1s", "0ms", "1001ms"},
    {"election-ticks", "3", "1000", "2", "1001"},
    {"heartbeat", "1ms", "1m", "0s", "60001ms"},
    {"snapshot-entries", "1", "18446744073709551615", "0", ""},
    {"snapshot-log-ratio", "0", "1000", "-1", "1001"},
    {"request-timeout", "1ms", "1h", "0s", "3600001ms"},
    {"disk-reserve", "0B", "1TiB", "-1B", "1099511627777B"},
    {"memory-limit", "0B", "1TiB", "-1B", "1099511627777B"},
    {"max-connections", "16", "65536", "15", "65537"},
    {"handshake-timeout", "10ms", "1m", "9ms", "60001ms"},
    {"link-heartbeat", "10ms", "1m", "9ms", "60001ms"},
    {"link-timeout", "21ms", "10m", "20ms", "600001ms"},
    {"worker-threads", "0", "1024", "-1", "1025"},
    {"slow-request", "0s", "1h", "-1ms", "3600001ms"},
    {"process-ttl", "1s", "1h", "999ms", "3600001ms"},
    {"history-on-disk", "0s", "1d", "-1ms", "86400001ms"},
    {"history-age-max", "0s", "365d", "-1ms", "366d"},
    {"handover-timeout", "1s", "1d", "999ms", "25h"},
    {"feature-level", "8", "9", "7", "10"},
    {"initial-nodes", "", initial_nodes_of(9), "n1:7400", initial_nodes_of(10)},
    {"initial-policy", "", "target_members=5,lease=1s", "target_members", "targets=5"},
  };
  return cases;
}

const std::vector<range_case>& process_ranges() {
  static const std::vector<range_case> cases{
    {"http", "off", "127.0.0.1:65535", "of", "127.0.0.1:65536"},
    {"log-format", "text", "json", "JSON", "xml"},
    {"log-level", "info", "error", "debug", "fatal"},
    {"metrics-without-auth", "false", "true", "0", "1"},
    {"dashboard-data", "false", "true", "0", "1"},
    {"console", "off", "127.0.0.1:65535", "of", "127.0.0.1:65536"},
    {"exit-on-halt", "false", "true", "0", "1"},
    {"etcd", "off", "127.0.0.1:65535", "of", "127.0.0.1:65536"},
    {"queue-http", "off", "127.0.0.1:65535", "of", "127.0.0.1:65536"},
    {"queue-http-cert", "", longest_path, "", too_long_path},
    {"queue-http-key", "", longest_path, "", too_long_path},
    {"queue-http-ca", "", longest_path, "", too_long_path},
    {"shutdown-delay", "0s", "10m", "-1ms", "600001ms"},
    {"allowed-origins", "", numbered_list(64, "https://n"), "", numbered_list(65, "https://n")},
    {"allowed-hosts", "", numbered_list(64, "n"), "", numbered_list(65, "n")},
    {"access-log", "false", "true", "0", "1"},
    {"call-history", "0B", "1GiB", "-1", "1025MiB"},
    {"call-payloads", "false", "true", "0", "1"},
    {"call-log", "false", "true", "0", "1"},
    {"etcd-advertise", "", "n1:65535", "n1", ":2379"},
    {"etcd-tls", "mutual", "off", "Mutual", "on"},
    {"etcd-cert", "", longest_path, "", too_long_path},
    {"etcd-key", "", longest_path, "", too_long_path},
    {"etcd-ca", "", longest_path, "", too_long_path},
    {"etcd-cipher-suites", "", addresses_of(64), "", addresses_of(65)},
    {"etcd-common-name-auth", "false", "true", "0", "1"},
    {"etcd-token-ttl", "1s", "7d", "999ms", "604800001ms"},
    {"etcd-jwt-key", "", longest_path, "", too_long_path},
    {"etcd-jwt-public-key", "", longest_path, "", too_long_path},
    {"etcd-jwt-method", "RS256", "HS512", "none", "PS256"},
    {"etcd-progress-interval", "100ms", "1d", "99ms", "25h"},
    {"etcd-request-max", "1B", "15MiB", "0B", "16MiB"},
  };
  return cases;
}

const std::vector<range_case>& remote_ranges() {
  static const std::vector<range_case> cases{
    {"addresses", "n1:7400", addresses_of(64), "", addresses_of(65)},
    {"cluster-name", "", longest_name, "", too_long_name},
    {"name", "", longest_name, "", too_long_name},
    {"tls-ca", "", longest_path, "", too_long_path},
    {"tls-cert", "", longest_path, "", too_long_path},
    {"tls-key", "", longest_path, "", too_long_path},
    {"request-timeout", "1ms", "1h", "0s", "3600001ms"},
    {"handshake-timeout", "10ms", "1m", "9ms", "60001ms"},
    {"link-heartbeat", "10ms", "1m", "9ms", "60001ms"},
    {"link-timeout", "21ms", "10m", "20ms", "600001ms"},
    {"worker-threads", "1", "1024", "0", "1025"},
    {"process-ttl", "1s", "1h", "999ms", "3600001ms"},
    {"tls-secret", "", longest_path, "", too_long_path},
    {"process-name", "", longest_name, "", too_long_name},
  };
  return cases;
}

const std::vector<range_case>& policy_ranges() {
  static const std::vector<range_case> cases{
    {"target", "1", "9", "0", "10"},
    {"allow-even", "false", "true", "", "maybe"},
    {"min-members", "0", "9", "-1", "10"},
    {"warm-spares", "0", "9", "-1", "10"},
    {"stabilization", "0s", "30d", "-1ms", "2592000001ms"},
    {"pairing-wait", "0s", "30d", "-1ms", "2592000001ms"},
    {"replace-after", "0s", "30d", "-1ms", "2592000001ms"},
    {"leader-settle", "0s", "30d", "-1ms", "2592000001ms"},
    {"eviction-budget", "0", "1000", "-1", "1001"},
    {"eviction-window", "0s", "30d", "-1ms", "2592000001ms"},
    {"transition-timeout", "1ms", "30d", "0s", "2592000001ms"},
    {"lease", "0s", "1m", "-1ms", "60001ms"},
  };
  return cases;
}

} // namespace quorate
