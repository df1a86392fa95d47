#include "apps/quorate/verbs/queue_arguments.hpp"

#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_options.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/queue_text.hpp"

#include <ctime>
#include <ostream>
#include <utility>

namespace quorate::app {

namespace {

/// The library's limit. Longer input isn't read to its end.
constexpr std::size_t job_value_max = std::size_t{1} << 20;
/// In the year 2242, before the system clock's range ends.
constexpr std::int64_t unix_seconds_max = std::int64_t{1} << 33;

/// Returns Unix seconds, or a negative number. A fraction of a second is rounded up.
std::int64_t seconds_of_rfc3339(std::string text) {
  constexpr std::size_t date_length = 10;
  if (text.size() > date_length && (text[date_length] == ' ' || text[date_length] == 't'))
    text[date_length] = 'T';
  std::tm fields{};
  const char* rest = ::strptime(text.c_str(), "%Y-%m-%dT%H:%M:%S", &fields);
  if (rest == nullptr)
    return -1;
  bool has_fraction = false;
  if (*rest == '.')
    for (++rest; *rest >= '0' && *rest <= '9'; ++rest)
      has_fraction = has_fraction || *rest != '0';
  std::tm zone{};
  const std::string_view suffix{rest};
  rest = ::strptime(suffix == " UTC" || suffix == "z" ? "Z" : rest, "%z", &zone);
  const auto day = fields.tm_mday;
  const auto seconds = ::timegm(&fields); // Moves the 30th of February into March.
  if (rest == nullptr || *rest != '\0' || fields.tm_mday != day)
    return -1;
  return seconds - zone.tm_gmtoff + (has_fraction ? 1 : 0);
}

} // namespace

result<std::chrono::milliseconds> duration_option(const invocation& given, const std::string& name,
                                                  std::chrono::milliseconds preset) {
  const auto typed = given.value(name);
  auto duration = typed ? parse_duration(*typed) : preset;
  if (!duration)
    return make_error(errc::invalid_argument, "--" + name + ": " + duration.error().message);
  return duration;
}

result<std::chrono::system_clock::time_point> parse_time(const std::string& typed) {
  std::int64_t seconds = -1;
  if (typed.empty() || typed.front() != '@')
    seconds = seconds_of_rfc3339(typed);
  else if (const auto number = parse_number(typed.substr(1), 0, unix_seconds_max))
    seconds = static_cast<std::int64_t>(*number);
  if (seconds < 0 || seconds > unix_seconds_max)
    return make_error(errc::invalid_argument,
                      "expected a time with its UTC offset, such as 2027-01-31T07:00:00+01:00, or "
                      "@ and Unix seconds; not '"
                        + printable(typed) + "'.");
  return std::chrono::system_clock::time_point{std::chrono::seconds{seconds}};
}

result<std::string> value_from(call& in, const std::string& typed) {
  return typed == "-" ? read_all(in.around().in, job_value_max, "standard input")
                      : result<std::string>{typed};
}

result<std::int32_t> priority_from(const invocation& given) {
  const auto typed = given.value("priority");
  return typed ? parse_priority(*typed) : result<std::int32_t>{0};
}

result<queue> queue_from(call& in) {
  auto reached = in.cluster();
  if (!reached)
    return reached.error();
  return queue{(*reached)->client(), in.given().operands[0]};
}

void take_time_for_pages(call& in) {
  if (!in.given().value("timeout"))
    in.take_any_time();
}

int tell_change(call& in, const result<bool>& done, const std::string& yes, const std::string& no) {
  const auto& words = in.given().operands;
  if (!done)
    return in.fail(done.error(),
                   in.given().which->path.substr(0, 5) == "queue" ? "queue ls" : "schedule ls",
                   shell_quoted(words[0]));
  json_object body;
  put_bytes(body, "queue", words[0]);
  put_bytes(body, "name", words.size() > 1 ? words[1] : "");
  body["changed"] = *done;
  if (!*done)
    in.around().err << "quorate " << in.given().which->path << ": '"
                    << printable(words[words.size() > 1 ? 1 : 0]) << "' " << no << '\n';
  return in.answer(*done ? exit_ok : exit_failed, "cli-queue-change", std::move(body),
                   *done ? yes + '\n' : "");
}

option priority_option() {
  return with_value("priority", "N",
                    "higher priorities run first, equal priorities oldest first; default 0");
}

} // namespace quorate::app
