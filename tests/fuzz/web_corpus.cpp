// Seed corpus of HTTP requests.
#include "tests/fuzz/corpora.hpp"

namespace quorate::fuzz {

std::vector<std::string> request_corpus() {
  return {
    "GET /a%20b?c=d HTTP/1.1\r\nHost: x\r\n\r\n",
    "GET http://x:80/a HTTP/1.0\r\nConnection: keep-alive\r\n\r\n",
    "POST /v3/kv/range HTTP/1.1\r\nContent-Length: 2\r\nExpect: 100-continue\r\n\r\n{}GET",
    "PUT / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n3;a=\"b\"\r\nabc\r\nA\r\n0123456789\r\n"
    "0\r\nX: 1\r\n\r\n"};
}

} // namespace quorate::fuzz
