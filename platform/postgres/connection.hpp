// A connection that sends each transaction in one round trip. Behind a pooler such as PgBouncer, it
// keeps no session state.
//
// Thread safety: not thread-safe.
#pragma once

#include "platform/postgres/libpq.hpp"

#include <quorate/result.hpp>

#include <chrono>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

/// Holds if the server's commits are durable.
#define QUORATE_HAS_FSYNC_SQL                                                                      \
  "(current_setting('fsync') = 'on' OR current_setting('quorate.allow_fsync_off', true) = 'on')"

namespace quorate::postgres {

/// The type OIDs of a value and of its array.
struct sql_type {
  Oid element = 0;
  Oid array = 0;
};
inline constexpr sql_type sql_bytea{17, 1001};
inline constexpr sql_type sql_bigint{20, 1016};
inline constexpr sql_type sql_text{25, 1009};

/// A parameter in PostgreSQL's binary format.
struct parameter {
  Oid type = 0;
  std::string bytes;
  bool is_null = false;
};

parameter number(std::uint64_t value);
parameter null_number();
parameter text(std::string value);
parameter bytes(std::string value);

class array_builder {
public:
  explicit array_builder(sql_type type) : type_(type) {
    // nop
  }

  void add(std::uint64_t value);
  /// Adds NULL for an empty value.
  void add(std::string_view value);
  parameter build() const;

private:
  sql_type type_;
  std::uint32_t size_ = 0;
  std::string elements_;
};

struct statement {
  std::string sql;
  std::vector<parameter> parameters{};
  /// If set, a direct connection plans the statement once.
  const char* prepared_name = nullptr;
};

/// The rows that a statement has returned.
class row_set {
public:
  explicit row_set(PGresult* owned) : rows_(owned, libpq().PQclear) {
    // nop
  }

  const PGresult* get() const noexcept {
    return rows_.get();
  }
  int size() const {
    return libpq().PQntuples(get());
  }
  /// Returns a `text` or `bytea`; empty for NULL.
  std::string_view bytes_at(int row, int column) const;
  /// Returns an integer or a boolean; zero for NULL.
  std::uint64_t number_at(int row, int column) const;

private:
  std::unique_ptr<PGresult, void (*)(PGresult*)> rows_;
};

/// Returns `database_unavailable`, with the message in one line.
error unavailable(std::string message);

/// Checks a URL or a list of keywords. The error never quotes it, because it may have a password.
result<void> check_url(const std::string& url);

enum class work : std::uint8_t {
  lookup, ///< Up to 10 seconds, and by index scans, whatever the statistics of a growing table say.
  snapshot, ///< Likewise, and all statements see the same snapshot.
  scan,     ///< Up to an hour.
};

class connection {
public:
  /// Blocks for `connect_timeout` per host, by default five seconds.
  static result<connection> open(const std::string& url);

  /// Runs the statements in one transaction with a durable commit, and returns the results of the
  /// queries among them. Errors: `invalid_argument` if the server refuses the content of a row;
  /// `database_unavailable`, after which the connection must be closed.
  result<std::vector<row_set>> run(std::vector<statement> statements, work kind = work::lookup);
  /// Continues a transaction that `run` has opened with BEGIN, within the same timeout.
  result<std::vector<row_set>> resume(const std::vector<statement>& statements);
  /// Returns whether the server or the network has closed the connection.
  bool is_lost() const {
    return libpq().PQstatus(handle_.get()) == CONNECTION_BAD || is_terminated_;
  }

private:
  using clock = std::chrono::steady_clock;

  explicit connection(PGconn* owned) : handle_(owned, libpq().PQfinish) {
    // nop
  }

  bool needs_settings(const statement& settings);
  bool send(const statement& next);
  result<void> await_result();
  error last_error() const;
  error error_in(const row_set& failed);

  std::unique_ptr<PGconn, void (*)(PGconn*)> handle_;
  clock::time_point deadline_;
  bool is_terminated_ = false;
  bool is_direct_ = false;       ///< Each transaction runs in the same server process.
  std::string session_settings_; ///< Empty unless a direct connection has them.
  clock::time_point settings_expiry_;
  std::set<std::string_view> prepared_names_;
  /// For each command without a result yet, the name of the statement that it prepares, if any.
  std::deque<std::string_view> commands_;
};

} // namespace quorate::postgres
