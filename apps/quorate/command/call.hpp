// One run of a verb: what was typed, what it reaches, and how it ends.
#pragma once

#include "quorate/option_list.hpp"
#include "quorate/result.hpp"
#include "apps/quorate/command/access.hpp"
#include "apps/quorate/command/exit_codes.hpp"
#include "apps/quorate/command/parser.hpp"

#include <nlohmann/json.hpp>

#include <chrono>
#include <functional>
#include <iosfwd>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate {
class entity_database;
} // namespace quorate

namespace quorate::app {

/// Members keep their order: people read these objects, too.
using json_object = nlohmann::ordered_json;

/// Everything that the command has from outside.
struct surroundings {
  std::istream& in;
  std::ostream& out;
  std::ostream& err;
  environment_lookup environment;
  connector connect;
  const verb_table& table;
  /// Opens the database of a URL. Empty in a build without PostgreSQL.
  std::function<result<std::shared_ptr<entity_database>>(const std::string&)> open_database{};
  std::function<std::string()> database_ddl{};
};

/// What is asked when the time is over may take so long: whoever lives answers at once.
inline constexpr std::chrono::milliseconds last_answer_max{300};

class call {
public:
  call(const invocation& given, const surroundings& around);

  const invocation& given() const noexcept {
    return given_;
  }
  const surroundings& around() const noexcept {
    return around_;
  }
  bool json() const {
    return given_.has("json");
  }
  /// How the cluster is reached, as options and environment say. Errors: `invalid_argument`.
  const result<remote_options>& connection();

  /// The cluster; connects when it is asked for the first time, at `at` if it names somebody.
  /// From then on, `--timeout` is for all calls together. Errors: those of the options and of
  /// connecting.
  result<cluster_access*> cluster(const std::string& at = {});
  /// All calls that follow have so long together, whatever has passed.
  void end_calls_in(std::chrono::milliseconds time);
  /// For a verb that goes on for as long as its user wants: `--timeout` is for each call.
  void take_any_time();

  /// The options that reach the same cluster, for a command that is shown: ` --address a`.
  std::string connection_words() const;

  /// Ends with an object of that schema if `--json` is given, or else with the text, which ends
  /// each of its lines. `schema` is the name of a file in docs/schemas/, `cli-change`.
  int answer(int code, const std::string& schema, json_object body, const std::string& text);
  int answer(const std::string& schema, json_object body, const std::string& text) {
    return answer(exit_ok, schema, std::move(body), text);
  }

  /// One of several answers, at once; the verb goes on. False: standard output takes no more.
  bool tell(const std::string& schema, json_object body, const std::string& text);

  /// Ends with the error: its sentence and what to do next on standard error, and with `--json` an
  /// object of the schema `cli-error` on standard output.
  int fail(const quorate::error& why);
  /// The same for an intent or a write. If its outcome is unknown, the verb `ask` of `about` is the
  /// command that tells it. `op`: the intent's, or none.
  int fail(const quorate::error& why, const std::string& ask, const std::string& about,
           op_id op = {});
  /// As `fail`, for an error to which the usual advice for its code doesn't apply.
  int fail_with_advice(const quorate::error& why, const std::string& advice);
  int misuse(const std::string& sentence);

private:
  void write(const json_object& x);

  const invocation& given_;
  const surroundings& around_;
  std::optional<result<remote_options>> connection_;
  std::unique_ptr<cluster_access> cluster_;
};

/// What `call::fail` writes, for an error that was made before there was a verb. The hint refers to
/// the help of `help_path`.
int report_error(const surroundings& around, const std::string& path, bool json,
                 const quorate::error& why, const std::string& help_path);

} // namespace quorate::app
