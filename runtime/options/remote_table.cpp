// The option table of a remote client.
#include "runtime/base/limits.hpp"
#include "runtime/options/shared_rows.hpp"

namespace quorate {

namespace options {

namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using remote_option_specs = std::vector<option_spec<remote_options>>;

remote_option_specs remote_identity_options() {
  return {
    option<&remote_options::addresses>(
      {"addresses", "addresses",
       "Addresses of cluster nodes; one reachable node is enough, because the client finds "
       "the leader.",
       "address"},
      address_list_rule(1, limits::seeds_max)),
    option<&remote_options::cluster_name>(
      {"cluster-name", "cluster_name",
       "The expected cluster name; by default, that of the first node that responds."},
      text_length_rule(0, limits::name_bytes_max)),
    option<&remote_options::name>(
      {"name", "name",
       "The client's name; with TLS, it must be the name in the certificate, which is the "
       "default."},
      text_length_rule(0, limits::name_bytes_max)),
  };
}

remote_option_specs remote_tls_options() {
  return tls_option_specs<remote_options>(
    "PEM file with a client or operator certificate; without it, connections are plaintext.");
}

remote_option_specs remote_timing_options() {
  return {
    deadline_option<remote_options>("The request timeout."),
    handshake_timeout_option<remote_options>("The timeout of the connection handshake."),
    link_heartbeat_option<remote_options>(),
    link_timeout_option<remote_options>(),
    option<&remote_options::worker_threads>(
      {"worker-threads", "worker_threads", "The number of actor threads."},
      count_range_rule(1, limits::worker_threads_max)),
    work_lease_option<remote_options>(),
    option<&remote_options::work_name>(
      {"process-name", "work_name",
       "This process's name in shard sets and queues; by default a new random name at each start."},
      text_length_rule(0, limits::name_bytes_max)),
  };
}

remote_option_specs all_remote_options() {
  remote_option_specs out;
  add_option_group(out, "Identity and addresses", remote_identity_options());
  add_option_group(out, "Security", remote_tls_options());
  add_option_group(out, "Timing and threads", remote_timing_options());
  return out;
}

} // namespace

template <>
const std::vector<option_spec<remote_options>>& table() {
  static const auto found = all_remote_options();
  return found;
}

result<void> check_consistency(const remote_options& x, const option_name_formatter& name_of) {
  if (auto valid = check_tls(x.tls, x.tls_secret_file, name_of); !valid)
    return valid;
  return check_link_timeout(x.link_heartbeat, x.link_timeout, name_of);
}

} // namespace options

result<void> remote_options::validate() const {
  return options::validate_options(*this, options::member_name_of<remote_options>);
}

} // namespace quorate
