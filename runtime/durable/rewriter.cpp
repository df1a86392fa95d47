#include "runtime/durable/rewriter.hpp"

#include "runtime/client/store_request.hpp"
#include "runtime/durable/database/memory_pressure.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

namespace {

constexpr std::size_t rewrite_batch_keys_max = 256;
constexpr std::size_t rewrite_batch_bytes_target = std::size_t{512} << 10;
constexpr std::size_t rewrite_failures_max = 1'000;
/// A host that has just joined owns no shard yet.
constexpr std::uint64_t rewrite_owner_timeout_ms = 5'000;
/// Resident states only add their new fields.
constexpr std::uint32_t rewrite_resident_percent_max = 90;

bool is_transient_in_rewrite(errc code) {
  return sharding::is_transient(code) || base::has_trait(code, base::out_of_space);
}

/// Older hosts name the unknown message, with the same code as for an unreadable state.
bool is_rewrite_unknown(const error& reason) {
  return reason.code == errc::malformed
         && reason.message.find(rewrite_request::quorate_schema().name) != std::string::npos;
}

} // namespace

rewriter::rewriter(const std::string& set, endpoints io, std::uint64_t retry_timeout_ms)
  : set_(set),
    keys_(set),
    io_(std::move(io)),
    retry_timeout_ms_(retry_timeout_ms) {
  // nop
}

template <class Step>
auto rewriter::retry(std::uint64_t timeout_ms, const Step& step) const {
  return client_side::retry_for(
    io_.clock, timeout_ms, sharding::request_backoff, step,
    [](const auto& x) { return !x && is_transient_in_rewrite(x.error().code); });
}

/// The store comes first: a state that its scan misses is evicted, so it has a row from then on. In
/// the other order, a state's first export and its eviction could fall between the two scans.
result<rewrite_outcome> rewriter::run() && {
  const auto before = read_attachment();
  auto done = before ? check_preconditions(before->uses_database()) : before.error();
  if (done)
    done = rewrite_pages(source::states);
  if (done && before->uses_database())
    done = rewrite_pages(source::database);
  const auto after = done ? retry(retry_timeout_ms_, [this] { return read_attachment(); })
                          : done.error();
  if (!after)
    return after.error();
  if (after->uses_database() != before->uses_database() || after->generation != before->generation)
    return make_error(errc::precondition_failed,
                      "The set's database was attached or detached meanwhile, so states may have "
                      "been missed. Repeat the rewrite.");
  return std::move(outcome_);
}

result<rewrite_outcome> rewriter::run_for_reminders() && {
  auto done = check_preconditions(true);
  if (done)
    done = rewrite_pages(source::reminders);
  return done ? result<rewrite_outcome>{std::move(outcome_)} : done.error();
}

result<attachment> rewriter::read_attachment() const {
  const auto found = io_.read({txns::key_value_query(kv::single_key(keys_.control()))});
  if (!found)
    return found.error();
  if (found->range.records.empty())
    return attachment{};
  const auto control = read_record<control_record>(found->range.records.front().value.view());
  return control ? result<attachment>{control->database} : control.error();
}

result<void> rewriter::require_key(const std::string& prefix, error otherwise) const {
  const auto found = io_.read({txns::first_key_query(kv::prefix_range(prefix))});
  if (!found)
    return found.error();
  return found->range.records.empty() ? std::move(otherwise) : result<void>{};
}

result<void> rewriter::check_preconditions(bool has_database) const {
  if (has_database) {
    if (!io_.list_database)
      return make_error(errc::invalid_argument,
                        "The set has a database, which is needed to list the evicted states.");
    if (const auto first = io_.list_database({}); !first) // A wrong URL fails immediately.
      return first.error();
  } else if (auto exists = require_key(keys_.prefix(),
                                       make_error(errc::key_absent, "That set doesn't exist."));
             !exists) {
    return exists;
  }
  return retry(std::min(retry_timeout_ms_, rewrite_owner_timeout_ms), [this] {
    return require_key(sharding::shard_keys{set_}.ownership_prefix(),
                       make_error(errc::unreachable, "No process hosts the set, and only a host "
                                                     "can convert its states. Start a host."));
  });
}

result<rewriter::page> rewriter::list_store(folder kind, const std::string& cursor) const {
  auto rest = kv::prefix_range(keys_.prefix(kind));
  rest.from = std::max(rest.from, cursor);
  auto query = txns::key_value_query(std::move(rest));
  query.limit = 4 * rewrite_batch_keys_max;
  const auto found = io_.read({query});
  if (!found)
    return found.error();
  page out;
  const auto& records = found->range.records;
  for (const auto& record : records)
    if (auto key = keys_.entity_of(kind, record.key))
      out.states.push_back({std::move(*key), record.value.size()});
  if (found->range.has_more && !records.empty())
    out.cursor = records.back().key + '\0';
  return out;
}

result<void> rewriter::rewrite_pages(source listed_from) {
  const bool is_database = listed_from == source::database;
  const auto at_start = retry(retry_timeout_ms_, io_.status);
  if (!at_start)
    return at_start.error();
  const auto percent_max = listed_from == source::states
                             ? rewrite_resident_percent_max
                             : rewrite_percent_max(at_start->memory_percent);
  const auto kind = listed_from == source::reminders ? folder::reminders : folder::state;
  std::string cursor;
  do {
    auto listed = retry(retry_timeout_ms_, [&] {
      return is_database ? io_.list_database(cursor) : list_store(kind, cursor);
    });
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
      auto done = retry(retry_timeout_ms_, [&] {
        const auto fits = check_memory(percent_max);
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

result<void> rewriter::check_memory(std::uint32_t percent_max) const {
  const auto status = io_.status();
  if (!status)
    return status.error();
  if (status->memory_percent < percent_max)
    return {};
  return make_error(errc::memory_full,
                    "The store uses " + std::to_string(status->memory_percent)
                      + " % of its memory limit, and the rewrite continues only below "
                      + std::to_string(percent_max) + " %. Free memory, or raise the limit.");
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
    if (is_rewrite_unknown(reason))
      return make_error(errc::feature_level_too_low,
                        "A host of the set runs release 0.5.0 or earlier, which can't rewrite "
                        "states. Upgrade all hosts.");
    if (reason.code == errc::malformed || reason.code == errc::value_too_large) {
      if (++outcome_.failed <= rewrite_failures_max)
        outcome_.failures.emplace(sent[index], reason);
      continue;
    }
    out = make_error(reason.code, "The rewrite stopped at the entity '"
                                    + kv::escape_name(sent[index]) + "': " + reason.message);
    // This includes `handler_failed`: a conversion that crashes would also crash the next hosts.
    if (!is_transient_in_rewrite(reason.code))
      break;
    pending.push_back(sent[index]);
  }
  return out;
}

} // namespace quorate::durable
