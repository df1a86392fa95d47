#include "service/etcd/grpc/session.hpp"

#include "runtime/base/text/percent.hpp"
#include "service/etcd/dispatch.hpp"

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

/// Maximum number of streams per connection. It is high because many services watch thousands of
/// prefixes over one connection.
constexpr std::uint32_t concurrent_streams_max = 100'000;
/// Rate limit for stream resets, high enough for a client to cancel RPCs as fast as they could be
/// served. By default, nghttp2 closes the connection after a burst of 1,000 resets.
[[maybe_unused]] constexpr std::uint64_t resets_per_second_max = 100'000;
/// The flow-control window of a new stream, which bounds the input of a request that waits for the
/// budget. This is HTTP/2's default, which also applies until the client has received the settings.
constexpr std::uint32_t stream_window_bytes = 65'535;
/// The window of a unary RPC whose request is charged to the budget. The largest request must fit.
constexpr std::int32_t admitted_stream_window_bytes = 2 << 20;
constexpr std::int32_t connection_window_bytes = 16 << 20;
/// Header size limit per RPC; clients typically send a few hundred bytes.
constexpr std::uint32_t headers_bytes_max = 16U << 10;

nghttp2_nv make_header(std::string_view name, std::string_view value) {
  // nghttp2 takes non-const pointers, but only copies the data.
  const auto bytes = [](std::string_view x) {
    return const_cast<std::uint8_t*>(reinterpret_cast<const std::uint8_t*>(x.data()));
  };
  return {bytes(name), bytes(value), name.size(), value.size(), NGHTTP2_NV_FLAG_NONE};
}

/// Percent-encodes `%` and all bytes outside printable ASCII, as `grpc-message` requires.
std::string to_grpc_message(std::string_view text) {
  return base::percent_encoded(text, [](char x) { return x >= ' ' && x <= '~' && x != '%'; });
}

/// Returns the error for an unknown method, with the same message as standard gRPC servers.
outcome unknown_method_error(const std::string& path) {
  const auto slash = path.rfind('/');
  if (slash == std::string::npos || slash == 0)
    return {status_code::unimplemented, "malformed method name: \"" + path + '"'};
  return {status_code::unimplemented,
          "unknown method " + path.substr(slash + 1) + " for service " + path.substr(1, slash - 1)};
}

/// Parses `grpc-timeout`: up to eight digits and a unit letter. Malformed values and timeouts of a
/// day or more mean no deadline.
std::chrono::steady_clock::time_point parse_deadline(std::string_view timeout) {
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
  web::byte_reservation reserved;
};

struct rpc_state {
  grpc_request request;
  std::size_t header_bytes = 0;
  bool has_grpc_content_type = false;
  std::shared_ptr<grpc_listener> listener;
  std::size_t unacknowledged_bytes = 0; ///< Input for which the stream's window stays closed.
  web::transfer_progress input_progress;
  web::transfer_progress output_progress;

  bool headers_submitted = false; ///< True once the response headers were passed to nghttp2.
  /// True while nghttp2 has paused the stream to wait for more messages.
  bool is_output_deferred = false;
  std::deque<queued_message> outgoing_messages;
  std::size_t front_message_sent_bytes = 0; ///< Bytes of the first queued message already sent.
  std::optional<outcome> final_status;
};

} // namespace

class grpc_session::state {
public:
  explicit state(rpc_handler on_rpc) : on_rpc_(std::move(on_rpc)) {
    nghttp2_session_callbacks* callbacks = nullptr;
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data_chunk);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_frame_sent);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_option* options = nullptr;
    nghttp2_option_new(&options);
    // nghttp2 retains closed streams only for priorities, which are unused.
    nghttp2_option_set_no_closed_streams(options, 1);
    // Some clients send a whole URL as `:authority`, which nghttp2 would refuse.
    nghttp2_option_set_no_http_messaging(options, 1);
    nghttp2_option_set_no_auto_window_update(options, 1);
#ifdef QUORATE_NGHTTP2_LIMITS_RESETS
    nghttp2_option_set_stream_reset_rate_limit(options, concurrent_streams_max,
                                               resets_per_second_max);
#endif
    nghttp2_session_server_new2(&session_, callbacks, this, options);
    nghttp2_option_del(options);
    nghttp2_session_callbacks_del(callbacks);
    const std::array<nghttp2_settings_entry, 3> settings{{
      {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, concurrent_streams_max},
      {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, stream_window_bytes},
      {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, headers_bytes_max},
    }};
    nghttp2_submit_settings(session_, NGHTTP2_FLAG_NONE, settings.data(), settings.size());
    nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, 0, connection_window_bytes);
  }

  ~state() {
    nghttp2_session_del(session_); // Invokes no callbacks.
  }

  state(const state&) = delete;
  state& operator=(const state&) = delete;

  bool receive(std::string_view bytes) {
    return nghttp2_session_mem_recv(session_, reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                    bytes.size())
           >= 0;
  }

  std::string take_output(std::size_t bytes) {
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

  bool is_finished() const noexcept {
    return nghttp2_session_want_read(session_) == 0 && nghttp2_session_want_write(session_) == 0;
  }

  std::size_t open_rpc_count() const noexcept {
    return rpcs_.size();
  }

  bool has_stalled_rpc(const web::stall_cutoffs& cutoffs) const {
    return std::any_of(rpcs_.begin(), rpcs_.end(), [&cutoffs](const auto& entry) {
      const auto& rpc = entry.second;
      return (input_state_of(rpc) == grpc_input_state::receiving
              && rpc.input_progress.is_stalled(cutoffs.request))
             || (!rpc.outgoing_messages.empty()
                 && rpc.output_progress.is_stalled(cutoffs.response));
    });
  }

  void resume_input(std::int32_t stream_id) {
    if (auto* found = find_rpc(stream_id)) {
      found->input_progress.restart();
      open_stream_window(stream_id, *found);
    }
  }

  void send(std::int32_t stream_id, std::string message, std::function<void(bool arrived)> on_sent,
            web::byte_reservation reserved) {
    auto* found = find_rpc(stream_id);
    if (found == nullptr || found->final_status) {
      if (on_sent)
        on_sent(false);
      return;
    }
    if (found->outgoing_messages.empty())
      found->output_progress.restart();
    found->output_progress.extend(message.size());
    found->outgoing_messages.push_back(
      {std::move(message), std::move(on_sent), std::move(reserved)});
    resume_output(stream_id, *found);
  }

  void finish(std::int32_t stream_id, const outcome& result) {
    auto* found = find_rpc(stream_id);
    if (found == nullptr || found->final_status)
      return;
    found->final_status = result;
    if (found->headers_submitted || !found->outgoing_messages.empty())
      resume_output(stream_id, *found);
    else
      send_trailers_only(stream_id, result);
  }

  void reset_stream(std::int32_t stream_id) {
    if (find_rpc(stream_id) != nullptr)
      nghttp2_submit_rst_stream(session_, NGHTTP2_FLAG_NONE, stream_id, NGHTTP2_INTERNAL_ERROR);
  }

  void send_goaway() {
    nghttp2_submit_goaway(session_, NGHTTP2_FLAG_NONE,
                          nghttp2_session_get_last_proc_stream_id(session_), NGHTTP2_NO_ERROR,
                          nullptr, 0);
  }

  void close() {
    for (auto& [stream_id, each] : std::exchange(rpcs_, {}))
      close_rpc(each);
  }

private:
  static state& from_user_data(void* user_data) noexcept {
    return *static_cast<state*>(user_data);
  }

  rpc_state* find_rpc(std::int32_t stream_id) {
    const auto found = rpcs_.find(stream_id);
    return found != rpcs_.end() ? &found->second : nullptr;
  }

  static void close_rpc(rpc_state& closed) {
    for (auto& each : std::exchange(closed.outgoing_messages, {}))
      if (each.on_sent)
        each.on_sent(false);
    if (const auto listener = std::exchange(closed.listener, nullptr))
      listener->on_closed();
  }

  // -- output

  void resume_output(std::int32_t stream_id, rpc_state& opened) {
    if (std::exchange(opened.is_output_deferred, false))
      nghttp2_session_resume_data(session_, stream_id);
    if (std::exchange(opened.headers_submitted, true))
      return;
    const std::array head{make_header(":status", "200"),
                          make_header("content-type", "application/grpc")};
    nghttp2_data_provider from{};
    from.source.ptr = &opened; // The address is stable: the map never moves its elements.
    from.read_callback = read_response_data;
    nghttp2_submit_response(session_, stream_id, head.data(), head.size(), &from);
  }

  /// Sends the result as headers, without a body.
  void send_trailers_only(std::int32_t stream_id, const outcome& result) {
    const auto status = std::to_string(static_cast<int>(result.code));
    const auto message = to_grpc_message(result.message);
    const std::array head{make_header(":status", "200"),
                          make_header("content-type", "application/grpc"),
                          make_header("grpc-status", status), make_header("grpc-message", message)};
    nghttp2_submit_response(session_, stream_id, head.data(), message.empty() ? 3 : 4, nullptr);
  }

  static void submit_trailers(nghttp2_session* session, std::int32_t stream_id,
                              const outcome& result) {
    const auto status = std::to_string(static_cast<int>(result.code));
    const auto message = to_grpc_message(result.message);
    const std::array trailers{make_header("grpc-status", status),
                              make_header("grpc-message", message)};
    nghttp2_submit_trailer(session, stream_id, trailers.data(), message.empty() ? 1 : 2);
  }

  // NOLINTNEXTLINE(readability-function-size): nghttp2 prescribes the parameters.
  static ssize_t read_response_data(nghttp2_session* session, std::int32_t stream_id,
                                    std::uint8_t* buffer, std::size_t bytes, std::uint32_t* flags,
                                    nghttp2_data_source* from, void*) {
    auto& opened = *static_cast<rpc_state*>(from->ptr);
    std::size_t out = 0;
    while (out < bytes && !opened.outgoing_messages.empty()) {
      auto& first = opened.outgoing_messages.front();
      const auto some = std::min(bytes - out, first.bytes.size() - opened.front_message_sent_bytes);
      // NOLINTNEXTLINE(bugprone-not-null-terminated-result): the bytes are not a C string.
      std::memcpy(buffer + out, first.bytes.data() + opened.front_message_sent_bytes, some);
      out += some;
      opened.output_progress.add(some);
      opened.front_message_sent_bytes += some;
      if (opened.front_message_sent_bytes < first.bytes.size())
        break;
      const auto on_sent = std::move(first.on_sent);
      opened.outgoing_messages.pop_front();
      opened.front_message_sent_bytes = 0;
      if (on_sent)
        on_sent(true);
    }
    if (!opened.outgoing_messages.empty())
      return static_cast<ssize_t>(out);
    if (opened.final_status) {
      *flags |= NGHTTP2_DATA_FLAG_EOF | NGHTTP2_DATA_FLAG_NO_END_STREAM;
      submit_trailers(session, stream_id, *opened.final_status);
    } else if (out == 0) {
      opened.is_output_deferred = true;
      return NGHTTP2_ERR_DEFERRED;
    }
    return static_cast<ssize_t>(out);
  }

  // -- input

  static grpc_input_state input_state_of(const rpc_state& rpc) {
    return rpc.listener ? rpc.listener->input_state() : grpc_input_state::idle;
  }

  void open_stream_window(std::int32_t stream_id, rpc_state& rpc) {
    const auto input = input_state_of(rpc);
    if (input == grpc_input_state::waiting)
      return;
    // Only a request that has filled a DATA frame of the default size is likely to need more.
    constexpr std::size_t large_input_bytes_min = 16'000;
    const auto bytes = std::exchange(rpc.unacknowledged_bytes, 0);
    nghttp2_session_consume_stream(session_, stream_id, bytes);
    if (input == grpc_input_state::receiving && bytes >= large_input_bytes_min
        && rpc.listener->is_unary())
      nghttp2_session_set_local_window_size(session_, NGHTTP2_FLAG_NONE, stream_id,
                                            admitted_stream_window_bytes);
  }

  static bool starts_rpc(const nghttp2_frame* frame) {
    return frame->hd.type == NGHTTP2_HEADERS && frame->headers.cat == NGHTTP2_HCAT_REQUEST;
  }

  static int on_begin_headers(nghttp2_session*, const nghttp2_frame* frame, void* user_data) {
    if (starts_rpc(frame))
      from_user_data(user_data).rpcs_.try_emplace(frame->hd.stream_id);
    return 0;
  }

  // NOLINTNEXTLINE(readability-function-size): nghttp2 prescribes the parameters.
  static int on_header(nghttp2_session*, const nghttp2_frame* frame, const std::uint8_t* name,
                       std::size_t name_bytes, const std::uint8_t* value, std::size_t value_bytes,
                       std::uint8_t, void* user_data) {
    auto* found = starts_rpc(frame) ? from_user_data(user_data).find_rpc(frame->hd.stream_id)
                                    : nullptr;
    if (found == nullptr)
      return 0;
    const std::string_view field_name{reinterpret_cast<const char*>(name), name_bytes};
    const std::string_view field_value{reinterpret_cast<const char*>(value), value_bytes};
    found->header_bytes += field_name.size() + field_value.size();
    if (found->header_bytes > headers_bytes_max)
      return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE; // Resets the stream.
    if (field_name == ":path")
      found->request.method = field_value;
    else if (field_name == "content-type")
      found->has_grpc_content_type = field_value.substr(0, 16) == "application/grpc";
    else if (field_name == "hasleader")
      found->request.needs_leader = field_value == "true";
    else if (field_name == "grpc-timeout")
      found->request.deadline = parse_deadline(field_value);
    else if (field_name == "token"
             || (field_name == "authorization" && found->request.token.empty()))
      found->request.token = extract_token(field_value);
    return 0;
  }

  static int on_frame(nghttp2_session*, const nghttp2_frame* frame, void* user_data) {
    if (starts_rpc(frame))
      from_user_data(user_data).start_rpc(frame->hd.stream_id);
    const bool is_last = (frame->hd.type == NGHTTP2_HEADERS || frame->hd.type == NGHTTP2_DATA)
                         && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    auto* found = is_last ? from_user_data(user_data).find_rpc(frame->hd.stream_id) : nullptr;
    if (found != nullptr && found->listener)
      found->listener->on_half_close();
    return 0;
  }

  void start_rpc(std::int32_t stream_id) {
    auto* found = find_rpc(stream_id);
    if (found == nullptr)
      return;
    if (!found->has_grpc_content_type) {
      found->final_status.emplace();
      const std::array head{make_header(":status", "415")};
      nghttp2_submit_response(session_, stream_id, head.data(), head.size(), nullptr);
      return;
    }
    const auto method = found->request.method;
    found->listener = on_rpc_(stream_id, std::move(found->request));
    if (found->listener)
      return;
    finish(stream_id, unknown_method_error(method));
  }

  static int on_data_chunk(nghttp2_session* session, std::uint8_t, std::int32_t stream_id,
                           const std::uint8_t* bytes, std::size_t length, void* user_data) {
    // The connection's window stays open, so that a waiting request doesn't block other streams.
    nghttp2_session_consume_connection(session, length);
    auto& self = from_user_data(user_data);
    auto* found = self.find_rpc(stream_id);
    if (found == nullptr)
      return 0;
    if (input_state_of(*found) == grpc_input_state::idle)
      found->input_progress.restart();
    found->input_progress.add(length);
    if (found->listener)
      found->listener->on_data({reinterpret_cast<const char*>(bytes), length});
    found->unacknowledged_bytes += length;
    self.open_stream_window(stream_id, *found);
    return 0;
  }

  /// Resets a stream whose response completed before its request. The stream would otherwise stay
  /// open until the client closed it.
  static int on_frame_sent(nghttp2_session* session, const nghttp2_frame* frame, void*) {
    const bool is_last = frame->hd.type == NGHTTP2_HEADERS
                         && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (is_last && nghttp2_session_get_stream_remote_close(session, frame->hd.stream_id) == 0)
      nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_NO_ERROR);
    return 0;
  }

  static int on_close(nghttp2_session*, std::int32_t stream_id, std::uint32_t, void* user_data) {
    if (auto over = from_user_data(user_data).rpcs_.extract(stream_id))
      close_rpc(over.mapped());
    return 0;
  }

  const rpc_handler on_rpc_;
  nghttp2_session* session_ = nullptr;
  std::unordered_map<std::int32_t, rpc_state> rpcs_;
};

grpc_session::grpc_session(rpc_handler on_rpc)
  : state_(std::make_unique<state>(std::move(on_rpc))) {
  // nop
}

grpc_session::~grpc_session() = default;

bool grpc_session::receive(std::string_view bytes) {
  return state_->receive(bytes);
}

std::string grpc_session::take_output(std::size_t bytes) {
  return state_->take_output(bytes);
}

bool grpc_session::is_finished() const noexcept {
  return state_->is_finished();
}

std::size_t grpc_session::open_rpc_count() const noexcept {
  return state_->open_rpc_count();
}

void grpc_session::send(std::int32_t stream_id, std::string message,
                        std::function<void(bool arrived)> on_sent, web::byte_reservation reserved) {
  state_->send(stream_id, std::move(message), std::move(on_sent), std::move(reserved));
}

bool grpc_session::has_stalled_rpc(const web::stall_cutoffs& cutoffs) const {
  return state_->has_stalled_rpc(cutoffs);
}

void grpc_session::resume_input(std::int32_t stream_id) {
  state_->resume_input(stream_id);
}

void grpc_session::finish(std::int32_t stream_id, const outcome& result) {
  state_->finish(stream_id, result);
}

void grpc_session::reset_stream(std::int32_t stream_id) {
  state_->reset_stream(stream_id);
}

void grpc_session::send_goaway() {
  state_->send_goaway();
}

void grpc_session::close() {
  state_->close();
}

} // namespace quorate::etcd
