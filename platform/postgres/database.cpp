// Implements `entity_database` with a pool of connections.
#include "quorate/postgres.hpp"
#include "platform/postgres/former_tables.hpp"
#include "platform/postgres/items.hpp"
#include "platform/postgres/schema.hpp"
#include "runtime/durable/database/entity_database.hpp"
#include "runtime/durable/sql/split_request.hpp"

#include <future>
#include <mutex>
#include <utility>

namespace quorate::postgres {

namespace {

using durable::sql::item_reply;
using durable::sql::item_request;
using pool_clock = std::chrono::steady_clock;

/// After a reply without positions, a connection of this age is replaced, because a new session may
/// reach another server or schema. The age limits the rate of new connections.
constexpr std::chrono::seconds refused_connection_age{5};
/// An operator may distribute the table, or move its shards, at any time.
constexpr std::chrono::seconds layout_age_max{10};

struct pooled_connection {
  connection link;
  pool_clock::time_point opened = pool_clock::now();
  table_layout layout{};
  pool_clock::time_point layout_read{};
  bool is_in_doubt = false; ///< The last reply hasn't shown that the session reaches the right
                            ///< table.
};

/// Only a binding creates the table, so that a wrong URL leaves no trace.
result<void> update_layout(pooled_connection& pooled, bool creates_table) {
  if (pooled.layout.exists && !creates_table
      && pool_clock::now() < pooled.layout_read + layout_age_max)
    return {};
  auto found = read_table_layout(pooled.link);
  if (found && creates_table) {
    const auto prepared = prepare_schema(pooled.link, *found);
    found = prepared ? read_table_layout(pooled.link) : prepared.error();
  }
  if (!found)
    return found.error();
  pooled.layout = std::move(*found);
  pooled.layout_read = pool_clock::now();
  return {};
}

/// Without the table, there are no positions.
result<item_reply> run_request(pooled_connection& pooled, const std::string& set,
                               const item_request& request) {
  const item_table table{pooled.link, set, !pooled.layout.servers.empty()};
  auto out = pooled.layout.exists
               ? std::visit([&](const auto& x) { return run_items(table, x); }, request)
             : std::holds_alternative<durable::sql::summary_request>(request)
               ? summarize_database(pooled.link)
               : item_reply{};
  pooled.is_in_doubt = out && out->applied.empty() && out->positions.empty();
  return out;
}

/// Has as many connections as it has had concurrent transactions: up to five for each set and
/// server.
class pooled_database final : public entity_database {
public:
  explicit pooled_database(std::string url) : url_(std::move(url)) {
    // nop
  }

  result<item_reply> execute(const std::string& set, const item_request& request) override {
    table_layout layout;
    auto out = with_connection([&](pooled_connection& pooled) -> result<item_reply> {
      if (const auto updated = update_layout(
            pooled, std::holds_alternative<durable::sql::bind_request>(request));
          !updated)
        return updated.error();
      layout = pooled.layout;
      return layout.servers.empty() ? run_request(pooled, set, request) : item_reply{};
    });
    return out && !layout.servers.empty() ? execute_on_workers(set, request, layout)
                                          : std::move(out);
  }

  result<std::vector<std::string>> list_sets() override {
    return with_connection([](pooled_connection& pooled) -> result<std::vector<std::string>> {
      if (const auto updated = update_layout(pooled, false); !updated)
        return updated.error();
      return pooled.layout.exists ? list_item_sets(pooled.link) : std::vector<std::string>{};
    });
  }

  result<durable::former::reply> read_former_tables(
    const std::string& set, const durable::former::request& request) override {
    return with_connection([&](pooled_connection& pooled) {
      return postgres::read_former_tables(pooled.link, set, request);
    });
  }

private:
  /// Each worker gets its own transaction through the coordinator, so that it fails by itself.
  result<item_reply> execute_on_workers(const std::string& set, const item_request& request,
                                        const table_layout& layout) {
    const auto server_of = [&layout](std::uint32_t shard) { return layout.servers.at(shard); };
    const auto parts = durable::sql::split_request(request, server_of);
    std::map<std::uint32_t, std::future<result<item_reply>>> running;
    for (const auto& [server, part] : parts)
      running[server] = std::async(running.empty() ? std::launch::deferred : std::launch::async,
                                   [&] {
                                     return with_connection([&](pooled_connection& pooled) {
                                       pooled.layout = layout;
                                       return run_request(pooled, set, part);
                                     });
                                   });
    std::map<std::uint32_t, result<item_reply>> replies;
    for (auto& [server, reply] : running)
      replies.emplace(server, reply.get());
    return durable::sql::join_replies(request, server_of, std::move(replies));
  }

  template <class Work>
  std::invoke_result_t<Work, pooled_connection&> with_connection(const Work& work) {
    for (;;) {
      auto pooled = take_idle_connection();
      const bool is_reused = pooled.has_value();
      if (!is_reused) {
        auto opened = connection::open(url_);
        if (!opened)
          return opened.error();
        pooled.emplace(std::move(*opened));
      }
      auto reply = work(*pooled);
      const std::lock_guard guard{mutex_};
      if (reply) {
        if (!std::exchange(pooled->is_in_doubt, false)
            || pool_clock::now() < pooled->opened + refused_connection_age)
          idle_.push_back(std::move(*pooled));
        return reply;
      }
      // These connections lead to the same server, which may have been replaced.
      if (pooled->layout.servers.empty() || pooled->link.is_lost())
        idle_.clear();
      // The server may have closed an idle connection long ago.
      if (!is_reused || !pooled->link.is_lost())
        return make_error(errc::database_unavailable, reply.error().message);
    }
  }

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
