// Confines Boost.Beast's HTTP parser to this file.
#include "service/http/http1.hpp"

#include "runtime/base/private_boost.hpp"
#include "runtime/base/text/percent.hpp"
#include "runtime/base/text/utc.hpp"
#include "service/http/ascii.hpp"
#include "service/http/body_reader.hpp"

#include <boost/beast/http/basic_parser.hpp>
#include <boost/beast/http/status.hpp>
#include <boost/version.hpp>

#include <algorithm>
#include <array>
#include <ctime>
#include <format>
#include <optional>
#include <utility>

namespace quorate::web {

namespace {

namespace http = boost::beast::http;
using boost::beast::error_code;
using beast_view = boost::beast::string_view;

std::string_view to_string_view(beast_view x) noexcept {
  return {x.data(), x.size()};
}

/// Splits a request target into path and query. Also accepts the absolute form, `http://host/path`.
void parse_request_target(std::string_view target, request& parsed) {
  if (const auto scheme = target.find("://");
      scheme != std::string_view::npos && target[0] != '/') {
    const auto path = target.find_first_of("/?", scheme + 3);
    target = path == std::string_view::npos ? "/" : target.substr(path);
  }
  const auto mark = target.find('?');
  parsed.path = base::percent_decoded(target.substr(0, mark));
  if (mark != std::string_view::npos)
    parsed.query = target.substr(mark + 1);
}

/// Appends a header. Replaces line breaks with spaces, to prevent header injection and response
/// splitting.
void append_header(std::string& out, std::string_view name, std::string_view value) {
  const auto from = out.size();
  out.append(name).append(": ").append(value);
  std::replace_if(
    out.begin() + static_cast<std::ptrdiff_t>(from), out.end(),
    [](char x) { return x == '\r' || x == '\n' || x == '\0'; }, ' ');
  out += "\r\n";
}

std::string current_http_date() {
  return base::format_utc(std::time(nullptr), "%a, %d %b %Y %H:%M:%S GMT");
}

} // namespace

std::string_view find_header(const headers& fields, std::string_view name) noexcept {
  for (const auto& [key, value] : fields)
    if (equals_ignoring_case(key, name))
      return value;
  return {};
}

// -- requests

/// Beast parses the headers, and `body_reader` the body, because client input can trigger
/// assertions in the chunk parser of Boost 1.74.
class request_reader::parser final : public http::basic_parser<true> {
public:
  parser(std::size_t head_bytes_max, std::size_t body_bytes_max)
    : head_bytes_max_(head_bytes_max),
      body_bytes_max_(body_bytes_max) {
    header_limit(static_cast<std::uint32_t>(head_bytes_max));
    skip(true); // Beast must not parse the body.
  }

  std::size_t consume(std::string_view bytes) {
    std::size_t used = 0;
    while (progress_ == progress::incomplete && !body_ && used < bytes.size()) {
      const auto count = consume_head(bytes.substr(used));
      if (count == 0)
        break;
      used += count;
    }
    if (progress_ == progress::incomplete && body_) {
      used += body_->consume(bytes.substr(used), request.body);
      check_body();
    }
    return used;
  }

  bool should_send_100_continue() {
    const bool out = expects_continue_ && progress_ == progress::incomplete && body_
                     && request.body.empty();
    expects_continue_ = expects_continue_ && !out;
    return out;
  }

  std::size_t budgeted_bytes(std::size_t unconsumed) const {
    const auto charge = [](std::size_t bytes) {
      return bytes > unbudgeted_body_bytes_max ? bytes : 0;
    };
    if (!is_header_done())
      return charge(head_bytes_ + unconsumed) != 0 ? head_bytes_max_ : 0;
    const auto body_bytes = progress_ == progress::complete ? request.body.size()
                                                            : expected_body_bytes();
    return charge(head_bytes_) + charge(body_bytes);
  }

  std::size_t expected_body_bytes() const {
    if (!body_)
      return 0;
    if (!chunked())
      return static_cast<std::size_t>(content_length().value_or(0));
    return request.body.size() > unbudgeted_body_bytes_max ? body_bytes_max_ : request.body.size();
  }

  bool has_unread_body() const {
    return body_bytes_max_ == 0 && (chunked() || content_length().value_or(0) > 0);
  }

  progress progress_ = progress::incomplete;
  web::request request;
  int status = 0;
  std::string error_message;
  int version = 11;

private:
  /// Returns the number of bytes consumed, or 0 if more input is needed.
  std::size_t consume_head(std::string_view bytes) {
    error_code problem;
    const auto count = put({bytes.data(), bytes.size()}, problem);
    head_bytes_ += count;
    const auto waits = problem == http::error::need_more;
    if (head_bytes_ > head_bytes_max_ || problem == http::error::header_limit
        || (waits && head_bytes_ + bytes.size() - count >= head_bytes_max_))
      fail_with_status(431);
    else if (problem && !waits)
      fail_with_status(status == 0 ? 400 : status);
    else if (is_done())
      on_headers_complete();
    return count;
  }

  void on_headers_complete() {
    if (body_bytes_max_ == 0) {
      progress_ = progress::complete;
      return;
    }
    body_.emplace(chunked() ? std::nullopt : std::optional{content_length().value_or(0)},
                  body_bytes_max_, head_bytes_max_);
    check_body();
  }

  void check_body() {
    if (body_->error_status() != 0)
      fail_with_status(body_->error_status());
    else if (body_->is_complete())
      progress_ = progress::complete;
  }

  void fail_with_status(int with_status) {
    progress_ = progress::invalid;
    status = with_status;
    if (status == 431)
      error_message = "The request is longer than " + std::to_string(head_bytes_max_) + " bytes.";
    else if (status == 413)
      error_message = "The body is longer than " + std::to_string(body_bytes_max_) + " bytes.";
    else if (status == 417)
      error_message = "Only 100-continue can be expected here.";
    else
      error_message = "This isn't an HTTP request.";
  }

  void on_request_impl(http::verb, beast_view method, beast_view target, int http_version,
                       error_code&) override {
    request.method = to_string_view(method);
    parse_request_target(to_string_view(target), request);
    version = http_version;
  }

  void on_field_impl(http::field name, beast_view written, beast_view value,
                     error_code& problem) override {
    if (name == http::field::transfer_encoding
        && !equals_ignoring_case(to_string_view(value), "chunked")) {
      // With an unknown encoding, the body would be parsed as the next request.
      problem = http::error::bad_transfer_encoding;
    } else if (name == http::field::expect) {
      expects_continue_ = equals_ignoring_case(to_string_view(value), "100-continue");
      if (!expects_continue_) {
        status = 417;
        problem = http::error::bad_value;
      }
    }
    request.fields.emplace_back(to_string_view(written), to_string_view(value));
  }

  void on_response_impl(int, beast_view, int, error_code&) override {
    // Only called when parsing responses.
  }
  void on_header_impl(error_code&) override {
    // `consume_head` detects the end of the headers itself.
  }
  void on_finish_impl(error_code&) override {
    // nop
  }
  // The functions below are never called, because the body is skipped.
  void on_body_init_impl(const boost::optional<std::uint64_t>&, error_code&) override {
    // nop
  }
  std::size_t on_body_impl(beast_view piece, error_code&) override {
    return piece.size();
  }
#if BOOST_VERSION >= 109000
  void on_trailer_field_impl(http::field, beast_view, beast_view, error_code&) override {
    // nop
  }
#endif
  void on_chunk_header_impl(std::uint64_t, beast_view, error_code&) override {
    // nop
  }
  std::size_t on_chunk_body_impl(std::uint64_t, beast_view piece, error_code&) override {
    return piece.size();
  }

  const std::size_t head_bytes_max_;
  const std::size_t body_bytes_max_;
  std::size_t head_bytes_ = 0; ///< Header bytes parsed so far.
  std::optional<body_reader> body_;
  bool expects_continue_ = false;
};

request_reader::request_reader(std::size_t head_bytes_max, std::size_t body_bytes_max)
  : parser_(std::make_unique<parser>(head_bytes_max, body_bytes_max)) {
  // nop
}

request_reader::request_reader(request_reader&&) noexcept = default;
request_reader& request_reader::operator=(request_reader&&) noexcept = default;
request_reader::~request_reader() = default;

std::size_t request_reader::consume(std::string_view bytes) {
  return parser_->consume(bytes);
}

request_reader::progress request_reader::state() const noexcept {
  return parser_->progress_;
}

std::size_t request_reader::budgeted_bytes(std::size_t unconsumed) const {
  return parser_->budgeted_bytes(unconsumed);
}

bool request_reader::should_send_100_continue() {
  return parser_->should_send_100_continue();
}

int request_reader::error_status() const noexcept {
  return parser_->status;
}

const std::string& request_reader::error_message() const noexcept {
  return parser_->error_message;
}

request request_reader::take_request() {
  return std::move(parser_->request);
}

bool request_reader::keeps_alive() const noexcept {
  return parser_->keep_alive() && !parser_->has_unread_body();
}

bool request_reader::supports_chunks() const noexcept {
  return parser_->version >= 11;
}

// -- responses

bool status_allows_body(int status) noexcept {
  return status >= 200 && status != 204 && status != 304; // RFC 9110, section 6.4.1.
}

std::string format_response_head(const response& reply, body_framing framing,
                                 std::size_t body_bytes, bool keeps_alive) {
  const auto reason = http::obsolete_reason(
    http::int_to_status(static_cast<unsigned>(reply.status)));
  std::string out = "HTTP/1.1 " + std::to_string(reply.status) + ' ';
  out.append(reason.data(), reason.size()).append("\r\n");
  append_header(out, "Date", current_http_date());
  append_header(out, "Connection", keeps_alive ? "keep-alive" : "close");
  if (status_allows_body(reply.status)) {
    append_header(out, "Content-Type", reply.content_type);
    if (framing == body_framing::by_length)
      append_header(out, "Content-Length", std::to_string(body_bytes));
    else if (framing == body_framing::by_chunks)
      append_header(out, "Transfer-Encoding", "chunked");
  }
  for (const auto& [name, value] : reply.fields)
    append_header(out, name, value);
  return out += "\r\n";
}

std::string encode_chunk(std::string_view bytes) {
  return std::format("{:x}\r\n{}\r\n", bytes.size(), bytes);
}

} // namespace quorate::web
