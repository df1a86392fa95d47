// Implements `entity_database` with a pool of connections.
#include "quorate/postgres.hpp"
#include "platform/postgres/items.hpp"
#include "platform/postgres/refusals.hpp"
#include "platform/postgres/schema.hpp"
#include "platform/postgres/statements.hpp"

#include <mutex>
#include <utility>

namespace quorate::postgres {

namespace {

using namespace durable;

/// After a refusal, a connection of this age is replaced, because a new session may reach another
/// server or schema. The age limits the rate of new connections.
constexpr std::chrono::seconds refused_connection_age{5};

struct pooled_connection {
  connection link;
  bool is_writable = true;
  table_format format = table_format::none;
  bool has_items_table = false;
  std::chrono::steady_clock::time_point opened = std::chrono::steady_clock::now();
  /// An export with refusals is never repeated, because its mark would stand for two sets of rows.
  bool may_repeat_request = true;
};

/// An audit needs the primary, because it would take a standby's lag for a loss.
bool needs_primary(const database_request& request) {
  return !std::holds_alternative<load_request>(request)
         && !std::holds_alternative<binding_query>(request)
         && !std::holds_alternative<reminder_query>(request);
}

/// Returns whether a reply shows that the connection leads to the right tables.
bool is_confirmation(const database_request& request, const database_reply& reply) {
  const auto* load = std::get_if<load_request>(&request);
  if (load != nullptr)
    return reply.marks.size() == load->marks.size();
  // A listing proves nothing, but the exporter's checks use the same connections.
  return !reply.accepted.empty() || std::holds_alternative<reminder_query>(request);
}

result<void> prepare_primary(pooled_connection& pooled, const database_request& request) {
  const auto* bind = std::get_if<bind_request>(&request);
  if (bind != nullptr && !bind->expected.cluster && pooled.format != table_format::none)
    if (auto own = check_current_schema(pooled.link, to_string(bind->binding.owner.cluster)); !own)
      return own;
  if (pooled.format != table_format::current)
    if (auto migrated = migrate(pooled.link, pooled.format); !migrated)
      return migrated;
  pooled.format = table_format::current;
  if (auto allowed = check_no_subscription(pooled.link);
      !allowed || !std::holds_alternative<index_request>(request))
    return allowed;
  return create_reminder_index(pooled.link);
}

result<database_reply> run_request(pooled_connection& pooled, const std::string& set,
                                   const database_request& request) {
  const auto* bind = std::get_if<bind_request>(&request);
  if (pooled.format < (needs_primary(request) ? table_format::current : table_format::first)) {
    const auto found = read_format(pooled.link);
    if (!found)
      return found.error();
    pooled.format = *found;
  }
  database_reply out;
  // Only a binding creates the tables, with their indexes, so a wrong URL leaves no trace.
  out.has_reminder_index = pooled.format == table_format::none;
  if (pooled.format == table_format::none && bind == nullptr)
    return out;
  if (needs_primary(request))
    if (const auto prepared = prepare_primary(pooled, request); !prepared)
      return prepared.error();
  const bool scans = std::holds_alternative<audit_request>(request)
                     || (bind != nullptr
                         && (bind->change != row_change::none || !bind->baselines.empty()));
  const auto results = pooled.link.run(
    std::visit([&](const auto& x) { return statements_of(set, x); }, request),
    scans ? work::scan : work::lookup);
  if (results) {
    read_results(*results, out);
    return out;
  }
  const auto* batch = std::get_if<export_request>(&request);
  if (batch == nullptr || results.error().code != errc::invalid_argument)
    return results.error();
  auto reply = export_with_refusals(pooled.link, {set, *batch});
  pooled.may_repeat_request = reply.has_value();
  return reply;
}

bool needs_primary(const sql::item_request&) {
  return true;
}

bool is_confirmation(const sql::item_request&, const sql::item_reply& reply) {
  return reply.is_applied || !reply.positions.empty();
}

/// Only a binding creates the table. Without the table, there are no positions.
result<sql::item_reply> run_request(pooled_connection& pooled, const std::string& set,
                                    const sql::item_request& request) {
  if (!pooled.has_items_table && !std::holds_alternative<sql::bind_request>(request)) {
    const auto found = has_items_table(pooled.link);
    if (!found || !*found)
      return found ? result<sql::item_reply>{sql::item_reply{}} : found.error();
    pooled.has_items_table = true;
  }
  return std::visit([&](const auto& x) { return run_items(pooled.link, set, x); }, request);
}

/// Has as many connections as it has had concurrent requests: up to three for each set, or five for
/// a set in SQL.
class pooled_database final : public entity_database {
public:
  explicit pooled_database(std::string url) : url_(std::move(url)) {
    // nop
  }

  result<database_reply> execute(const std::string& set, const database_request& request) override {
    return execute_pooled<database_reply>(set, request);
  }
  result<sql::item_reply> execute(const std::string& set,
                                  const sql::item_request& request) override {
    return execute_pooled<sql::item_reply>(set, request);
  }

private:
  template <class Reply, class Request>
  result<Reply> execute_pooled(const std::string& set, const Request& request) {
    for (;;) {
      auto idle = take_idle_connection(needs_primary(request));
      const bool is_reused = idle.has_value();
      auto pooled = is_reused ? result<pooled_connection>{std::move(*idle)}
                              : connect(needs_primary(request));
      if (!pooled)
        return pooled.error();
      auto reply = run_request(*pooled, set, request);
      if (reply) {
        if (is_confirmation(request, *reply)
            || std::chrono::steady_clock::now() < pooled->opened + refused_connection_age)
          release(std::move(*pooled));
        return reply;
      }
      const std::lock_guard guard{mutex_};
      idle_.clear(); // These connections lead to the same server, which may have been replaced.
      // The server may have closed an idle connection long ago.
      if (!is_reused || !pooled->link.is_lost() || !pooled->may_repeat_request)
        return make_error(errc::database_unavailable, reply.error().message);
    }
  }

  result<pooled_connection> connect(bool must_be_writable) const {
    auto writable = connection::open(url_);
    if (writable)
      return pooled_connection{std::move(*writable)};
    auto any = must_be_writable ? writable.error() : connection::open(url_, false);
    if (!any)
      return any.error();
    return pooled_connection{std::move(*any), false};
  }

  std::optional<pooled_connection> take_idle_connection(bool must_be_writable) {
    const std::lock_guard guard{mutex_};
    if (idle_.empty() || (must_be_writable && !idle_.back().is_writable))
      return std::nullopt;
    auto out = std::move(idle_.back());
    idle_.pop_back();
    return out;
  }

  /// The pool keeps read-only connections only while it has no writable connection.
  void release(pooled_connection pooled) {
    const std::lock_guard guard{mutex_};
    if (!idle_.empty() && idle_.back().is_writable != pooled.is_writable) {
      if (!pooled.is_writable)
        return;
      idle_.clear();
    }
    idle_.push_back(std::move(pooled));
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
