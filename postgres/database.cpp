// Implements `entity_database` with a pool of connections.
#include "quorate/postgres.hpp"

#include <mutex>
#include <utility>

#include "postgres/statements.hpp"

namespace quorate::postgres {

namespace {

using namespace std::chrono_literals;

constexpr auto request_timeout = 10s;
constexpr auto rollback_timeout = 3'600s; ///< A rollback scans all rows of its set.

struct pooled_connection {
  connection link;
  bool has_checked_format = false;
};

/// Returns whether the tables exist.
result<bool> check_format(connection& link) {
  const auto table = link.run({{"SELECT to_regclass('quorate_format') IS NOT NULL"}},
                              request_timeout);
  if (!table || table->number_at(0, 0) == 0)
    return table ? result<bool>{false} : table.error();
  const auto format = link.run({{"SELECT max(version) FROM quorate_format"}}, request_timeout);
  if (!format || format->number_at(0, 0) == table_format)
    return format ? result<bool>{true} : format.error();
  return make_error(errc::database_unavailable,
                    "PostgreSQL: the tables have format " + std::to_string(format->number_at(0, 0))
                      + ", and this release uses format " + std::to_string(table_format) + '.');
}

result<durable::database_reply> run_request(pooled_connection& pooled, const std::string& set,
                                            const durable::database_request& request) {
  const auto* bind = std::get_if<durable::bind_request>(&request);
  if (!pooled.has_checked_format) {
    const auto has_tables = check_format(pooled.link);
    if (!has_tables)
      return has_tables.error();
    // Only a binding creates the tables, so a wrong URL leaves no trace in its database.
    if (!*has_tables && bind == nullptr)
      return durable::database_reply{};
    if (!*has_tables)
      if (const auto created = pooled.link.run(schema_statements(), request_timeout); !created)
        return created.error();
    pooled.has_checked_format = true;
  }
  const auto rows = pooled.link.run(statements_of(set, request), bind != nullptr && bind->rollback
                                                                   ? rollback_timeout
                                                                   : request_timeout);
  return rows ? result<durable::database_reply>{read_reply(request, *rows)} : rows.error();
}

/// Has as many connections as it has had concurrent requests: up to two for each set.
class pooled_database final : public entity_database {
public:
  explicit pooled_database(std::string url) : url_(std::move(url)) {
    // nop
  }

  result<durable::database_reply> execute(const std::string& set,
                                          const durable::database_request& request) override {
    for (;;) {
      auto pooled = take_idle_connection();
      const bool is_reused = pooled.has_value();
      if (!is_reused) {
        auto opened = connection::open(url_);
        if (!opened)
          return opened.error();
        pooled = pooled_connection{std::move(*opened)};
      }
      auto reply = run_request(*pooled, set, request);
      const std::lock_guard guard{mutex_};
      if (reply)
        idle_.push_back(std::move(*pooled));
      else if (reply.error().code == errc::database_unavailable)
        idle_.clear(); // These connections lead to the same server, which may have been replaced.
      // The server may have closed an idle connection long ago.
      if (reply || !is_reused || !pooled->link.is_lost())
        return reply;
    }
  }

private:
  std::optional<pooled_connection> take_idle_connection() {
    const std::lock_guard guard{mutex_};
    if (idle_.empty())
      return std::nullopt;
    auto out = std::move(idle_.back());
    idle_.pop_back();
    return out;
  }

  const std::string url_;
  std::mutex mutex_;
  std::vector<pooled_connection> idle_;
};

} // namespace

result<std::shared_ptr<entity_database>> open(const std::string& url) {
  if (const auto& library = load_libpq(); !library)
    return library.error();
  if (const auto valid = check_url(url); !valid)
    return valid.error();
  return std::shared_ptr<entity_database>{std::make_shared<pooled_database>(url)};
}

} // namespace quorate::postgres
