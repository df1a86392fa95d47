#include "service/etcd/metrics.hpp"

#include "service/etcd/rpc/member_status.hpp"
#include "service/etcd/rpc/rpc_service.hpp"

#include <sys/resource.h>
#include <unistd.h>

#include <ctime>
#include <filesystem>
#include <fstream>
#include <iterator>
#include <locale>
#include <sstream>
#include <string_view>
#include <system_error>

namespace quorate::etcd {

namespace {

class metrics_page {
public:
  metrics_page() {
    text_.imbue(std::locale::classic());
    text_.precision(15);
  }

  void start_metric(std::string_view name, std::string_view type, std::string_view help) {
    current_metric_name_ = name;
    text_ << "# HELP " << name << ' ' << help << "\n# TYPE " << name << ' ' << type << '\n';
  }
  /// Writes a sample of the current metric. `suffix`, including any labels, follows the name.
  template <class Number>
  void add_sample(const std::string& suffix, Number value) {
    text_ << current_metric_name_ << suffix << ' ' << value << '\n';
  }

  void add_gauge(std::string_view name, std::uint64_t value, std::string_view help) {
    start_metric(name, "gauge", help);
    add_sample({}, value);
  }
  void add_counter(std::string_view name, std::uint64_t value, std::string_view help) {
    start_metric(name, "counter", help);
    add_sample({}, value);
  }

  std::string text() const {
    return text_.str();
  }

private:
  std::ostringstream text_;
  std::string_view current_metric_name_;
};

void add_process_metrics(metrics_page& page) {
  std::uint64_t whole = 0;
  std::uint64_t resident = 0;
  std::ifstream{"/proc/self/statm"} >> whole >> resident;
  page.add_gauge("process_resident_memory_bytes",
                 resident * static_cast<std::uint64_t>(::sysconf(_SC_PAGESIZE)),
                 "Resident memory size in bytes.");
  std::uint64_t files = 0;
  std::error_code problem;
  for (std::filesystem::directory_iterator next{"/proc/self/fd", problem};
       !problem && next != std::filesystem::directory_iterator{}; next.increment(problem))
    ++files;
  rlimit most{};
  ::getrlimit(RLIMIT_NOFILE, &most);
  page.add_gauge("process_open_fds", problem ? most.rlim_cur : files, "Open file descriptors.");
  page.add_gauge("process_max_fds", most.rlim_cur, "Maximum number of open file descriptors.");
  page.start_metric("process_cpu_seconds_total", "counter", "CPU time of the process in seconds.");
  page.add_sample({}, static_cast<double>(std::clock()) / CLOCKS_PER_SEC);
}

void add_server_metrics(metrics_page& page, const node_status& node,
                        const endpoint_stats& endpoint) {
  page.start_metric("etcd_server_version", "gauge", "The etcd version whose API is served.");
  page.add_sample("{server_version=\"" + std::string{reported_etcd_version} + "\"}", 1);
  page.start_metric("etcd_cluster_version", "gauge", "The major and minor etcd version.");
  page.add_sample("{cluster_version=\"" + std::string{reported_minor_version} + "\"}", 1);
  page.add_gauge("etcd_server_has_leader", node.leader ? 1 : 0, "1 if there is a leader.");
  page.add_gauge("etcd_server_is_leader", node.leads ? 1 : 0, "1 if this node is the leader.");
  page.add_gauge("etcd_server_is_learner", is_learner(node) ? 1 : 0, "1 if this node has no vote.");
  page.add_counter("etcd_server_leader_changes_seen_total", endpoint.leader_changes,
                   "Leader changes that this endpoint has seen.");
  page.add_gauge("etcd_server_proposals_committed_total", node.commit.value,
                 "The committed index.");
  page.add_gauge("etcd_server_proposals_applied_total", node.applied.value, "The applied index.");
  page.add_gauge("etcd_server_proposals_pending", endpoint.pending_rpc_count,
                 "Unary requests in flight at this endpoint.");
  page.add_counter("etcd_server_proposals_failed_total",
                   counter_value(node, "proposals_refused_total"),
                   "Proposals that the leader rejected as overloaded.");
  page.add_counter("etcd_server_health_success", endpoint.health_successes,
                   "Successful health checks.");
  page.add_counter("etcd_server_health_failures", endpoint.health_failures,
                   "Failed health checks.");
}

void add_store_metrics(metrics_page& page, const node_status& node) {
  for (const auto* name :
       {"etcd_mvcc_db_total_size_in_bytes", "etcd_mvcc_db_total_size_in_use_in_bytes",
        "etcd_debugging_mvcc_db_total_size_in_bytes"})
    page.add_gauge(name, database_bytes(node), "Memory used by data and history, in bytes.");
  page.add_gauge("etcd_server_quota_backend_bytes", counter_value(node, "memory_limit_bytes"),
                 "The memory limit, in bytes.");
  for (const auto* name : {"etcd_mvcc_put_total", "etcd_debugging_mvcc_put_total"})
    page.add_counter(name, counter_value(node, "kv_puts_total"),
                     "Puts that this member has applied.");
  for (const auto* name : {"etcd_mvcc_delete_total", "etcd_debugging_mvcc_delete_total"})
    page.add_counter(name, counter_value(node, "kv_erasures_total"),
                     "Keys that this member has deleted.");
  page.add_gauge("etcd_debugging_mvcc_keys_total", node.keys, "Keys.");
  page.add_gauge("etcd_debugging_mvcc_watcher_total", counter_value(node, "kv_watches"),
                 "Watches that the node serves.");
  page.add_gauge("etcd_debugging_mvcc_current_revision", node.store.value, "The store's revision.");
  page.add_gauge("etcd_debugging_mvcc_compact_revision",
                 counter_value(node, "kv_readable_revision"), "The oldest readable revision.");
}

/// Adds the sync latency histogram. etcd distinguishes WAL and backend syncs; a node has only one
/// kind.
void add_sync_histogram(metrics_page& page, const node_status& node, std::string_view name) {
  page.start_metric(name, "histogram", "Latency of disk syncs.");
  for (const auto& each : node.counters) {
    if (each.name != "storage_sync_us_bucket")
      continue;
    const auto at_most = each.label == "inf" ? "+Inf" : each.label + "e-6";
    page.add_sample("_bucket{le=\"" + at_most + "\"}", each.value);
  }
  page.add_sample("_sum", static_cast<double>(counter_value(node, "storage_sync_us_total")) / 1e6);
  page.add_sample("_count", counter_value(node, "storage_syncs_total"));
}

std::string grpc_method_labels(const rpc_method_counters& x) {
  const auto slash = x.name.rfind('/');
  return "grpc_method=\"" + std::string{x.name.substr(slash + 1)} + "\",grpc_service=\""
         + std::string{x.name.substr(1, slash - 1)} + "\",grpc_type=\"" + std::string{x.type}
         + "\"}";
}

void add_rpc_metrics(metrics_page& page, const rpc_counts& counts) {
  constexpr const char* codes[] = {
    "OK",       "Canceled",       "Unknown",          "InvalidArgument",   "DeadlineExceeded",
    "NotFound", "AlreadyExists",  "PermissionDenied", "ResourceExhausted", "FailedPrecondition",
    "Aborted",  "OutOfRange",     "Unimplemented",    "Internal",          "Unavailable",
    "DataLoss", "Unauthenticated"};
  static_assert(std::size(codes) == rpc_method_counters::status_code_count);
  page.start_metric("grpc_server_started_total", "counter", "Started gRPC calls.");
  for (const auto& each : counts)
    page.add_sample('{' + grpc_method_labels(each), each.started_count.load());
  page.start_metric("grpc_server_handled_total", "counter",
                    "Completed gRPC calls, by status code.");
  for (const auto& each : counts)
    for (std::size_t code = 0; code < std::size(codes); ++code)
      if (const auto count = each.completed_by_status[code].load(); count != 0 || code == 0)
        page.add_sample(
          "{grpc_code=\"" + std::string{codes[code]} + "\"," + grpc_method_labels(each), count);
}

} // namespace

std::string metrics_text(const node_status& node, const endpoint_stats& endpoint) {
  metrics_page out;
  add_process_metrics(out);
  add_server_metrics(out, node, endpoint);
  add_store_metrics(out, node);
  add_sync_histogram(out, node, "etcd_disk_wal_fsync_duration_seconds");
  add_sync_histogram(out, node, "etcd_disk_backend_commit_duration_seconds");
  add_rpc_metrics(out, endpoint.rpc_counters);
  return out.text();
}

} // namespace quorate::etcd
