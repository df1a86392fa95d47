#include "runtime/durable/operator/rewriter.hpp"

#include "runtime/durable/database/memory_pressure.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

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

/// The store comes first: a state that its scan misses is evicted, so it has a row from then on. In
/// the other order, a state's first export and its eviction could fall between the two scans.
result<rewrite_outcome> rewriter::run() && {
  const auto before = steps_.read_attachment();
  auto done = before ? check_preconditions(before->uses_database()) : before.error();
  if (done)
    done = rewrite_pages(source::states);
  if (done && before->uses_database())
    done = rewrite_pages(source::database);
  if (done)
    done = steps_.check_attachment(*before);
  return done ? result<rewrite_outcome>{std::move(outcome_)} : done.error();
}

result<rewrite_outcome> rewriter::run_for_reminders() && {
  auto done = check_preconditions(true);
  if (done)
    done = rewrite_pages(source::reminders);
  return done ? result<rewrite_outcome>{std::move(outcome_)} : done.error();
}

result<void> rewriter::check_preconditions(bool has_database) const {
  if (has_database) {
    if (!io_.list_database)
      return make_error(errc::invalid_argument,
                        "The set has a database, which is needed to list the evicted states.");
    if (const auto first = io_.list_database({}); !first) // A wrong URL fails immediately.
      return first.error();
  } else if (auto exists = steps_.require_set(); !exists) {
    return exists;
  }
  return steps_.require_host();
}

result<rewriter::page> rewriter::list_store(folder kind, const std::string& cursor) const {
  auto rest = kv::prefix_range(steps_.keys().prefix(kind));
  rest.from = std::max(rest.from, cursor);
  auto query = txns::key_value_query(std::move(rest));
  query.limit = 4 * rewrite_batch_keys_max;
  const auto found = io_.read({query});
  if (!found)
    return found.error();
  page out;
  const auto& records = found->range.records;
  for (const auto& record : records)
    if (auto key = steps_.keys().entity_of(kind, record.key))
      out.states.push_back({std::move(*key), record.value.size()});
  if (found->range.has_more && !records.empty())
    out.cursor = records.back().key + '\0';
  return out;
}

result<void> rewriter::rewrite_pages(source listed_from) {
  const bool is_database = listed_from == source::database;
  const auto at_start = steps_.retry(io_.status);
  if (!at_start)
    return at_start.error();
  const auto percent_max = listed_from == source::states
                             ? bulk_memory_percent_max
                             : rewrite_percent_max(at_start->memory_percent);
  const auto kind = listed_from == source::reminders ? folder::reminders : folder::state;
  std::string cursor;
  do {
    auto listed = steps_.retry(
      [&] { return is_database ? io_.list_database(cursor) : list_store(kind, cursor); });
    if (!listed)
      return listed.error();
    for (auto next = listed->states.begin(); next != listed->states.end();) {
      std::vector<std::string> batch;
      for (std::size_t bytes = 0;
           next != listed->states.end() && batch.size() < rewrite_batch_keys_max
           && bytes < rewrite_batch_bytes_target;
           ++next) {
        if (is_database && resident_.count(next->key) != 0)
          continue;
        if (listed_from == source::states && io_.list_database)
          resident_.insert(next->key);
        bytes += next->key.size() + next->bytes;
        batch.push_back(std::move(next->key));
      }
      if (batch.empty())
        break;
      auto done = steps_.retry([&] {
        const auto fits = steps_.check_memory(percent_max);
        return fits ? rewrite_batch(batch) : fits;
      });
      if (io_.progress)
        io_.progress(outcome_);
      if (!done)
        return done;
    }
    cursor = std::move(listed->cursor);
  } while (!cursor.empty());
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
