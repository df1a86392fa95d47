// What somebody who isn't known yet can say to a TLS connection, and what stands in certificates.
#include "runtime/base/check.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/tls/certificate.hpp"
#include "runtime/tls/openssl.hpp"
#include "runtime/tls/session.hpp"
#include "tests/fuzz/targets.hpp"
#include "tests/tls/connected.hpp"

#include <openssl/pem.h>

#include <algorithm>
#include <memory>
#include <utility>

namespace quorate::fuzz {

namespace {

std::string pem_of(std::string_view der) {
  const tls::bio_ptr out{BIO_new(BIO_s_mem())};
  PEM_write_bio(out.get(), "CERTIFICATE", "", reinterpret_cast<const unsigned char*>(der.data()),
                static_cast<long>(der.size()));
  char* begin = nullptr;
  const auto size = BIO_get_mem_data(out.get(), &begin);
  return {begin, static_cast<std::size_t>(size)};
}

/// A good certificate, but for whom it names: `names` is the subject alternative name in DER.
X509& naming(std::string_view names) {
  static const auto good = tls::read_certificates(tls::files_of(tls::node("n")).certificate);
  auto& out = *good->front();
  X509_EXTENSION_free(X509_delete_ext(&out, X509_get_ext_by_NID(&out, NID_subject_alt_name, -1)));
  const std::unique_ptr<ASN1_OCTET_STRING, tls::openssl_deleter<ASN1_OCTET_STRING_free>> value{
    ASN1_OCTET_STRING_new()};
  ASN1_OCTET_STRING_set(value.get(), reinterpret_cast<const unsigned char*>(names.data()),
                        static_cast<int>(names.size()));
  const std::unique_ptr<X509_EXTENSION, tls::openssl_deleter<X509_EXTENSION_free>> extension{
    X509_EXTENSION_create_by_NID(nullptr, NID_subject_alt_name, 0, value.get())};
  QUORATE_CHECK(X509_add_ext(&out, extension.get(), -1) == 1);
  return out;
}

void expect_sense(const result<tls::certificate_info>& facts) {
  if (!facts)
    return;
  QUORATE_CHECK(facts->is_ca != facts->owner.has_value());
  QUORATE_CHECK(!facts->owner || tls::validate(*facts->owner));
  for (const auto c : facts->subject + facts->issuer + facts->serial)
    QUORATE_CHECK(c >= ' ' && c <= '~', "c", static_cast<int>(c));
}

const std::shared_ptr<const tls::credentials>& own() {
  static const auto one = tls::credentials_of(tls::node("own"));
  return one;
}

/// Bytes that weren't made for this very connection never get in, whatever they are.
void hear_unknown(tls::session& x, std::string_view bytes) {
  base::random draw{bytes.size()};
  std::size_t said = 0;
  std::string plain;
  while (!bytes.empty()) {
    const auto piece = bytes.substr(0, draw.between(1, draw.chance(50) ? 7 : 2'000));
    bytes.remove_prefix(piece.size());
    const auto taken = x.received(piece);
    said += x.take_output().size();
    QUORATE_CHECK(!x.established() && !x.read(plain, 100) == !taken && plain.empty());
    if (!taken)
      break;
  }
  QUORATE_CHECK(said <= limits::tls_handshake_bytes_max, "said", said);
}

/// Behind a handshake: what isn't sealed with the connection's keys ends it.
void hear_unsealed(tls::session& x, std::string_view bytes) {
  const auto taken = x.received(bytes);
  std::string plain;
  const auto got = x.read(plain, 1'000);
  QUORATE_CHECK(plain.empty() && (!got || *got == 0) && !x.closed_by_peer());
  QUORATE_CHECK(taken || !x.write("more"));
}

} // namespace

// -- identities -----------------------------------------------------------------------------------

void run_identity(std::string_view bytes) {
  const auto who = tls::parse_identity(bytes);
  if (who)
    QUORATE_CHECK(tls::to_uri(*who) == bytes && tls::validate(*who));
  const auto cluster = tls::parse_cluster_uri(bytes);
  if (cluster)
    QUORATE_CHECK(tls::cluster_uri(*cluster) == bytes && !who);
}

// -- certificates ---------------------------------------------------------------------------------

/// As the text of a file, as the bytes that stand in one, and as the names in a good one.
void run_certificate(std::string_view bytes) {
  expect_sense(tls::parse_certificate(bytes));
  expect_sense(tls::parse_certificate(pem_of(bytes)));
  expect_sense(tls::parse_certificate(naming(bytes)));
  static_cast<void>(tls::read_key(bytes));
}

// -- connections ----------------------------------------------------------------------------------

void run_dialer(std::string_view bytes) {
  tls::session dialer{own(), tls::side::dialer};
  dialer.start();
  hear_unknown(dialer, bytes);
}

void run_acceptor(std::string_view bytes) {
  tls::session x{own(), tls::side::acceptor};
  hear_unknown(x, bytes);
}

void run_established(std::string_view bytes) {
  auto sessions = tls::established();
  hear_unsealed(sessions.acceptor, bytes);
}

} // namespace quorate::fuzz
