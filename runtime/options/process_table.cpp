// The options of a node's process, one a row.
#include "quorate/endpoint.hpp"
#include "runtime/options/table.hpp"

namespace quorate {

namespace options {

namespace {

std::vector<row<process_options>> all_process_rows() {
  std::vector<row<process_options>> out;
  add_group(
    out, "Monitoring",
    {
      option<&process_options::http>(
        {"http", "http",
         "The address of the dashboard, health checks and metrics (docs/operating.md); off: "
         "disabled."},
        address(text_form::listen_or_off)),
      option<&process_options::log_format>(
        {"log-format", "log_format", "The format of the log on standard error."},
        word(text_form::log_format)),
      option<&process_options::exit_on_halt>(
        {"exit-on-halt", "exit_on_halt",
         "Exit when the node halts, so that a supervisor notices; by default the process stays "
         "up, reports the cause, and resumes if the cause is transient."},
        flag()),
    });
  add_group(
    out, "etcd clients",
    {
      option<&process_options::etcd>(
        {"etcd", "etcd", "The listen address for etcd clients, by gRPC and JSON; off: disabled."},
        address(text_form::listen_or_off)),
      option<&process_options::etcd_advertise>(
        {"etcd-advertise", "etcd_advertise",
         "The address that etcd clients use, if it differs from the listen address; port 0 means "
         "the listen port."},
        address(text_form::reachable)),
      option<&process_options::etcd_tls>(
        {"etcd-tls", "etcd_tls",
         "TLS on the etcd port, if the node uses TLS. mutual: clients need a certificate; "
         "server: clients may log in with a password instead; off: plaintext."},
        word(text_form::tls_mode)),
      option<&process_options::etcd_token_ttl>(
        {"etcd-token-ttl", "etcd_token_ttl",
         "The lifetime of a simple token after its last use, and of a JWT after it was issued."},
        duration_between(std::chrono::seconds{1}, std::chrono::hours{24 * 7})),
      option<&process_options::etcd_jwt_key>(
        {"etcd-jwt-key", "etcd_jwt_key",
         "Issue JWTs, signed with the private key or the secret in this file."},
        path()),
      option<&process_options::etcd_jwt_public_key>(
        {"etcd-jwt-public-key", "etcd_jwt_public_key",
         "The public key that verifies JWTs; by default derived from the private key. If given "
         "alone, the node only verifies JWTs."},
        path()),
      option<&process_options::etcd_jwt_method>(
        {"etcd-jwt-method", "etcd_jwt_method", "The JWT signing method."},
        word(text_form::jwt_method)),
      option<&process_options::etcd_progress_interval>(
        {"etcd-progress-interval", "etcd_progress_interval",
         "The interval of progress notifications for idle watches that request them."},
        duration_between(std::chrono::milliseconds{100}, std::chrono::hours{24})),
    });
  add_group(
    out, "Job queues",
    {
      option<&process_options::queue_http>(
        {"queue-http", "queue_http",
         "The listen address for producers and workers that use HTTP and JSON (docs/queues-http.md), "
         "with the node's TLS and auth; off: disabled."},
        address(text_form::listen_or_off)),
    });
  return out;
}

} // namespace

template <>
const std::vector<row<process_options>>& table() {
  static const auto found = all_process_rows();
  return found;
}

result<void> check_together(const process_options& options, const naming& called) {
  if (options.etcd == "off")
    return {};
  const auto listen = parse_endpoint(options.etcd);
  if (!listen)
    return listen.error();
  if (is_every_address(*listen) && options.etcd_advertise.empty())
    return disagreement(
      called("etcd") + " is " + in_quotes(options.etcd)
      + ", which names no host that clients could connect to; give that address with "
      + called("etcd-advertise") + '.');
  return {};
}

} // namespace options

result<void> process_options::validate() const {
  return options::check_all(*this, options::as_member<process_options>);
}

} // namespace quorate
