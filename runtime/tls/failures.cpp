#include "runtime/tls/failures.hpp"

#include "runtime/tls/verification.hpp"

#include <openssl/err.h>

#include <string>

namespace quorate::tls {

namespace {

error untrusted(std::string message) {
  return make_error(errc::untrusted_peer, std::move(message));
}

/// Returns the error for an alert with which the peer rejected the local certificate.
error refused_by_peer(const char* because) {
  return untrusted(std::string{"The peer rejected this process's certificate: "} + because + '.');
}

/// RFC 8446, section 6.2.
error failure_of_alert(int alert) {
  switch (alert) {
  case SSL_AD_BAD_CERTIFICATE:
    return refused_by_peer("it belongs to another cluster, or names no owner");
  case SSL_AD_UNSUPPORTED_CERTIFICATE:
    return refused_by_peer("its key usage doesn't allow TLS connections");
  case SSL_AD_CERTIFICATE_REVOKED:
    return refused_by_peer("it is revoked");
  case SSL_AD_CERTIFICATE_EXPIRED:
    return refused_by_peer("it has expired, or isn't valid yet");
  case SSL_AD_CERTIFICATE_UNKNOWN:
    return refused_by_peer("no further reason is given");
  case SSL_AD_UNKNOWN_CA:
    return refused_by_peer("it is signed by a CA that the peer doesn't trust");
  case SSL_AD_ACCESS_DENIED:
    return refused_by_peer("its owner may not connect");
  case SSL_AD_CERTIFICATE_REQUIRED:
    return refused_by_peer("no certificate was presented");
  default:
    break;
  }
  const auto* description = SSL_alert_desc_string_long(alert);
  return malformed(std::string{"The peer closed the connection with the TLS alert '"} + description
                   + "'.");
}

} // namespace

error malformed(std::string message) {
  return make_error(errc::malformed, std::move(message));
}

error failure_of(unsigned long code, const peer_check& found) {
  if (!found.refusal.empty())
    return untrusted(found.refusal);
  const auto reason = ERR_GET_REASON(code);
  if (ERR_GET_LIB(code) != ERR_LIB_SSL)
    return malformed("TLS failed: " + last_openssl_error() + '.');
  if (reason > SSL_AD_REASON_OFFSET)
    return failure_of_alert(reason - SSL_AD_REASON_OFFSET);
  switch (reason) {
  case SSL_R_PEER_DID_NOT_RETURN_A_CERTIFICATE:
    return untrusted("The peer presented no certificate.");
  case SSL_R_UNSUPPORTED_PROTOCOL:
  case SSL_R_UNKNOWN_SSL_VERSION:
  case SSL_R_VERSION_TOO_LOW:
    return malformed("The peer doesn't support TLS 1.3.");
  case SSL_R_NO_APPLICATION_PROTOCOL:
    return malformed("The peer doesn't speak quorate's protocol over TLS.");
  default:
    return malformed("The peer sent invalid TLS data: " + last_openssl_error() + '.');
  }
}

} // namespace quorate::tls
