// Checks a certificate as other protocols' clients do.
#pragma once

#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <string>

namespace quorate {

/// Whether the first certificate in a PEM text stands for `host`: a name of DNS, wildcards
/// included, or an IP address. quorate's own connections don't ask for that; curl and clients of
/// etcd do. Errors: `malformed`.
QUORATE_EXPORT result<bool> certificate_is_for(const std::string& pem, const std::string& host);

} // namespace quorate
