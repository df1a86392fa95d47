// Turns etcd's settings into quorate's options. Pure functions; all errors are `invalid_argument`.
#pragma once

#include "apps/quorate/etcd_config/settings.hpp"

#include <string>
#include <vector>

namespace quorate::app::etcd_config {

result<serve_options> translate_settings(const settings& given);

/// Refuses etcd's peer TLS, unless the final options have quorate's own TLS in its place.
result<void> check_peer_tls(const settings& given, const node_options& node);

/// Maps the peer URLs and the initial cluster. The node's name must be set.
result<void> translate_peer_urls(const settings& given, serve_options& options);

/// Maps the client and metrics URLs, and their TLS.
result<void> translate_client_urls(const settings& given, serve_options& options);

/// Splits at commas, and drops surrounding blanks and empty elements.
std::vector<std::string> split_comma_list(const std::string& text);

} // namespace quorate::app::etcd_config
