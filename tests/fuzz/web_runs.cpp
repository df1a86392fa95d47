// Fuzz target for the HTTP request parser.
#include "runtime/base/check.hpp"
#include "runtime/base/random.hpp"
#include "service/http/http1.hpp"
#include "tests/fuzz/targets.hpp"

namespace quorate::fuzz {

namespace {

constexpr std::size_t head_bytes_max = 300;
constexpr std::size_t body_bytes_max = 50;

struct request_parse_result {
  web::request_reader reader{head_bytes_max, body_bytes_max};
  std::size_t consumed_bytes = 0;
};

/// Feeds the parser random chunks of up to `piece_bytes_max`, each appended to the unconsumed
/// input.
request_parse_result parse_request_in_chunks(std::string_view bytes, std::size_t piece_bytes_max) {
  base::random rng{bytes.size()};
  request_parse_result out;
  std::string left;
  while (!bytes.empty() && out.reader.state() == web::request_reader::progress::incomplete) {
    const auto piece = bytes.substr(0, rng.between(1, piece_bytes_max));
    bytes.remove_prefix(piece.size());
    left += piece;
    const auto used = out.reader.consume(left);
    QUORATE_CHECK(used <= left.size());
    left.erase(0, used);
    out.consumed_bytes += used;
    static_cast<void>(out.reader.should_send_100_continue());
    QUORATE_CHECK(out.reader.state() != web::request_reader::progress::incomplete
                    || left.size() < head_bytes_max,
                  "left", left.size());
  }
  return out;
}

} // namespace

/// Parsing in small and in large chunks must yield the same request.
void run_request(std::string_view bytes) {
  auto slow = parse_request_in_chunks(bytes, 7);
  auto fast = parse_request_in_chunks(bytes, bytes.size() + 1);
  if (slow.reader.state() == web::request_reader::progress::invalid)
    QUORATE_CHECK(slow.reader.error_status() >= 400 && !slow.reader.error_message().empty());
  if (slow.reader.state() != web::request_reader::progress::complete)
    return;
  QUORATE_CHECK(fast.reader.state() == web::request_reader::progress::complete
                && fast.consumed_bytes == slow.consumed_bytes);
  QUORATE_CHECK(fast.reader.keeps_alive() == slow.reader.keeps_alive());
  const auto a = slow.reader.take_request();
  const auto b = fast.reader.take_request();
  QUORATE_CHECK(a.body.size() <= body_bytes_max && !a.method.empty());
  QUORATE_CHECK(a.method == b.method && a.path == b.path && a.query == b.query && a.body == b.body
                && a.fields == b.fields);
}

} // namespace quorate::fuzz
