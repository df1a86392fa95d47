#include "tests/support/http_client.hpp"

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <sys/socket.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>

namespace quorate::web {

namespace {

constexpr std::chrono::seconds read_timeout{30};

std::string to_lower_case(std::string x) {
  std::transform(x.begin(), x.end(), x.begin(),
                 [](unsigned char c) { return static_cast<char>(std::tolower(c)); });
  return x;
}

std::map<std::string, std::string> parse_headers(std::string_view head) {
  std::map<std::string, std::string> out;
  for (auto line = head.find("\r\n"); line != std::string_view::npos;) {
    const auto next = head.find("\r\n", line + 2);
    const auto header = head.substr(line + 2,
                                    next == std::string_view::npos ? next : next - line - 2);
    const auto colon = header.find(": ");
    if (colon != std::string_view::npos)
      out[to_lower_case(std::string{header.substr(0, colon)})] = header.substr(colon + 2);
    line = next;
  }
  return out;
}

} // namespace

http_client::http_client(const std::string& address) {
  const auto colon = address.rfind(':');
  sockaddr_in target{};
  target.sin_family = AF_INET;
  target.sin_port = htons(static_cast<std::uint16_t>(std::stoi(address.substr(colon + 1))));
  inet_pton(AF_INET, address.substr(0, colon).c_str(), &target.sin_addr);
  socket_ = ::socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
  const int yes = 1; // Without TCP_NODELAY, a second packet waits 40 ms for a delayed ACK.
  static_cast<void>(::setsockopt(socket_, IPPROTO_TCP, TCP_NODELAY, &yes, sizeof yes));
  if (::connect(socket_, reinterpret_cast<const sockaddr*>(&target), sizeof target) != 0)
    ::close(std::exchange(socket_, -1));
}

http_client::~http_client() {
  if (socket_ >= 0)
    ::close(socket_);
}

void http_client::send(std::string_view bytes) const {
  while (!bytes.empty()) {
    const auto sent = ::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent < 0 && errno == EINTR)
      continue;
    if (sent <= 0)
      return;
    bytes.remove_prefix(static_cast<std::size_t>(sent));
  }
}

void http_client::send_nonblocking(std::string_view bytes) const {
  // Best effort: the peer may have stopped reading.
  static_cast<void>(::send(socket_, bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT));
}

void http_client::shutdown_output() const {
  ::shutdown(socket_, SHUT_WR);
}

bool http_client::read_more(std::chrono::milliseconds timeout) {
  pollfd readable{socket_, POLLIN, 0};
  if (is_eof_ || ::poll(&readable, 1, static_cast<int>(timeout.count())) <= 0)
    return false;
  std::array<char, 65'536> piece{};
  const auto got = ::recv(socket_, piece.data(), piece.size(), 0);
  is_eof_ = got <= 0;
  input_buffer_.append(piece.data(), static_cast<std::size_t>(std::max<ssize_t>(got, 0)));
  return !is_eof_;
}

std::string http_client::read_some(std::size_t bytes_max, std::chrono::milliseconds timeout) {
  if (input_buffer_.empty())
    read_more(timeout);
  auto out = input_buffer_.substr(0, bytes_max);
  input_buffer_.erase(0, out.size());
  return out;
}

bool http_client::wait_until_closed(std::chrono::milliseconds timeout) {
  const auto until = std::chrono::steady_clock::now() + timeout;
  while (!is_eof_) {
    const auto left = until - std::chrono::steady_clock::now();
    if (left <= left.zero() || !read_more(std::chrono::ceil<std::chrono::milliseconds>(left)))
      break;
    input_buffer_.clear();
  }
  return is_eof_;
}

bool http_client::read_chunks(std::string& body) {
  for (;;) {
    auto line = input_buffer_.find("\r\n");
    while (line == std::string::npos) {
      if (!read_more(read_timeout))
        return false;
      line = input_buffer_.find("\r\n");
    }
    const auto size = std::strtoul(input_buffer_.c_str(), nullptr, 16);
    while (input_buffer_.size() < line + size + 4)
      if (!read_more(read_timeout))
        return false;
    body += input_buffer_.substr(line + 2, size);
    input_buffer_.erase(0, line + size + 4);
    if (size == 0)
      return true;
  }
}

std::optional<received_response> http_client::read_response(bool is_head) {
  std::size_t end = 0;
  while ((end = input_buffer_.find("\r\n\r\n")) == std::string::npos)
    if (!read_more(read_timeout))
      return std::nullopt;
  received_response out;
  out.status = std::stoi(input_buffer_.substr(std::string_view{"HTTP/1.1 "}.size(), 3));
  out.fields = parse_headers(std::string_view{input_buffer_}.substr(0, end));
  input_buffer_.erase(0, end + 4);
  if (is_head || out.status < 200 || out.status == 204)
    return out;
  if (out.field("transfer-encoding") == "chunked")
    return read_chunks(out.body) ? std::optional{out} : std::nullopt;
  if (out.fields.count("content-length") == 0) {
    while (read_more(read_timeout))
      continue;
    out.body = std::exchange(input_buffer_, {});
    return out;
  }
  const auto size = std::strtoul(out.field("content-length").c_str(), nullptr, 10);
  while (input_buffer_.size() < size)
    if (!read_more(read_timeout))
      return std::nullopt;
  out.body = input_buffer_.substr(0, size);
  input_buffer_.erase(0, size);
  return out;
}

std::optional<received_response> http_client::send_request(
  const std::string& method, const std::string& path, const std::string& body,
  const std::vector<std::pair<std::string, std::string>>& fields) {
  auto head = method + ' ' + path + " HTTP/1.1\r\nHost: localhost\r\n";
  for (const auto& [name, value] : fields)
    head.append(name).append(": ").append(value).append("\r\n");
  if (!body.empty())
    head += "Content-Length: " + std::to_string(body.size()) + "\r\n";
  send(head + "\r\n");
  send(body); // In a separate packet, as many clients do.
  return read_response(method == "HEAD");
}

std::optional<received_response> get(const std::string& address, const std::string& path) {
  http_client client{address};
  return client.is_connected() ? client.get(path) : std::nullopt;
}

} // namespace quorate::web
