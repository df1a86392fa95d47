// Connects `durable::rewriter` to the store, the database and the set's hosts.
#include "quorate/durable/rewrite.hpp"

#include "quorate/durable.hpp"
#include "actors/durable/database.hpp"
#include "actors/durable/operator_client.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/operator/rewriter.hpp"

#include <optional>

namespace quorate {

namespace {

using durable::rewriter;

/// Without `joined`, connects on first use, so that a mistyped name creates no shard set.
result<rewrite_outcome> run_rewriter(const client& store, const std::string& set,
                                     const durable_entities* joined,
                                     const rewrite_options& options) {
  rewriter::endpoints io{api::bulk_endpoints_of(store)};
  io.list_items = api::item_lister(store, set, options.database.get());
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
  return rewriter{set, std::move(io), api::clamp_job_duration_ms(options.retry_timeout)}.run();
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

} // namespace quorate
