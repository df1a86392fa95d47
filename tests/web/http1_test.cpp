// Tests the parsing of fragmented and malformed HTTP requests.
#include "service/http/http1.hpp"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

namespace quorate::web {

namespace {

using testing::HasSubstr;

struct parse_result {
  request_reader reader;
  std::string unconsumed;
};

/// Feeds `bytes` to a reader in fragments of `piece` bytes, each appended to the unconsumed input.
parse_result read_in_pieces(std::string_view bytes, std::size_t piece, std::size_t head_bytes_max,
                            std::size_t body_bytes_max) {
  parse_result out{request_reader{head_bytes_max, body_bytes_max}, {}};
  while (!bytes.empty() && out.reader.state() == request_reader::progress::incomplete) {
    const auto some = bytes.substr(0, piece);
    bytes.remove_prefix(some.size());
    out.unconsumed += some;
    out.unconsumed.erase(0, out.reader.consume(out.unconsumed));
  }
  out.unconsumed += bytes;
  return out;
}

parse_result read_all(std::string_view bytes, std::size_t head_bytes_max = 8'192,
                      std::size_t body_bytes_max = 1'000) {
  return read_in_pieces(bytes, bytes.size(), head_bytes_max, body_bytes_max);
}

int error_status_of(std::string_view bytes) {
  const auto x = read_all(bytes);
  return x.reader.state() == request_reader::progress::invalid ? x.reader.error_status() : 0;
}

TEST(request_reader, parses_arbitrarily_fragmented_input) {
  constexpr std::string_view bytes = "POST /a%20b?c=%20d HTTP/1.1\r\nHost: x\r\nX-One: 1\r\n"
                                     "Transfer-Encoding: chunked\r\n\r\n"
                                     "3\r\nabc\r\n5;more=1\r\ndefgh\r\n0\r\nX-Late: 1\r\n\r\nGET";
  for (std::size_t piece = 1; piece <= bytes.size(); ++piece) {
    auto x = read_in_pieces(bytes, piece, 8'192, 1'000);
    ASSERT_EQ(x.reader.state(), request_reader::progress::complete) << piece;
    EXPECT_EQ(x.unconsumed, "GET");
    EXPECT_TRUE(x.reader.keeps_alive());
    const auto parsed = x.reader.take_request();
    EXPECT_EQ(parsed.method, "POST");
    EXPECT_EQ(parsed.path, "/a b");
    EXPECT_EQ(parsed.query, "c=%20d");
    EXPECT_EQ(parsed.body, "abcdefgh");
    EXPECT_EQ(parsed.field("x-ONE"), "1");
    EXPECT_EQ(parsed.field("X-Late"), "");
  }
}

TEST(request_reader, skips_the_body_if_bodies_are_disabled) {
  const auto x = read_all("POST / HTTP/1.1\r\nContent-Length: 1000000000\r\n\r\nabc", 8'192, 0);
  EXPECT_EQ(x.reader.state(), request_reader::progress::complete);
  EXPECT_FALSE(x.reader.keeps_alive());
  EXPECT_TRUE(read_all("GET / HTTP/1.1\r\n\r\n", 8'192, 0).reader.keeps_alive());
}

TEST(request_reader, applies_http_1_0_defaults) {
  auto x = read_all("GET / HTTP/1.0\r\n\r\n");
  EXPECT_FALSE(x.reader.keeps_alive());
  EXPECT_FALSE(x.reader.supports_chunks());
  EXPECT_TRUE(read_all("GET / HTTP/1.0\r\nConnection: keep-alive\r\n\r\n").reader.keeps_alive());
  EXPECT_FALSE(read_all("GET / HTTP/1.1\r\nConnection: close\r\n\r\n").reader.keeps_alive());
}

TEST(request_reader, accepts_absolute_request_targets) {
  EXPECT_EQ(read_all("GET http://host:80/a?b HTTP/1.1\r\n\r\n").reader.take_request().path, "/a");
  EXPECT_EQ(read_all("GET http://host HTTP/1.1\r\n\r\n").reader.take_request().path, "/");
  EXPECT_EQ(read_all("GET /a?b=http://c/d HTTP/1.1\r\n\r\n").reader.take_request().path, "/a");
}

TEST(request_reader, asks_for_100_continue_once) {
  auto x = read_all("POST / HTTP/1.1\r\nExpect: 100-continue\r\nContent-Length: 3\r\n\r\n");
  EXPECT_TRUE(x.reader.should_send_100_continue());
  EXPECT_FALSE(x.reader.should_send_100_continue());
  EXPECT_EQ(x.reader.consume("abc"), 3u);
  EXPECT_EQ(x.reader.state(), request_reader::progress::complete);
}

TEST(request_reader, enforces_size_limits) {
  const auto head = [](std::size_t bytes) {
    const std::string begin = "GET / HTTP/1.1\r\nX: ";
    return begin + std::string(bytes - begin.size() - 4, 'x') + "\r\n\r\n";
  };
  EXPECT_EQ(error_status_of(head(8'192)), 0);
  EXPECT_EQ(error_status_of(head(8'193)), 431);
  EXPECT_EQ(error_status_of("GET /" + std::string(8'192, 'a')), 431);
  EXPECT_EQ(error_status_of("POST / HTTP/1.1\r\nContent-Length: 1000\r\n\r\n"), 0);
  EXPECT_EQ(error_status_of("POST / HTTP/1.1\r\nContent-Length: 1001\r\n\r\n"), 413);
  const std::string in_chunks = "POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n";
  EXPECT_EQ(error_status_of(in_chunks + "3E8\r\n" + std::string(1'000, 'x') + "\r\n1\r\n"), 413);
  EXPECT_EQ(error_status_of(in_chunks + "1;" + std::string(8'192, 'x')), 431);
  EXPECT_EQ(error_status_of(in_chunks + "0\r\nX: " + std::string(8'192, 'x')), 431);
  EXPECT_EQ(error_status_of(in_chunks + "0\r\n" + std::string(8'192, 'x')), 431)
    << "no room for its end";
}

TEST(request_reader, rejects_ambiguous_framing) {
  for (const auto* fields :
       {"Content-Length: 3\r\nTransfer-Encoding: chunked", "Content-Length: 3\r\nContent-Length: 4",
        "Transfer-Encoding: gzip", "Transfer-Encoding: gzip, chunked",
        "Transfer-Encoding: chunked, gzip", "Content-Length: +3", "Content-Length: 3x",
        "Content-Length : 3", "No colon"})
    EXPECT_EQ(error_status_of(std::string{"POST / HTTP/1.1\r\n"} + fields + "\r\n\r\nabc"), 400)
      << fields;
  EXPECT_EQ(error_status_of("POST / HTTP/1.1\r\nExpect: a miracle\r\n\r\n"), 417);
}

TEST(request_reader, rejects_a_bare_line_feed_in_the_trailer) {
  EXPECT_EQ(error_status_of("POST / HTTP/1.1\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\n"
                            "GET / HTTP/1.1\r\n\r\n"),
            400);
}

TEST(response_headers, prevent_header_injection) {
  const auto head = format_response_head(
    {200, "text/plain\r\nX: 1", {}, {{"A", "1\r\n\r\nHTTP/1.1 200"}}}, body_framing::by_length, 0,
    true);
  EXPECT_THAT(head, HasSubstr("\r\nContent-Type: text/plain  X: 1\r\n"));
  EXPECT_EQ(head.find("\r\n\r\n"), head.size() - 4);
}

TEST(chunks, have_their_size_in_front) {
  EXPECT_EQ(encode_chunk({}), "0\r\n\r\n");
  EXPECT_EQ(encode_chunk("abc"), "3\r\nabc\r\n");
  EXPECT_EQ(encode_chunk(std::string(4'096, 'x')).substr(0, 6), "1000\r\n");
}

} // namespace

} // namespace quorate::web
