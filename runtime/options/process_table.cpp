// The options of a node's process, one a row.
#include "quorate/endpoint.hpp"
#include "runtime/options/table.hpp"

namespace quorate {

namespace options {

namespace {

std::vector<row<process_options>> all_process_rows() {
  std::vector<row<process_options>> out;
  add_group(
    out, "Who watches it",
    {
      option<&process_options::http>(
        {"http", "http",
         "Where health, status and metrics are shown (docs/operating.md); off: nowhere."},
        address(text_form::listen_or_off)),
      option<&process_options::log_format>(
        {"log-format", "log_format", "The form of the lines on standard error."},
        word(text_form::log_format)),
      option<&process_options::exit_on_halt>(
        {"exit-on-halt", "exit_on_halt",
         "End the process when its node has halted, so that whoever watches processes notices; else "
         "it stays, says why when it is asked, and goes on by itself where that can pass."},
        flag()),
    });
  add_group(
    out, "Clients of etcd",
    {
      option<&process_options::etcd>(
        {"etcd", "etcd",
         "Where etcdctl and other clients of etcd find the cluster, by gRPC and JSON; off: nowhere."},
        address(text_form::listen_or_off)),
      option<&process_options::etcd_advertise>(
        {"etcd-advertise", "etcd_advertise",
         "Where these clients reach this node, if that isn't where it listens; port 0 stands for the "
         "one listened on."},
        address(text_form::reachable)),
      option<&process_options::etcd_tls>(
        {"etcd-tls", "etcd_tls",
         "What this port has of the node's TLS. mutual: clients show a certificate; server: they may log in with a password instead; off: it is plain."},
        word(text_form::tls_mode)),
      option<&process_options::etcd_token_ttl>(
        {"etcd-token-ttl", "etcd_token_ttl",
         "How long a simple token lives after its last use, and a signed one after it was made."},
        duration_between(std::chrono::seconds{1}, std::chrono::hours{24 * 7})),
      option<&process_options::etcd_jwt_key>(
        {"etcd-jwt-key", "etcd_jwt_key",
         "Tokens are JWTs, signed by this private key, or by the secret in this file."},
        path()),
      option<&process_options::etcd_jwt_public_key>(
        {"etcd-jwt-public-key", "etcd_jwt_public_key",
         "The public key that checks JWTs; by default, that of the private key. Given alone, JWTs are made elsewhere."},
        path()),
      option<&process_options::etcd_jwt_method>(
        {"etcd-jwt-method", "etcd_jwt_method", "How JWTs are signed."},
        word(text_form::jwt_method)),
      option<&process_options::etcd_progress_interval>(
        {"etcd-progress-interval", "etcd_progress_interval",
         "How often a watch without events reports its progress, if its client asks for that."},
        duration_between(std::chrono::milliseconds{100}, std::chrono::hours{24})),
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
    return disagreement(called("etcd") + " is " + in_quotes(options.etcd)
                        + ", which names no host that clients could connect to; say where they "
                          "reach this node by "
                        + called("etcd-advertise") + '.');
  return {};
}

} // namespace options

result<void> process_options::validate() const {
  return options::check_all(*this, options::as_member<process_options>);
}

} // namespace quorate
