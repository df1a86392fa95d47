#include "service/etcd/gateway/json.hpp"

#include <google/protobuf/util/json_util.h>
#include <nlohmann/json.hpp>

namespace quorate::etcd {

namespace {

std::string quote_json_string(std::string_view text) {
  return nlohmann::json(text).dump(-1, ' ', false, nlohmann::json::error_handler_t::replace);
}

/// Removes escaped line feeds and carriage returns from JSON strings.
std::string without_line_breaks(std::string_view json) {
  std::string out;
  while (!json.empty()) {
    const auto next = json.substr(0, json.front() == '\\' ? 2 : 1);
    if (next != "\\n" && next != "\\r")
      out += next;
    json.remove_prefix(next.size());
  }
  return out;
}

std::string status_code_digits(status_code code) {
  return std::to_string(static_cast<int>(code));
}

const char* reason_phrase(int http_status) noexcept {
  switch (http_status) {
  case 400:
    return "Bad Request";
  case 401:
    return "Unauthorized";
  case 403:
    return "Forbidden";
  case 404:
    return "Not Found";
  case 408:
    return "Request Timeout";
  case 409:
    return "Conflict";
  case 412:
    return "Precondition Failed";
  case 429:
    return "Too Many Requests";
  case 501:
    return "Not Implemented";
  case 503:
    return "Service Unavailable";
  case 504:
    return "Gateway Timeout";
  default:
    return "Internal Server Error";
  }
}

} // namespace

std::string json_of(const google::protobuf::Message& message) {
  google::protobuf::util::JsonPrintOptions options;
  options.preserve_proto_field_names = true;
  std::string out;
  // The status is ignored: serialization fails only for a message without type information.
  static_cast<void>(google::protobuf::util::MessageToJsonString(message, &out, options));
  return out;
}

outcome read_json(const std::string& text, google::protobuf::Message& message) {
  message.Clear();
  if (text.find_first_not_of(" \t\r\n") == std::string::npos)
    return {};
  google::protobuf::util::JsonParseOptions options;
  options.ignore_unknown_fields = true;
  const auto read = google::protobuf::util::JsonStringToMessage(text, &message, options);
  if (read.ok())
    return {};
  // Retry without line breaks: Python's `encodebytes` emits them in base64, and etcd's decoder
  // ignores them.
  message.Clear();
  if (const auto joined = without_line_breaks(text);
      joined != text && google::protobuf::util::JsonStringToMessage(joined, &message, options).ok())
    return {};
  return {status_code::invalid_argument, std::string{read.message()}};
}

std::string json_of(const outcome& result) {
  const auto text = quote_json_string(result.message);
  return R"({"error":)" + text + R"(,"message":)" + text + R"(,"code":)"
         + status_code_digits(result.code) + '}';
}

std::string stream_error_json(const outcome& result) {
  const int status = http_status_of(result.code);
  return R"({"error":{"grpc_code":)" + status_code_digits(result.code) + R"(,"http_code":)"
         + std::to_string(status) + R"(,"message":)" + quote_json_string(result.message)
         + R"(,"http_status":")" + reason_phrase(status) + R"("}})";
}

int http_status_of(status_code code) noexcept {
  switch (code) {
  case status_code::ok:
    return 200;
  case status_code::invalid_argument:
  case status_code::out_of_range:
    return 400;
  case status_code::unauthenticated:
    return 401;
  case status_code::permission_denied:
    return 403;
  case status_code::not_found:
    return 404;
  case status_code::cancelled:
    return 408;
  case status_code::already_exists:
  case status_code::aborted:
    return 409;
  case status_code::failed_precondition:
    return 412;
  case status_code::resource_exhausted:
    return 429;
  case status_code::unimplemented:
    return 501;
  case status_code::unavailable:
    return 503;
  case status_code::deadline_exceeded:
    return 504;
  case status_code::unknown:
  case status_code::internal:
    break;
  }
  return 500;
}

} // namespace quorate::etcd
