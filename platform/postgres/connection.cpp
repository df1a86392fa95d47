#include "platform/postgres/connection.hpp"

#include "runtime/base/big_endian.hpp"

#include <poll.h>

#include <algorithm>
#include <cstdlib>
#include <utility>

namespace quorate::postgres {

namespace {

constexpr int binary_format = 1;

/// The statements rely on seeing each commit that they have waited for. This must precede the first
/// query, and lasts for the transaction. SET TRANSACTION would log a warning without BEGIN.
constexpr const char* isolation_sql = "SET transaction_isolation = 'read committed'";
constexpr const char* snapshot_sql = "SET transaction_isolation = 'repeatable read'";

/// The settings last for the session if $4 is 0, and otherwise for the transaction. A stricter
/// `synchronous_commit` than `off` stays. Without `row_security`, a policy raises an error instead
/// of hiding rows. The server times out too, or abandoned transactions would keep their locks.
constexpr const char* settings_sql = "SELECT " QUORATE_HAS_FSYNC_SQL R"(,
       set_config('statement_timeout', $1, $4 = 1), set_config('idle_in_transaction_session_timeout', $1, $4 = 1),
       set_config('jit', 'off', $4 = 1), set_config('row_security', 'off', $4 = 1), set_config('plan_cache_mode', $2, $4 = 1),
       set_config('enable_seqscan', $3, $4 = 1), set_config('enable_bitmapscan', $3, $4 = 1),
       set_config('default_transaction_isolation', 'read committed', $4 = 1),
       CASE WHEN current_setting('transaction_timeout', true) IS NOT NULL THEN set_config('transaction_timeout', $1, $4 = 1) END,
       set_config('synchronous_commit', replace(current_setting('synchronous_commit'), 'off', 'on'), $4 = 1))";

/// Before PostgreSQL 17, no timeout covers a server that waits for the rest of a pipeline.
constexpr const char* keepalive_sql = R"(
SELECT set_config('tcp_keepalives_idle', '10', false), set_config('tcp_keepalives_interval', '2', false),
       set_config('tcp_keepalives_count', '5', false), set_config('tcp_user_timeout', '20000', false))";

const char* default_unless_set(const char* variable, const char* value) {
  return std::getenv(variable) == nullptr ? value : nullptr;
}

} // namespace

error unavailable(std::string message) {
  std::replace(message.begin(), message.end(), '\t', ' ');
  std::replace(message.begin(), message.end(), '\n', ' ');
  message.erase(message.find_last_not_of(' ') + 1);
  return make_error(errc::database_unavailable, "PostgreSQL: " + message);
}

// -- values ---------------------------------------------------------------------------------------

parameter number(std::uint64_t value) {
  parameter out{sql_bigint.element, {}};
  base::append_big_endian(out.bytes, value, 8);
  return out;
}

parameter null_number() {
  return {sql_bigint.element, {}, true};
}

parameter text(std::string value) {
  return {sql_text.element, std::move(value)};
}

parameter bytes(std::string value) {
  return {sql_bytea.element, std::move(value)};
}

void array_builder::add(std::uint64_t value) {
  add(number(value).bytes);
}

void array_builder::add(std::string_view value) {
  ++size_;
  base::append_big_endian(elements_, value.empty() ? UINT32_MAX : value.size(), 4);
  elements_ += value;
}

parameter array_builder::build() const {
  parameter out{type_.array, {}};
  // The number of dimensions, whether NULL may occur, the element type, the size, the first index.
  for (const std::uint32_t field : {1U, 1U, type_.element, size_, 1U})
    base::append_big_endian(out.bytes, field, 4);
  out.bytes += elements_;
  return out;
}

std::string_view row_set::bytes_at(int row, int column) const {
  return {libpq().PQgetvalue(get(), row, column),
          static_cast<std::size_t>(libpq().PQgetlength(get(), row, column))};
}

std::uint64_t row_set::number_at(int row, int column) const {
  std::uint64_t out = 0;
  for (const char each : bytes_at(row, column))
    out = out << 8 | static_cast<unsigned char>(each);
  return out;
}

// -- connecting -----------------------------------------------------------------------------------

result<void> check_url(const std::string& url) {
  const std::unique_ptr<PQconninfoOption, void (*)(PQconninfoOption*)> options{
    libpq().PQconninfoParse(url.c_str(), nullptr), libpq().PQconninfoFree};
  bool is_valid = options != nullptr && url.find('\0') == url.npos;
  // After an unencoded `@` or `/` in a password, libpq takes the rest of the password for one of
  // these options, and would quote it in its errors.
  for (const auto* each = options.get(); is_valid && each->keyword != nullptr; ++each)
    if (const std::string_view name = each->keyword;
        each->val != nullptr && (name == "host" || name == "port" || name == "dbname"))
      is_valid = std::string_view{each->val}.find('@') == std::string_view::npos;
  if (is_valid)
    return {};
  return make_error(errc::invalid_argument,
                    "The database's URL is invalid. Expected postgresql://USER@HOST/DATABASE, with "
                    "special characters percent-encoded, or libpq's keywords.");
}

result<connection> connection::open(const std::string& url) {
  // The URL overrides the options before `dbname`.
  const char* const names[]{"connect_timeout",           "target_session_attrs",
                            "fallback_application_name", "keepalives_idle",
                            "keepalives_interval",       "dbname",
                            "client_encoding",           nullptr};
  const char* const values[]{default_unless_set("PGCONNECT_TIMEOUT", "5"),
                             default_unless_set("PGTARGETSESSIONATTRS", "read-write"),
                             "quorate",
                             "10",
                             "2",
                             url.c_str(),
                             "UTF8",
                             nullptr};
  connection out{libpq().PQconnectdbParams(names, values, 1)};
  auto* handle = out.handle_.get();
  if (out.is_lost() || libpq().PQsetnonblocking(handle, 1) != 0
      || libpq().PQenterPipelineMode(handle) != 1)
    return out.last_error();
  libpq().PQsetNoticeProcessor(
    handle, [](void*, const char*) {}, nullptr);
  if (const auto* encoding = libpq().PQparameterStatus(handle, "server_encoding");
      encoding != nullptr && std::string_view{encoding} != "UTF8")
    return unavailable("the database must have the encoding UTF8.");
  // A pooler announces a process id of its own invention.
  const auto process = out.run({{"SELECT pg_backend_pid()"}});
  if (!process)
    return process.error();
  out.is_direct_ = process->front().number_at(0, 0)
                   == static_cast<std::uint32_t>(libpq().PQbackendPID(handle));
  if (out.is_direct_)
    if (const auto configured = out.run({{keepalive_sql}}); !configured)
      return configured.error();
  return out;
}

// -- transactions ---------------------------------------------------------------------------------

bool connection::send(const statement& next) {
  std::vector<Oid> types;
  std::vector<const char*> values;
  std::vector<int> sizes;
  for (const auto& each : next.parameters) {
    types.push_back(each.type);
    values.push_back(each.is_null ? nullptr : each.bytes.data());
    sizes.push_back(static_cast<int>(each.bytes.size()));
  }
  const std::vector<int> formats(types.size(), binary_format);
  const auto count = static_cast<int>(types.size());
  const auto* name = next.prepared_name;
  const bool is_prepared = name != nullptr && is_direct_;
  const bool is_new = is_prepared && prepared_names_.insert(name).second;
  if (is_new)
    commands_.emplace_back(name);
  commands_.emplace_back();
  if (!is_prepared)
    return libpq().PQsendQueryParams(handle_.get(), next.sql.c_str(), count, types.data(),
                                     values.data(), sizes.data(), formats.data(), binary_format)
           == 1;
  if (is_new
      && libpq().PQsendPrepare(handle_.get(), name, next.sql.c_str(), count, types.data()) != 1)
    return false;
  return libpq().PQsendQueryPrepared(handle_.get(), name, count, values.data(), sizes.data(),
                                     formats.data(), binary_format)
         == 1;
}

/// A direct connection keeps its settings, but checks `fsync` every second.
bool connection::needs_settings(const statement& settings) {
  std::string wanted;
  for (const auto& each : settings.parameters)
    wanted += each.bytes;
  if (is_direct_ && wanted == session_settings_ && clock::now() < settings_expiry_)
    return false;
  session_settings_ = is_direct_ ? wanted : "";
  settings_expiry_ = clock::now() + std::chrono::seconds{1};
  return true;
}

result<std::vector<row_set>> connection::run(std::vector<statement> statements, work kind) {
  const std::chrono::seconds timeout{kind == work::scan ? 3'600 : 10};
  deadline_ = clock::now() + timeout;
  const bool is_prepared = statements.back().prepared_name != nullptr;
  statement settings{settings_sql,
                     {text(std::to_string(timeout.count()) + 's'),
                      text(is_prepared ? "force_generic_plan" : "auto"),
                      text(kind == work::scan ? "on" : "off"), number(is_direct_ ? 0 : 1)},
                     "quorate_settings"};
  const bool has_settings = needs_settings(settings);
  if (has_settings)
    statements.insert(statements.begin(), std::move(settings));
  if (has_settings || kind == work::snapshot)
    statements.insert(statements.begin(),
                      statement{kind == work::snapshot ? snapshot_sql : isolation_sql});
  auto out = resume(statements);
  if (!out || !has_settings)
    return out;
  if (out->front().number_at(0, 0) == 0)
    return unavailable(
      "the server has fsync turned off, so its commits aren't durable. If its storage makes them durable, set quorate.allow_fsync_off to on (docs/postgres.md).");
  out->erase(out->begin());
  return out;
}

/// Without BEGIN, the statements before a synchronization point form one transaction.
result<std::vector<row_set>> connection::resume(const std::vector<statement>& statements) {
  if (!std::all_of(statements.begin(), statements.end(), [&](const auto& x) { return send(x); })
      || libpq().PQpipelineSync(handle_.get()) != 1)
    return last_error();
  result<std::vector<row_set>> out = std::vector<row_set>{};
  while (out || out.error().code == errc::invalid_argument) {
    if (const auto ready = await_result(); !ready)
      return ready.error();
    row_set next{libpq().PQgetResult(handle_.get())};
    if (next.get() == nullptr) // The end of a statement.
      continue;
    const auto status = libpq().PQresultStatus(next.get());
    if (status == PGRES_PIPELINE_SYNC)
      break;
    if (!commands_.empty()) {         // The commit may fail too.
      if (status != PGRES_COMMAND_OK) // After an error, the server skips all commands.
        prepared_names_.erase(commands_.front());
      commands_.pop_front();
    }
    if (status == PGRES_TUPLES_OK)
      out->push_back(std::move(next));
    else if (status != PGRES_COMMAND_OK && status != PGRES_PIPELINE_ABORTED)
      out = error_in(next);
  }
  if (!out) // A rollback also undoes the settings of the session.
    session_settings_.clear();
  return out;
}

result<void> connection::await_result() {
  auto* handle = handle_.get();
  for (;;) {
    const auto unsent = libpq().PQflush(handle);
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline_ - clock::now());
    if (unsent < 0 || is_lost())
      return last_error();
    if (left.count() <= 0)
      return unavailable("the server hasn't replied in time.");
    if (libpq().PQisBusy(handle) == 0)
      return {};
    pollfd socket{libpq().PQsocket(handle),
                  static_cast<short>(unsent != 0 ? POLLIN | POLLOUT : POLLIN), 0};
    // TLS may hold decrypted bytes that libpq hasn't read, although the socket is empty.
    constexpr std::chrono::milliseconds poll_timeout{20};
    ::poll(&socket, 1, static_cast<int>(std::min(left, poll_timeout).count()));
    if (libpq().PQconsumeInput(handle) != 1)
      return last_error();
  }
}

error connection::last_error() const {
  return unavailable(libpq().PQerrorMessage(handle_.get()));
}

/// Omits the error's details, which quote whole rows.
error connection::error_in(const row_set& failed) {
  const auto* message = libpq().PQresultErrorField(failed.get(), PG_DIAG_MESSAGE_PRIMARY);
  const auto* state = libpq().PQresultErrorField(failed.get(), PG_DIAG_SQLSTATE);
  auto out = message != nullptr ? unavailable(message) : last_error();
  const std::string_view code = state != nullptr ? state : "";
  // The classes are: data exception, violated constraint, exceeded limit, a trigger's exception.
  for (const auto* refusal : {"22", "23", "54", "P0"})
    if (code.substr(0, 2) == refusal)
      out.code = errc::invalid_argument;
  // The server is shutting down or has crashed, or a pooler has closed the connection.
  is_terminated_ = code.substr(0, 3) == "57P" || code.substr(0, 2) == "08";
  return out;
}

} // namespace quorate::postgres
