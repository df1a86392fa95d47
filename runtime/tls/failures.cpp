#include "runtime/tls/failures.hpp"

#include "runtime/tls/verification.hpp"

#include <openssl/err.h>

#include <string>

namespace quorate::tls {

namespace {

error untrusted_peer_error(std::string message) {
  return make_error(errc::untrusted_peer, std::move(message));
}

/// Returns the error for an alert with which the peer rejected the local certificate.
error certificate_rejected_error(const char* because) {
  return untrusted_peer_error(std::string{"The peer rejected this process's certificate: "}
                              + because + '.');
}

/// Converts a TLS alert from the peer (RFC 8446, section 6.2) to an error.
error translate_tls_alert(int alert) {
  switch (alert) {
  case SSL_AD_BAD_CERTIFICATE:
    return certificate_rejected_error("it belongs to another cluster, or names no owner");
  case SSL_AD_UNSUPPORTED_CERTIFICATE:
    return certificate_rejected_error("its key usage doesn't allow TLS connections");
  case SSL_AD_CERTIFICATE_REVOKED:
    return certificate_rejected_error("it is revoked");
  case SSL_AD_CERTIFICATE_EXPIRED:
    return certificate_rejected_error("it has expired, or isn't valid yet");
  case SSL_AD_CERTIFICATE_UNKNOWN:
    return certificate_rejected_error("no further reason is given");
  case SSL_AD_UNKNOWN_CA:
    return certificate_rejected_error("it is signed by a CA that the peer doesn't trust");
  case SSL_AD_ACCESS_DENIED:
    return certificate_rejected_error("its owner may not connect");
  case SSL_AD_CERTIFICATE_REQUIRED:
    return certificate_rejected_error("no certificate was presented");
  default:
    break;
  }
  const auto* description = SSL_alert_desc_string_long(alert);
  return malformed_error(std::string{"The peer closed the connection with the TLS alert '"}
                         + description + "'.");
}

} // namespace

error malformed_error(std::string message) {
  return make_error(errc::malformed, std::move(message));
}

error translate_openssl_error(unsigned long code, const peer_check& found) {
  if (!found.refusal.empty())
    return untrusted_peer_error(found.refusal);
  const auto reason = ERR_GET_REASON(code);
  if (ERR_GET_LIB(code) != ERR_LIB_SSL)
    return malformed_error("TLS failed: " + last_openssl_error() + '.');
  if (reason > SSL_AD_REASON_OFFSET)
    return translate_tls_alert(reason - SSL_AD_REASON_OFFSET);
  switch (reason) {
  case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
    return untrusted_peer_error("The peer presented no certificate.");
  case SSL_R_UNSUPPORTED_PROTOCOL:
  case SSL_R_UNKNOWN_SSL_VERSION:
  case SSL_R_VERSION_TOO_LOW:
    return malformed_error("The peer doesn't support TLS 1.3.");
  case SSL_R_NO_APPLICATION_PROTOCOL:
    return malformed_error("The peer doesn't speak quorate's protocol over TLS.");
  default:
    return malformed_error("The peer sent invalid TLS data: " + last_openssl_error() + '.');
  }
}

} // namespace quorate::tls
