#include "apps/quorate/verbs/queue_arguments.hpp"

#include "runtime/base/text/utc.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_options.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/queue_text.hpp"

#include <ostream>
#include <utility>

namespace quorate::app {

namespace {

/// The maximum size of a job's value that the library accepts. Standard input is not read beyond
/// this size.
constexpr std::size_t job_value_bytes_max = std::size_t{1} << 20;
/// The longest delay, timeout or retention that the library accepts.
constexpr std::chrono::hours job_duration_max{100 * 366 * 24};
/// The latest accepted time: in the year 2242, within the system clock's range.
constexpr std::int64_t unix_seconds_max = std::int64_t{1} << 33;

/// Parses an RFC 3339 time into Unix seconds, rounding fractions up. Returns a negative number if
/// the text is invalid.
std::int64_t parse_rfc3339_seconds(std::string text) {
  constexpr std::size_t date_length = 10;
  // The command prints `UTC`, and git a space before the offset.
  if (text.ends_with(" UTC"))
    text.replace(text.size() - 3, 3, "Z");
  if (const auto space = text.find(' ', date_length + 1); space != std::string::npos)
    text.erase(space, 1);
  const auto time = base::parse_rfc3339(std::move(text));
  return time ? time->unix_s + (time->femtoseconds != 0 ? 1 : 0) : -1;
}

} // namespace

result<std::uint64_t> parse_number_option(const invocation& given, const std::string& name,
                                          std::uint64_t fallback, std::uint64_t min,
                                          std::uint64_t max) {
  const auto typed = given.value(name);
  auto number = typed ? parse_number(*typed, min, max) : fallback;
  if (!number)
    return make_error(errc::invalid_argument, "--" + name + ": " + number.error().message);
  return number;
}

result<std::chrono::milliseconds> parse_duration_option(const invocation& given,
                                                        const std::string& name,
                                                        std::chrono::milliseconds fallback) {
  const auto typed = given.value(name);
  auto duration = typed ? parse_duration(*typed, job_duration_max) : fallback;
  if (!duration)
    return make_error(errc::invalid_argument, "--" + name + ": " + duration.error().message);
  return duration;
}

result<std::chrono::system_clock::time_point> parse_time(const std::string& typed) {
  std::int64_t seconds = -1;
  if (typed.empty() || typed.front() != '@')
    seconds = parse_rfc3339_seconds(typed);
  else if (const auto number = parse_number(typed.substr(1), 0, unix_seconds_max))
    seconds = static_cast<std::int64_t>(*number);
  if (seconds < 0 || seconds > unix_seconds_max)
    return make_error(errc::invalid_argument,
                      "expected a time with its UTC offset, such as 2027-01-31T07:00:00+01:00, or "
                      "@ and Unix seconds; not '"
                        + printable(typed) + "'.");
  return std::chrono::system_clock::time_point{std::chrono::seconds{seconds}};
}

result<std::string> read_value_argument(call& context, const std::string& typed) {
  return typed == "-" ? read_all(context.around().in, job_value_bytes_max, "standard input")
                      : result<std::string>{typed};
}

result<std::int32_t> parse_priority_option(const invocation& given) {
  const auto typed = given.value("priority");
  return typed ? parse_priority(*typed) : result<std::int32_t>{0};
}

result<queue> connect_to_queue(call& context) {
  auto cluster = context.cluster();
  if (!cluster)
    return cluster.error();
  return queue{(*cluster)->client(), context.given().operands[0]};
}

void disable_default_timeout(call& context) {
  if (!context.given().value("timeout"))
    context.take_any_time();
}

int report_queue_change(call& context, const result<bool>& done, const std::string& changed_text,
                        const std::string& unchanged_reason) {
  const auto& operands = context.given().operands;
  if (!done)
    return context.fail(done.error(),
                        context.given().which->path.substr(0, 5) == "queue" ? "queue ls"
                                                                            : "schedule ls",
                        shell_quoted(operands[0]));
  json_object body;
  set_bytes_field(body, "queue", operands[0]);
  set_bytes_field(body, "name", operands.size() > 1 ? operands[1] : "");
  body["changed"] = *done;
  if (!*done)
    context.around().err << "quorate " << context.given().which->path << ": '"
                         << printable(operands[operands.size() > 1 ? 1 : 0]) << "' "
                         << unchanged_reason << '\n';
  return context.answer(*done ? exit_ok : exit_failed, "cli-queue-change", std::move(body),
                        *done ? changed_text + '\n' : "");
}

option priority_option() {
  return with_value("priority", "N",
                    "higher priorities run first, equal priorities oldest first; default 0");
}

} // namespace quorate::app
