#include "apps/quorate/command/call.hpp"

#include "quorate/endpoint.hpp"
#include "quorate/error_kind.hpp"
#include "quorate/internal/addresses.hpp"
#include "quorate/internal/errors.hpp"
#include "service/json.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"

#include <istream>
#include <ostream>
#include <utility>

namespace quorate::app {

namespace {

/// Bytes that aren't UTF-8 are replaced, not refused: an answer is worth more than its spelling.
std::string line_of_json(const json_object& x) {
  return x.dump(-1, ' ', false, json_object::error_handler_t::replace) + '\n';
}

json_object head(const std::string& schema, const std::string& path) {
  json_object x;
  x["schema"] = schema + "/1";
  x["verb"] = path;
  return x;
}

json_object head(const std::string& schema, const std::string& path, int code) {
  auto x = head(schema, path);
  x["ok"] = code == exit_ok;
  x["exit"] = code;
  return x;
}

/// The remedy for an error of the subcommand or group `path`.
std::string advice_in(const std::string& path, errc code) {
  if (code == errc::invalid_argument)
    return "'quorate " + (path.empty() ? path : path + ' ') + "--help' shows the usage.";
  return std::string{advice_for(code)};
}

json_object error_object(const std::string& path, const quorate::error& reason,
                         const std::string& advice, op_id op, const std::string& ask) {
  auto out = head("cli-error", path, exit_code_of(reason.code));
  auto& inner = out["error"];
  inner["code"] = to_string(reason.code);
  inner["number"] = static_cast<unsigned>(reason.code);
  inner["message"] = reason.message;
  inner["advice"] = advice;
  if (reason.leader)
    inner["leader"] = service::node_key(reason.leader);
  if (!reason.leader_address.empty())
    inner["leader_address"] = reason.leader_address;
  if (names_revision(reason.code))
    inner["revision"] = reason.at.value;
  if (op)
    inner["op_id"] = to_string(op);
  if (!ask.empty())
    inner["ask"] = ask;
  return out;
}

void write_error(std::ostream& err, const std::string& path, const quorate::error& why,
                 const std::string& advice) {
  err << "quorate" << (path.empty() ? "" : " " + path) << ": " << to_string(why.code) << ": "
      << printable(why.message) << '\n';
  if (!advice.empty())
    err << "  next: " << advice << '\n';
}

} // namespace

call::call(const invocation& given, const surroundings& around) : given_(given), around_(around) {
  // nop
}

const result<remote_options>& call::connection() {
  if (!connection_) {
    std::string note;
    connection_ = connection_of(given_, around_.environment, note);
    if (!note.empty())
      around_.err << "quorate " << given_.which->path << ": " << note << '\n';
  }
  return *connection_;
}

result<cluster_access*> call::cluster(const std::string& at) {
  if (!cluster_) {
    auto wanted = connection();
    if (!wanted)
      return wanted.error();
    if (!at.empty()) {
      if (auto secure = check_url_scheme(at, *wanted); !secure)
        return secure.error();
      wanted->addresses = {without_url_scheme(at)};
    }
    auto made = around_.connect(*wanted);
    if (!made)
      return made.error();
    cluster_ = std::move(*made);
    end_calls_in(wanted->deadline);
  }
  return cluster_.get();
}

void call::end_calls_in(std::chrono::milliseconds time) {
  cluster_->set_deadline(std::chrono::steady_clock::now() + time);
}

void call::take_any_time() {
  cluster_->set_deadline(std::chrono::steady_clock::time_point::max());
}

std::string call::connection_words() const {
  std::string all;
  for (const auto& each : given_.which->options)
    if (each.shared && !each.value.empty() && each.name != "timeout")
      for (const auto& typed : given_.values(each.name))
        all += " --" + each.name + ' ' + shell_quoted(printable(typed));
  return all;
}

void call::write(const json_object& x) {
  around_.out << line_of_json(x);
}

int call::answer(int code, const std::string& schema, json_object body, const std::string& text) {
  if (!json()) {
    around_.out << text;
    return code;
  }
  auto x = head(schema, given_.which->path, code);
  for (auto& [name, value] : body.items())
    x[name] = std::move(value);
  write(x);
  return code;
}

bool call::tell(const std::string& schema, json_object body, const std::string& text) {
  if (json()) {
    auto x = head(schema, given_.which->path);
    for (auto& [name, value] : body.items())
      x[name] = std::move(value);
    write(x);
  } else {
    around_.out << text;
  }
  return static_cast<bool>(around_.out.flush());
}

int call::fail(const quorate::error& why) {
  return fail(why, {}, {});
}

int call::fail(const quorate::error& why, const std::string& ask, const std::string& about,
               op_id op) {
  const auto& path = given_.which->path;
  const bool unknown = why.code == errc::outcome_unknown && !ask.empty();
  const auto question = unknown ? "quorate " + ask + connection_words()
                                    + (about.front() == '-' ? " -- " : " ") + about
                                : "";
  const auto advice = advice_in(path, why.code);
  if (json())
    write(error_object(path, why, advice, op, question));
  write_error(around_.err, path, why, advice);
  if (!unknown)
    return exit_code_of(why.code);
  if (op)
    around_.err << "  op id: " << to_string(op) << '\n';
  around_.err << "  ask: " << question << '\n';
  return exit_code_of(why.code);
}

int call::fail_with_advice(const quorate::error& why, const std::string& advice) {
  const auto& path = given_.which->path;
  if (json())
    write(error_object(path, why, advice, {}, ""));
  write_error(around_.err, path, why, advice);
  return exit_code_of(why.code);
}

int call::misuse(const std::string& sentence) {
  return fail(make_error(errc::invalid_argument, sentence));
}

int report_error(const surroundings& around, const std::string& path, bool json,
                 const quorate::error& why, const std::string& help_path) {
  const auto advice = advice_in(help_path, why.code);
  if (json)
    around.out << line_of_json(error_object(path, why, advice, {}, ""));
  write_error(around.err, path, why, advice);
  return exit_code_of(why.code);
}

} // namespace quorate::app
