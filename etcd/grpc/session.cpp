#include "etcd/grpc/session.hpp"

#include "etcd/dispatch.hpp"

#include <nghttp2/nghttp2.h>

#include <algorithm>
#include <array>
#include <charconv>
#include <chrono>
#include <cstring>
#include <deque>
#include <optional>
#include <unordered_map>
#include <utility>

namespace quorate::etcd {

namespace {

/// Of one connection: many services watch thousands of prefixes by a single one.
constexpr std::uint32_t calls_max = 100'000;
/// A client may cancel all its calls at once, and then as many as it could have had answered. By
/// default, nghttp2 ends the connection after a thousand.
[[maybe_unused]] constexpr std::uint64_t resets_per_second_max = 100'000;
/// How much a client may send before the server has read it, by one call and by all: the longest
/// request has to fit.
constexpr std::uint32_t call_window = 2U << 20;
constexpr std::int32_t connection_window = 16 << 20;
/// Of the headers of a call; clients send some hundred bytes.
constexpr std::uint32_t headers_bytes_max = 16U << 10;

nghttp2_nv field(std::string_view name, std::string_view value) {
  // nghttp2 copies them, and takes them as if it wrote there.
  const auto bytes = [](std::string_view x) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(x.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

/// The form of `grpc-message`: `%`, and all that isn't printable ASCII, as `%25` and the like.
std::string percent_encoded(std::string_view text) {
  constexpr std::string_view digits = "0123456789ABCDEF";
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte >= 0x20 && byte < 0x7F && c != '%') {
      out += c;
      continue;
    }
    out += '%';
    out += digits[byte >> 4U];
    out += digits[byte & 0xFU];
  }
  return out;
}

/// With the texts of gRPC's own servers.
outcome unknown_method(const std::string& path) {
  const auto slash = path.rfind('/');
  if (slash == std::string::npos || slash == 0)
    return {status_code::unimplemented, "malformed method name: \"" + path + '"'};
  return {status_code::unimplemented,
          "unknown method " + path.substr(slash + 1) + " for service " + path.substr(1, slash - 1)};
}

/// Up to eight digits, and a letter for their unit. What isn't that, or a day and more, is no
/// limit.
std::chrono::steady_clock::time_point deadline_in(std::string_view timeout) {
  constexpr std::string_view units = "numSMH";
  constexpr double seconds_of[] = {1e-9, 1e-6, 1e-3, 1, 60, 3'600};
  std::uint32_t count = 0;
  const auto* const end = timeout.data() + timeout.size();
  const auto read = std::from_chars(timeout.data(), end, count);
  const auto unit = read.ec == std::errc{} && read.ptr + 1 == end ? units.find(*read.ptr)
                                                                  : std::string_view::npos;
  const std::chrono::duration<double> left{unit < units.size() ? count * seconds_of[unit] : 1e9};
  return left < std::chrono::hours{24}
           ? std::chrono::steady_clock::now() + std::chrono::ceil<std::chrono::nanoseconds>(left)
           : std::chrono::steady_clock::time_point::max();
}

struct queued_message {
  std::string bytes;
  std::function<void(bool arrived)> on_sent;
};

struct call {
  grpc_request request;
  std::size_t header_bytes = 0;
  bool is_grpc = false;
  std::shared_ptr<grpc_listener> listener;

  bool is_begun = false;    ///< The headers of the response were submitted.
  bool is_deferred = false; ///< nghttp2 waits to be told that there are more messages.
  std::deque<queued_message> messages;
  std::size_t sent = 0; ///< Of the first message.
  std::optional<outcome> result;
};

} // namespace

class grpc_session::state {
public:
  explicit state(call_handler on_call) : on_call_(std::move(on_call)) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data_chunk);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_option* options = nullptr;
    nghttp2_option_new(&options);
    nghttp2_option_set_no_closed_streams(options, 1); // They would be kept for priorities only.
    // Some clients send a whole URL as `:authority`, which nghttp2 would refuse.
    nghttp2_option_set_no_http_messaging(options, 1);
#ifdef QUORATE_NGHTTP2_LIMITS_RESETS
    nghttp2_option_set_stream_reset_rate_limit(options, calls_max, resets_per_second_max);
#endif
    nghttp2_session_server_new2(&session_, callbacks, this, options);
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    const std::array<nghttp2_settings_entry, 3> settings{{
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, calls_max},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, call_window},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, headers_bytes_max},
    }};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, connection_window);
  }

  ~state() {
    nghttp2_session_del(session_); // Calls nothing.
  }

  state(const state&) = delete;
  state& operator=(const state&) = delete;

  bool receive(std::string_view bytes) {
    return nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                    bytes.size())
           >= 0;
  }

  std::string output(std::size_t bytes) {
    std::string out;
    while (out.size() < bytes) {
      const std::uint8_t* some = nullptr;
      const auto length = nghttp2_session_mem_send(session_, &some);
      if (length <= 0)
        break;
      out.append(reinterpret_cast<const char*>(some), static_cast<std::size_t>(length));
    }
    return out;
  }

  bool is_over() const noexcept {
    return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
  }

  std::size_t open_calls() const noexcept {
    return calls_.size();
  }

  void send(std::int32_t number, std::string message, std::function<void(bool arrived)> on_sent) {
    auto* found = find(number);
    if (found == nullptr || found->result) {
      if (on_sent)
        on_sent(false);
      return;
    }
    found->messages.push_back({std::move(message), std::move(on_sent)});
    resume(number, *found);
  }

  void end(std::int32_t number, const outcome& result) {
    auto* found = find(number);
    if (found == nullptr || found->result)
      return;
    found->result = result;
    if (found->is_begun || !found->messages.empty())
      resume(number, *found);
    else
      refuse(number, result);
  }

  void reset(std::int32_t number) {
    if (find(number) != nullptr)
      nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, number, NGHTTP2_INTERNAL_ERROR);
  }

  void send_goaway() {
    nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                          nghttp2_session_get_last_proc_stream_id(session_), NGHTTP2_NO_ERROR,
                          nullptr, 0);
  }

  void close() {
    for (auto& [number, each] : std::exchange(calls_, {}))
      close_call(each);
  }

private:
  static state& of(void* me) noexcept {
    return *static_cast<state*>(me);
  }

  call* find(std::int32_t number) {
    const auto found = calls_.find(number);
    return found != calls_.end() ? &found->second : nullptr;
  }

  static void close_call(call& closed) {
    for (auto& each : std::exchange(closed.messages, {}))
      if (each.on_sent)
        each.on_sent(false);
    if (const auto listener = std::exchange(closed.listener, nullptr))
      listener->on_closed();
  }

  // -- output

  void resume(std::int32_t number, call& opened) {
    if (std::exchange(opened.is_deferred, false))
      nghttp2_session_resume_data(session_, number);
    if (std::exchange(opened.is_begun, true))
      return;
    const std::array head{field(":status", "200"), field("content-type", "application/grpc")};
    nghttp2_data_provider from{};
    from.source.ptr = &opened; // Its address is stable: `calls_` moves no element.
    from.read_callback = read;
    nghttp2_submit_response(session_, number, head.data(), head.size(), &from);
  }

  /// Sends the result as headers, without a body.
  void refuse(std::int32_t number, const outcome& result) {
    const auto status = std::to_string(static_cast<int>(result.code));
    const auto message = percent_encoded(result.message);
    const std::array head{field(":status", "200"), field("content-type", "application/grpc"),
                          field("grpc-status", status), field("grpc-message", message)};
    nghttp2_submit_response(session_, number, head.data(), message.empty() ? 3 : 4, nullptr);
  }

  static void submit_end(nghttp2_session* session, std::int32_t number, const outcome& result) {
    const auto status = std::to_string(static_cast<int>(result.code));
    const auto message = percent_encoded(result.message);
    const std::array trailers{field("grpc-status", status), field("grpc-message", message)};
    nghttp2_submit_trailer(session, number, trailers.data(), message.empty() ? 1 : 2);
  }

  static ssize_t read(nghttp2_session* session, std::int32_t number, std::uint8_t* to,
                      std::size_t bytes, std::uint32_t* flags, nghttp2_data_source* from, void*) {
    auto& opened = *static_cast<call*>(from->ptr);
    std::size_t out = 0;
    while (out < bytes && !opened.messages.empty()) {
      auto& first = opened.messages.front();
      const auto some = std::min(bytes - out, first.bytes.size() - opened.sent);
      std::memcpy(to + out, first.bytes.data() + opened.sent, some);
      out += some;
      opened.sent += some;
      if (opened.sent < first.bytes.size())
        break;
      const auto on_sent = std::move(first.on_sent);
      opened.messages.pop_front();
      opened.sent = 0;
      if (on_sent)
        on_sent(true);
    }
    if (!opened.messages.empty())
      return static_cast<ssize_t>(out);
    if (opened.result) {
      *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
      submit_end(session, number, *opened.result);
    } else if (out == 0) {
      opened.is_deferred = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    return static_cast<ssize_t>(out);
  }

  // -- input

  static bool opens_call(const nghttp2_frame* frame) {
    return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
  }

  static int on_begin(nghttp2_session*, const nghttp2_frame* frame, void* me) {
    if (opens_call(frame))
      of(me).calls_.try_emplace(frame->hd.stream_id);
    return 0;
  }

  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_bytes, const std::uint8_t* value, std::size_t value_bytes,
                       std::uint8_t, void* me) {
    auto* found = opens_call(frame) ? of(me).find(frame->hd.stream_id) : nullptr;
    if (found == nullptr)
      return 0;
    const std::string_view field_name{reinterpret_cast<const char*>(name), name_bytes};
    const std::string_view field_value{reinterpret_cast<const char*>(value), value_bytes};
    found->header_bytes += field_name.size() + field_value.size();
    if (found->header_bytes > headers_bytes_max)
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE; // Resets it.
    if (field_name == ":path")
      found->request.method = field_value;
    else if (field_name == "content-type")
      found->is_grpc = field_value.substr(0, 16) == "application/grpc";
    else if (field_name == "hasleader")
      found->request.needs_leader = field_value == "true";
    else if (field_name == "grpc-timeout")
      found->request.deadline = deadline_in(field_value);
    else if (field_name == "token"
             || (field_name == "authorization" && found->request.token.empty()))
      found->request.token = token_in(field_value);
    return 0;
  }

  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* me) {
    if (opens_call(frame))
      of(me).open(frame->hd.stream_id);
    const bool is_last = (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA)
                         && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    auto* found = is_last ? of(me).find(frame->hd.stream_id) : nullptr;
    if (found != nullptr && found->listener)
      found->listener->on_half_close();
    return 0;
  }

  void open(std::int32_t number) {
    auto* found = find(number);
    if (found == nullptr)
      return;
    if (!found->is_grpc) {
      found->result.emplace();
      const std::array head{field(":status", "415")};
      nghttp2_submit_response(session_, number, head.data(), head.size(), nullptr);
      return;
    }
    const auto method = found->request.method;
    found->listener = on_call_(number, std::move(found->request));
    if (found->listener)
      return;
    end(number, unknown_method(method));
  }

  static int on_data_chunk(nghttp2_session*, std::uint8_t, std::int32_t number,
                           const std::uint8_t* bytes, std::size_t length, void* me) {
    auto* found = of(me).find(number);
    if (found != nullptr && found->listener)
      found->listener->on_data({reinterpret_cast<const char*>(bytes), length});
    return 0;
  }

  /// A call that is answered before its client has sent everything would stay open until that ends
  /// it, too.
  static int on_frame_sent(nghttp2_session* session, const nghttp2_frame* frame, void*) {
    const bool is_last = frame->hd.type == NGHTTP2_HEADERS
                         && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (is_last && nghttp2_session_get_stream_remote_close(session, frame->hd.stream_id) == 0)
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_NO_ERROR);
    return 0;
  }

  static int on_close(nghttp2_session*, std::int32_t number, std::uint32_t, void* me) {
    if (auto over = of(me).calls_.extract(number))
      close_call(over.mapped());
    return 0;
  }

  const call_handler on_call_;
  nghttp2_session* session_ = nullptr;
  std::unordered_map<std::int32_t, call> calls_;
};

grpc_session::grpc_session(call_handler on_call)
  : state_(std::make_unique<state>(std::move(on_call))) {
  // nop
}

grpc_session::~grpc_session() = default;

bool grpc_session::receive(std::string_view bytes) {
  return state_->receive(bytes);
}

std::string grpc_session::output(std::size_t bytes) {
  return state_->output(bytes);
}

bool grpc_session::is_over() const noexcept {
  return state_->is_over();
}

std::size_t grpc_session::open_calls() const noexcept {
  return state_->open_calls();
}

void grpc_session::send(std::int32_t call, std::string message,
                        std::function<void(bool arrived)> on_sent) {
  state_->send(call, std::move(message), std::move(on_sent));
}

void grpc_session::end(std::int32_t call, const outcome& result) {
  state_->end(call, result);
}

void grpc_session::reset(std::int32_t call) {
  state_->reset(call);
}

void grpc_session::send_goaway() {
  state_->send_goaway();
}

void grpc_session::close() {
  state_->close();
}

} // namespace quorate::etcd
