// The option table of a node's process.
#include "quorate/durable/history.hpp"
#include "quorate/endpoint.hpp"
#include "quorate/internal/addresses.hpp"
#include "runtime/options/table.hpp"

namespace quorate {

namespace options {

namespace {

using process_option_specs = std::vector<option_spec<process_options>>;

void add_monitoring_options(process_option_specs& out) {
  add_option_group(
    out, "Monitoring",
    {
      option<&process_options::http>(
        {"http", "http",
         "The address of the dashboard, health checks and metrics (docs/monitoring.md); off: "
         "disabled."},
        address_rule(text_syntax::listen_address_or_off)),
      option<&process_options::log_format>(
        {"log-format", "log_format", "The format of the log on standard error."},
        choice_rule(text_syntax::log_format)),
      option<&process_options::log_level>(
        {"log-level", "log_level", "The lowest severity that is logged."},
        choice_rule(text_syntax::log_level)),
      option<&process_options::metrics_without_auth>(
        {"metrics-without-auth", "metrics_without_auth",
         "Serve /metrics without credentials, even when auth is enabled."},
        boolean_rule()),
      option<&process_options::dashboard_data>(
        {"dashboard-data", "dashboard_data",
         "Let the dashboard show and change jobs and durable entities, with the viewer's "
         "permissions."},
        boolean_rule()),
      option<&process_options::console>(
        {"console", "console",
         "A further address that serves the dashboard with the console, such as 127.0.0.1:7403 for "
         "port forwarding; off: disabled."},
        address_rule(text_syntax::listen_address_or_off)),
      option<&process_options::exit_on_halt>(
        {"exit-on-halt", "exit_on_halt",
         "Exit when the node halts, so that a supervisor notices; by default the process stays "
         "up, reports the cause, and resumes if the cause is transient."},
        boolean_rule()),
      option<&process_options::shutdown_delay>(
        {"shutdown-delay", "shutdown_delay",
         "How long the process keeps serving after SIGTERM has made it unready, if it was probed "
         "or called in the last minute (docs/deployment.md)."},
        duration_range_rule(std::chrono::seconds{0}, std::chrono::minutes{10})),
    });
}

void add_http_api_options(process_option_specs& out) {
  constexpr std::uint64_t allowed_names_max = 64;
  add_option_group(
    out, "HTTP APIs",
    {
      option<&process_options::allowed_origins>(
        {"allowed-origins", "allowed_origins",
         "The origins, such as https://shop.example, whose pages may call entities and queues "
         "(docs/http.md); * allows all. If any is given, other origins are refused."},
        text_list_rule(0, allowed_names_max, text_syntax::any)),
      option<&process_options::allowed_hosts>(
        {"allowed-hosts", "allowed_hosts",
         "The host names by which the HTTP ports on loopback are reached, besides localhost and IP "
         "addresses. If any is given, the HTTP APIs refuse other names at every address."},
        text_list_rule(0, allowed_names_max, text_syntax::any)),
      option<&process_options::access_log>(
        {"access-log", "access_log", "Log each request to the HTTP APIs, with its trace id."},
        boolean_rule()),
    });
}

void add_etcd_options(process_option_specs& out) {
  add_option_group(
    out, "etcd clients",
    {
      option<&process_options::etcd>(
        {"etcd", "etcd", "The listen address for etcd clients, by gRPC and JSON; off: disabled."},
        address_rule(text_syntax::listen_address_or_off)),
      option<&process_options::etcd_advertise>(
        {"etcd-advertise", "etcd_advertise",
         "The address that etcd clients use, if it differs from the listen address; port 0 means "
         "the listen port."},
        address_rule(text_syntax::advertised_address)),
      option<&process_options::etcd_tls>(
        {"etcd-tls", "etcd_tls",
         "TLS on the etcd port, if the port or the node has a certificate. mutual: clients need "
         "a certificate; server: clients may log in with a password instead; off: plaintext."},
        choice_rule(text_syntax::tls_mode)),
      option<&process_options::etcd_tls_files, &tls_options::certificate_file>(
        {"etcd-cert", "etcd_tls_files.certificate_file",
         "PEM file with the etcd port's own certificate, from any CA; allows TLS 1.2. By default "
         "the port uses the node's certificate."},
        path_rule()),
      option<&process_options::etcd_tls_files, &tls_options::key_file>(
        {"etcd-key", "etcd_tls_files.key_file", "PEM file with the private key of etcd-cert."},
        path_rule()),
      option<&process_options::etcd_tls_files, &tls_options::ca_file>(
        {"etcd-ca", "etcd_tls_files.ca_file",
         "PEM file with the CA certificates that verify etcd clients; needs etcd-cert."},
        path_rule()),
      option<&process_options::etcd_tls_files, &tls_options::cipher_suites>(
        {"etcd-cipher-suites", "etcd_tls_files.cipher_suites",
         "With etcd-cert, the IANA names of the allowed TLS 1.2 cipher suites; by default all with "
         "ECDHE and AES-GCM or ChaCha20."},
        text_list_rule(0, 64, text_syntax::any)),
      option<&process_options::etcd_common_name_auth>(
        {"etcd-common-name-auth", "etcd_common_name_auth",
         "The common name of a client certificate that etcd-ca verifies is the client's user name."},
        boolean_rule()),
      option<&process_options::etcd_token_ttl>(
        {"etcd-token-ttl", "etcd_token_ttl",
         "The lifetime of a simple token after its last use, and of a JWT after it was issued."},
        duration_range_rule(std::chrono::seconds{1}, std::chrono::hours{24 * 7})),
      option<&process_options::etcd_jwt_key>(
        {"etcd-jwt-key", "etcd_jwt_key",
         "Issue JWTs, signed with the private key or the secret in this file."},
        path_rule()),
      option<&process_options::etcd_jwt_public_key>(
        {"etcd-jwt-public-key", "etcd_jwt_public_key",
         "The public key that verifies JWTs; by default derived from the private key. If given "
         "alone, the node only verifies JWTs."},
        path_rule()),
      option<&process_options::etcd_jwt_method>(
        {"etcd-jwt-method", "etcd_jwt_method", "The JWT signing method."},
        choice_rule(text_syntax::jwt_method)),
      option<&process_options::etcd_progress_interval>(
        {"etcd-progress-interval", "etcd_progress_interval",
         "The interval of progress notifications for idle watches that request them."},
        duration_range_rule(std::chrono::milliseconds{100}, std::chrono::hours{24})),
      option<&process_options::etcd_request_bytes_max>(
        {"etcd-request-max", "etcd_request_bytes_max",
         "The maximum size of an etcd request that writes; a single value is also limited to "
         "2 MiB."},
        value_rule{option_kind::size, 1, process_options::etcd_request_bytes_limit}),
    });
}

void add_history_options(process_option_specs& out) {
  add_option_group(
    out, "Hosts of durable entities",
    {
      option<&process_options::call_history_bytes>(
        {"call-history", "call_history_bytes",
         "The memory in which each hosted set keeps its recent handler calls (docs/durable-operations.md)."},
        value_rule{option_kind::size, 0, history_options::bytes_limit}),
      option<&process_options::call_payloads>(
        {"call-payloads", "call_payloads",
         "Record the messages and replies of those calls, which may be personal data."},
        boolean_rule()),
      option<&process_options::call_log>(
        {"call-log", "call_log", "Log each handler call that changes an entity, or fails."},
        boolean_rule()),
    });
}

process_option_specs all_process_options() {
  process_option_specs out;
  add_monitoring_options(out);
  add_http_api_options(out);
  add_history_options(out);
  add_etcd_options(out);
  add_option_group(
    out, "Job queues",
    {
      option<&process_options::queue_http>(
        {"queue-http", "queue_http",
         "The listen address for producers and workers that use HTTP and JSON (docs/queues.md), "
         "with the node's TLS and auth; off: disabled."},
        address_rule(text_syntax::listen_address_or_off)),
      option<&process_options::queue_http_tls_files, &tls_options::certificate_file>(
        {"queue-http-cert", "queue_http_tls_files.certificate_file",
         "PEM file with the queue port's own certificate, from any CA, instead of the node's."},
        path_rule()),
      option<&process_options::queue_http_tls_files, &tls_options::key_file>(
        {"queue-http-key", "queue_http_tls_files.key_file",
         "PEM file with the private key of queue-http-cert."},
        path_rule()),
      option<&process_options::queue_http_tls_files, &tls_options::ca_file>(
        {"queue-http-ca", "queue_http_tls_files.ca_file",
         "PEM file with the CA certificates that verify the queue port's clients, whose common "
         "name is their user name; needs queue-http-cert."},
        path_rule()),
    });
  return out;
}

/// Requests are compared with these lists as text, so any other form would never match.
result<void> check_allowed_names(const process_options& options,
                                 const option_name_formatter& name_of) {
  for (const auto& origin : options.allowed_origins) {
    const auto scheme_end = origin.find("://");
    if (origin != "*"
        && (scheme_end == 0 || scheme_end == origin.npos || scheme_end + 3 == origin.size()
            || origin.find_first_of("/*? ", scheme_end + 3) != origin.npos))
      return conflict_error(
        name_of("allowed-origins") + " has " + quote_for_message(origin)
        + "; give *, or an origin without a path, such as https://shop.example.");
  }
  for (const auto& host : options.allowed_hosts)
    if (host.empty() || host.find_first_of(":/* ") != host.npos)
      return conflict_error(name_of("allowed-hosts") + " has " + quote_for_message(host)
                            + "; give a name without a port, such as api.shop.example.");
  return {};
}

result<void> check_etcd_tls(const process_options& options, const option_name_formatter& name_of) {
  const auto& files = options.etcd_tls_files;
  if (options.etcd_common_name_auth && files.ca_file.empty())
    return conflict_error(name_of("etcd-common-name-auth") + " needs " + name_of("etcd-ca") + '.');
  if (!files.wanted())
    return {};
  if (files.certificate_file.empty() || files.key_file.empty())
    return conflict_error("The etcd port's own TLS needs both " + name_of("etcd-cert") + " and "
                          + name_of("etcd-key") + '.');
  if (options.etcd_tls == "off")
    return conflict_error(name_of("etcd-cert") + " is given, but " + name_of("etcd-tls")
                          + " is off.");
  if (options.etcd_tls == "mutual" && files.ca_file.empty())
    return conflict_error(name_of("etcd-ca")
                          + " is missing: it verifies client certificates. To "
                            "accept clients without one, set "
                          + name_of("etcd-tls") + " to server.");
  return {};
}

} // namespace

template <>
const std::vector<option_spec<process_options>>& table() {
  static const auto found = all_process_options();
  return found;
}

result<void> check_consistency(const process_options& options,
                               const option_name_formatter& name_of) {
  if (auto valid = check_allowed_names(options, name_of); !valid || options.etcd == "off")
    return valid;
  if (auto valid = check_etcd_tls(options, name_of); !valid)
    return valid;
  const auto listen = parse_endpoint(options.etcd);
  if (!listen)
    return listen.error();
  if (is_every_address(*listen) && options.etcd_advertise.empty())
    return conflict_error(
      name_of("etcd") + " is " + quote_for_message(options.etcd)
      + ", which names no host that clients could connect to; give that address with "
      + name_of("etcd-advertise") + '.');
  return {};
}

} // namespace options

result<void> process_options::validate() const {
  return options::validate_options(*this, options::member_name_of<process_options>);
}

} // namespace quorate
