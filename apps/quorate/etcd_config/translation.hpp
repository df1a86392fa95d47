// Turns etcd's settings into quorate's options. Pure functions; all errors are `invalid_argument`.
#pragma once

#include "apps/quorate/etcd_config/settings.hpp"

#include <string>
#include <vector>

namespace quorate::app::etcd_config {

result<serve_options> translate_settings(const settings& given);

/// Returns an error if the etcd settings request peer TLS and `node` doesn't enable quorate's own
/// TLS as a replacement.
result<void> check_peer_tls(const settings& given, const node_options& node);

/// Translates etcd's peer URLs and initial cluster into `options`. `options.node.name` must already
/// be set.
result<void> translate_peer_urls(const settings& given, serve_options& options);

/// Translates etcd's client URLs, metrics URLs and client TLS settings into `options`.
result<void> translate_client_urls(const settings& given, serve_options& options);

/// Splits at commas, and drops surrounding blanks and empty elements.
std::vector<std::string> split_comma_list(const std::string& text);

} // namespace quorate::app::etcd_config
