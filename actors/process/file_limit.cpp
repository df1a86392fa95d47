#include "actors/process/file_limit.hpp"

#include "actors/process/open_files.hpp"
#include "runtime/wire/connection_budget.hpp"

#include <atomic>
#include <string>
#include <utility>

namespace quorate::api {

error check_file_limit(const node_options& options) {
  const auto limit = open_file_limit();
  const auto wanted = wire::required_file_limit(options.connections_max);
  if (limit >= wanted)
    return {};
  return make_error(
    errc::overloaded,
    "The process may open " + std::to_string(limit) + " files, but " + std::to_string(wanted)
      + " are needed for " + std::to_string(options.connections_max)
      + " clients (connections_max). Raise the limit (ulimit -n, LimitNOFILE), or lower "
        "connections_max (--max-connections).");
}

void report_low_file_limit(const node_options& options, const std::function<void(notice)>& report) {
  static std::atomic<bool> reported{false};
  auto problem = check_file_limit(options);
  if (problem.code == errc::none || reported.exchange(true))
    return;
  notice out;
  out.kind = notice_kind::few_files;
  out.why = std::move(problem);
  report(std::move(out));
}

} // namespace quorate::api
