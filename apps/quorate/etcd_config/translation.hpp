// Turns etcd's settings into quorate's options. Pure functions; all errors are `invalid_argument`.
#pragma once

#include "apps/quorate/etcd_config/settings.hpp"

#include <quorate/internal/recover.hpp>

#include <functional>
#include <string>
#include <vector>

namespace quorate::app::etcd_config {

result<serve_options> translate_settings(const settings& given);

/// Translates etcd's peer TLS settings into `options`. With `has_own_tls`, quorate's secret or
/// certificates secure the peer port, and these settings are reported as ignored.
result<void> translate_peer_tls(const settings& given, bool has_own_tls, serve_options& options);

/// Returns whether the peer URLs use https. Errors: they mix http and https.
result<bool> peers_use_https(const settings& given);

/// Replaces the names of quorate's options in an error by the etcd settings that have set them.
error with_etcd_setting_names(const settings& given, error failure);

/// Returns whether the node is a cluster of its own at any free peer port. It has no initial
/// nodes, because those need fixed addresses, and must be provisioned after its start.
bool is_single_member_at_any_port(const node_options& node);

/// Translates etcd's peer URLs and initial cluster into `options`. `options.node.name` must already
/// be set.
result<void> translate_peer_urls(const settings& given, serve_options& options);

/// Returns the stored peer URL if a restarted member must advertise it instead of the address in
/// `node`, or else an empty string. `is_overridden`: a QUORATE_* variable gives the address. Calls
/// `read_stored` only if the decision depends on it, and may return its error. Other errors: the
/// member would become unreachable.
result<std::string> peer_url_to_keep(
  const settings& given, const node_options& node, bool is_overridden,
  const std::function<result<recover::stored_addresses>()>& read_stored);

/// Translates etcd's client URLs, metrics URLs and client TLS settings into `options`.
result<void> translate_client_urls(const settings& given, serve_options& options);

/// Splits at commas, and drops surrounding blanks and empty elements.
std::vector<std::string> split_comma_list(const std::string& text);

} // namespace quorate::app::etcd_config
