// Connects `durable::rewriter` to the store, the database and the set's hosts.
#include "quorate/durable/rewrite.hpp"

#include "quorate/durable.hpp"
#include "quorate/internal/durable.hpp"
#include "actors/durable/database.hpp"
#include "actors/durable/operator_client.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/database/entity_database.hpp"
#include "runtime/durable/operator/rewriter.hpp"

#include <optional>

namespace quorate {

namespace {

using durable::rewriter;

result<rewriter::page> to_rewrite_page(result<durable::database_reply> found) {
  if (!found)
    return found.error();
  rewriter::page out{{}, std::move(found->cursor)};
  for (auto& row : found->rows)
    if (!row.state.empty())
      out.states.push_back({std::move(row.key), row.state.size()});
  return out;
}

/// Without `joined`, connects on first use, so that a mistyped name creates no shard set.
result<rewrite_outcome> run_rewriter(
  const client& store, const std::string& set, const durable_entities* joined,
  const rewrite_options& options, result<rewrite_outcome> (rewriter::*run)() && = &rewriter::run) {
  rewriter::endpoints io{api::bulk_endpoints_of(store)};
  if (options.database != nullptr)
    io.list_database = [&](const std::string& cursor) {
      return to_rewrite_page(api::read_database_page(store, set, *options.database, cursor));
    };
  std::optional<durable_entities> caller;
  io.send = [&](const std::vector<std::string>& keys) {
    if (joined == nullptr) {
      auto connected = durable_entities::connect(store, set);
      if (!connected)
        return rewriter::replies(keys.size(), connected.error());
      joined = &caller.emplace(std::move(*connected));
    }
    return api::send_concurrently<std::string>(
      keys.size(), [&](std::size_t index, const auto& done) {
        joined->request(keys[index], durable::rewrite_request{}, {}, done);
      });
  };
  io.progress = options.progress;
  return (rewriter{set, std::move(io), api::clamp_job_duration_ms(options.retry_timeout)}.*run)();
}

} // namespace

result<rewrite_outcome> rewrite_durable_set(const client& store, const std::string& set,
                                            const rewrite_options& options) {
  return run_rewriter(store, set, nullptr, options);
}

result<rewrite_outcome> rewrite_durable_set(const client& store, const durable_entities& set,
                                            const rewrite_options& options) {
  return run_rewriter(store, set.name(), &set, options);
}

result<rewrite_outcome> evict_durable_reminders(const client& store, const std::string& set,
                                                const rewrite_options& options) {
  if (options.database == nullptr)
    return make_error(errc::invalid_argument, "rewrite_options::database is required.");
  const auto allowed = api::allow_evicted_reminders(store, set, *options.database);
  return allowed ? run_rewriter(store, set, nullptr, options, &rewriter::run_for_reminders)
                 : allowed.error();
}

result<bool> api::bring_into_store(const client& store, const std::string& set,
                                   const std::string& key) {
  const auto caller = durable_entities::connect(store, set);
  const auto written = caller ? caller->request(key, durable::rewrite_request{}) : caller.error();
  if (written)
    return !written->empty();
  return make_error(written.error().code,
                    "The entity's reminders may be evicted, and only a host can load them: "
                      + written.error().message);
}

} // namespace quorate
