// The option table of a remote client.
#include "runtime/base/limits.hpp"
#include "runtime/options/shared_rows.hpp"

namespace quorate {

namespace options {

namespace {

using std::chrono::hours;
using std::chrono::milliseconds;
using std::chrono::minutes;
using remote_rows = std::vector<row<remote_options>>;

remote_rows addresses_and_names() {
  return {
    option<&remote_options::addresses>(
      {"addresses", "addresses",
       "Addresses of cluster nodes; one reachable node is enough, because the client discovers "
       "the others.",
       "address"},
      addresses(1, limits::seeds_max)),
    option<&remote_options::cluster_name>(
      {"cluster-name", "cluster_name",
       "The expected cluster name; by default, that of the first node that responds."},
      text_between(0, limits::name_bytes_max)),
    option<&remote_options::name>(
      {"name", "name",
       "The client's name; with TLS, it must be the name in the certificate, which is the "
       "default."},
      text_between(0, limits::name_bytes_max)),
  };
}

remote_rows tls_files() {
  return tls_rows<remote_options>(
    "PEM file with a client or operator certificate; without it, connections are plaintext.");
}

remote_rows timing_and_threads() {
  return {
    deadline_row<remote_options>("The request timeout."),
    handshake_timeout_row<remote_options>("The timeout of the connection handshake."),
    link_heartbeat_row<remote_options>(),
    link_timeout_row<remote_options>(),
    option<&remote_options::worker_threads>(
      {"worker-threads", "worker_threads", "The number of actor threads."},
      count_between(1, limits::worker_threads_max)),
    work_lease_row<remote_options>(),
    option<&remote_options::work_name>(
      {"work-name", "work_name",
       "This process's name in shard sets and queues; by default a new random name at each start."},
      text_between(0, limits::name_bytes_max)),
  };
}

remote_rows all_remote_rows() {
  remote_rows out;
  add_group(out, "Identity and addresses", addresses_and_names());
  add_group(out, "Security", tls_files());
  add_group(out, "Timing and threads", timing_and_threads());
  return out;
}

} // namespace

template <>
const std::vector<row<remote_options>>& table() {
  static const auto found = all_remote_rows();
  return found;
}

result<void> check_consistency(const remote_options& x, const option_namer& name_of) {
  if (auto valid = check_tls(x.tls, x.tls_secret_file, name_of); !valid)
    return valid;
  return check_link_timeout(x.link_heartbeat, x.link_timeout, name_of);
}

} // namespace options

result<void> remote_options::validate() const {
  return options::check_all(*this, options::member_name_of<remote_options>);
}

} // namespace quorate
