#include "runtime/durable/operator/rewriter.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

namespace {

constexpr std::size_t rewrite_batch_keys_max = 256;
constexpr std::size_t rewrite_batch_bytes_target = std::size_t{512} << 10;
constexpr std::size_t rewrite_failures_max = 1'000;

} // namespace

rewriter::rewriter(const std::string& set, endpoints io, std::uint64_t retry_timeout_ms)
  : steps_(set, io, retry_timeout_ms),
    io_(std::move(io)) {
  // nop
}

result<rewrite_outcome> rewriter::run() && {
  const auto before = steps_.read_attachment();
  auto done = before ? steps_.require_set() : before.error();
  if (done)
    done = steps_.require_host();
  const auto lister = before && before->is_in_sql() ? io_.list_items
                                                    : store_lister(io_.read, steps_.keys());
  const auto list = [&](const folder_query& query) {
    const auto read = [&] { return lister(query); };
    return query.cursor.empty() ? read() : steps_.retry(read); // A wrong URL fails immediately.
  };
  if (done)
    done = for_each_page(list, {}, [this](const folder_page& x) { return rewrite_page(x); });
  if (done)
    done = steps_.check_attachment(*before);
  return done ? result<rewrite_outcome>{std::move(outcome_)} : done.error();
}

result<void> rewriter::rewrite_page(const folder_page& listed) {
  for (auto next = listed.records.begin(); next != listed.records.end();) {
    std::vector<std::string> batch;
    for (std::size_t bytes = 0;
         next != listed.records.end() && batch.size() < rewrite_batch_keys_max
         && bytes < rewrite_batch_bytes_target;
         ++next)
      if (auto key = steps_.keys().entity_of(folder::state, next->key)) {
        bytes += key->size() + next->value.size();
        batch.push_back(std::move(*key));
      }
    if (batch.empty())
      break;
    auto done = steps_.retry([&] {
      const auto fits = steps_.check_memory(bulk_memory_percent_max);
      return fits ? rewrite_batch(batch) : fits;
    });
    if (io_.progress)
      io_.progress(outcome_);
    if (!done)
      return done;
  }
  return {};
}

/// After a transient error, `pending` has the keys to retry.
result<void> rewriter::rewrite_batch(std::vector<std::string>& pending) {
  const auto sent = std::exchange(pending, {});
  const auto received = io_.send(sent);
  result<void> out;
  for (std::size_t index = 0; index < sent.size(); ++index) {
    const auto& reply = received.at(index);
    if (reply) {
      if (!reply->empty()) {
        ++outcome_.rewritten;
        ++outcome_.types[*reply];
      }
      continue;
    }
    const auto& reason = reply.error();
    if (reason.code == errc::malformed || reason.code == errc::value_too_large) {
      if (++outcome_.failed <= rewrite_failures_max)
        outcome_.failures.emplace(sent[index], reason);
      continue;
    }
    out = make_error(reason.code, "The rewrite stopped at the entity '"
                                    + kv::escape_name(sent[index]) + "': " + reason.message);
    // This includes `handler_failed`: a conversion that crashes would also crash the next hosts.
    if (!is_transient_in_bulk(reason.code))
      break;
    pending.push_back(sent[index]);
  }
  return out;
}

} // namespace quorate::durable
