#include "runtime/tls/openssl.hpp"

#include "runtime/base/limits.hpp"

#include <openssl/err.h>
#include <openssl/pem.h>

#include <utility>

namespace quorate::tls {

namespace {

/// Keeps OpenSSL from prompting for a password on the terminal.
int refuse_password_prompt(char*, int, int, void*) {
  return -1;
}

result<bio_ptr> make_pem_reader(std::string_view pem) {
  if (pem.size() > limits::pem_bytes_max)
    return make_error(errc::malformed, "A PEM file is limited to 256 KiB.");
  if (pem.empty())
    return make_error(errc::malformed, "The file is empty.");
  // Skip the byte order mark that some editors add; OpenSSL would miss the first line.
  constexpr std::string_view utf8_bom = "\xEF\xBB\xBF";
  if (pem.substr(0, utf8_bom.size()) == utf8_bom)
    pem.remove_prefix(utf8_bom.size());
  bio_ptr out{BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size()))};
  if (!out)
    return make_error(errc::malformed, "It can't be read: " + last_openssl_error() + '.');
  return out;
}

/// Checks that the key's PEM block is complete. Cheaper than decoding, for which OpenSSL first
/// spends 50 us preparing its decoders.
bool has_complete_key_block(BIO& reader) {
  unsigned char* bytes = nullptr;
  long size = 0;
  if (PEM_bytes_read_bio(&bytes, &size, nullptr, PEM_STRING_EVP_PKEY, &reader,
                         refuse_password_prompt, nullptr)
      != 1)
    return false;
  OPENSSL_clear_free(bytes, static_cast<std::size_t>(size));
  return BIO_reset(&reader) == 1;
}

} // namespace

bool contains_private_key(std::string_view pem) {
  return pem.find("PRIVATE KEY-----") != pem.npos;
}

bool contains_certificate(std::string_view pem) {
  return pem.find("CERTIFICATE-----") != pem.npos;
}

error_queue_guard::error_queue_guard() {
  ERR_clear_error();
}

error_queue_guard::~error_queue_guard() {
  ERR_clear_error();
}

std::string last_openssl_error() {
  const auto* description = ERR_reason_error_string(ERR_peek_last_error());
  return description != nullptr ? description : "no reason is given";
}

result<std::vector<certificate_ptr>> read_certificates(std::string_view pem) {
  auto out = read_ca_bundle(pem);
  if (out && out->size() > limits::pem_certificates_max)
    return make_error(errc::malformed, "It contains more than 16 certificates.");
  return out;
}

result<std::vector<certificate_ptr>> read_ca_bundle(std::string_view pem) {
  const error_queue_guard queue;
  const auto reader = make_pem_reader(pem);
  if (!reader)
    return reader.error();
  std::vector<certificate_ptr> out;
  for (;;) {
    certificate_ptr next{
      PEM_read_bio_X509(reader->get(), nullptr, refuse_password_prompt, nullptr)};
    if (!next)
      break;
    out.push_back(std::move(next));
  }
  // OpenSSL reports the normal end of input as a missing start line.
  const auto code = ERR_peek_last_error();
  if (ERR_GET_LIB(code) != ERR_LIB_PEM || ERR_GET_REASON(code) != PEM_R_NO_START_LINE)
    return make_error(errc::malformed, "It contains a certificate that can't be parsed: "
                                         + last_openssl_error() + '.');
  if (out.empty())
    return make_error(errc::malformed, std::string{"It contains no certificate"}
                                         + (contains_private_key(pem) ? ", but a key." : "."));
  return out;
}

result<std::set<std::string>> read_revoked_serials(std::string_view content) {
  using crl_ptr = std::unique_ptr<X509_CRL, openssl_deleter<X509_CRL_free>>;
  const error_queue_guard queue;
  const auto reader = make_pem_reader(content);
  if (!reader)
    return reader.error();
  const bool is_pem = content.find("-----BEGIN ") != content.npos;
  auto* input = reader->get();
  std::vector<crl_ptr> lists;
  while (crl_ptr next{is_pem
                        ? PEM_read_bio_X509_CRL(input, nullptr, refuse_password_prompt, nullptr)
                        : d2i_X509_CRL_bio(input, nullptr)}) {
    lists.push_back(std::move(next));
    if (BIO_pending(input) == 0)
      break;
  }
  const auto code = ERR_peek_last_error();
  const bool is_complete = code == 0 || (is_pem && ERR_GET_REASON(code) == PEM_R_NO_START_LINE);
  if (lists.empty() || !is_complete)
    return make_error(errc::malformed, "It isn't a certificate revocation list in PEM or DER.");
  std::set<std::string> serials;
  for (const auto& list : lists) {
    const auto* entries = X509_CRL_get_REVOKED(list.get());
    for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i)
      serials.insert(
        to_hex_string(X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i))));
  }
  return serials;
}

std::string ip_address_bytes(const ASN1_OCTET_STRING& address) {
  const auto* begin = ASN1_STRING_get0_data(&address);
  const std::string bytes(begin, begin + ASN1_STRING_length(&address));
  const auto ipv4_mapped = std::string(10, '\0') + "\xFF\xFF";
  return bytes.size() == 16 && bytes.rfind(ipv4_mapped, 0) == 0 ? bytes.substr(12) : bytes;
}

result<key_ptr> read_key(std::string_view pem) {
  const error_queue_guard queue;
  const auto reader = make_pem_reader(pem);
  if (!reader)
    return reader.error();
  if (!contains_private_key(pem))
    return make_error(errc::malformed, "It contains no private key.");
  if (has_complete_key_block(*reader->get()))
    if (key_ptr out{
          PEM_read_bio_PrivateKey(reader->get(), nullptr, refuse_password_prompt, nullptr)})
      return out;
  if (pem.find("ENCRYPTED") != pem.npos)
    return make_error(
      errc::malformed,
      "The key is encrypted; store it unencrypted, in a file that only its owner can "
      "read.");
  return make_error(errc::malformed,
                    "The private key in it can't be read: " + last_openssl_error() + '.');
}

} // namespace quorate::tls
