#include "runtime/client/queues/fallback_poller.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/lease_ids.hpp"

#include <algorithm>
#include <tuple>
#include <utility>

namespace quorate::queues {

namespace {

constexpr std::uint64_t page_records_max = 200;
/// One read returns the values of all jobs of one claim transaction, and is limited to 8 MiB.
constexpr std::size_t claims_per_write_max = 6;
/// With their steps, these blocks stay within the limits of a client's transaction.
constexpr std::size_t blocks_per_write_max = 32;

bool is_failure(const kv::attempt_result& attempt) {
  return attempt.outcome == kv::attempt_outcome::failed
         || attempt.outcome == kv::attempt_outcome::rejected;
}

kv::store_request read_range(kv::key_range keys, std::uint64_t limit) {
  kv::range_request out;
  out.query.keys = std::move(keys);
  out.query.limit = limit;
  return out;
}

/// Extracts the job at `position` from the reply to `read_jobs`.
std::optional<stored_job> extract_job(const kv::txn_result& found, std::size_t position,
                                      std::string_view name) {
  const auto record_at = [&](std::size_t step) -> const kv::record* {
    const auto& records = std::get<kv::range_result>(found.blocks.at(0).steps.at(step)).records;
    return records.empty() ? nullptr : &records.front();
  };
  const auto* waiting = record_at(2 * position);
  const auto* details = record_at(2 * position + 1);
  const auto record = waiting != nullptr ? read_job(waiting->value.view()) : std::nullopt;
  if (!record)
    return std::nullopt;
  const bool has_details = details != nullptr && details->modified >= waiting->created;
  return stored_job{name, *record, waiting->modified,
                    has_details ? read_details(details->value.view()) : job_details{}};
}

} // namespace

fallback_poller::fallback_poller(std::string_view queue, zone_source zones,
                                 std::uint64_t done_retention_ms, base::random rng)
  : keys_(queue),
    done_retention_ms_(done_retention_ms),
    rng_(rng),
    firing_(std::move(zones)) {
  // nop
}

std::uint64_t fallback_poller::idle_delay_ms() const noexcept {
  return cursor_.empty() ? 200 : 10;
}

fallback_poller::step fallback_poller::start(kv::poll_request poll, std::uint64_t now_ms,
                                             std::uint64_t wall_ms) {
  poll_ = {};
  poll_.poll = std::move(poll);
  poll_.now_ms = now_ms;
  poll_.wall_ms = wall_ms;
  poll_.reply.results.assign(poll_.poll.results.size(), kv::result_status::postponed);
  return record();
}

fallback_poller::step fallback_poller::request(
  phase next, std::variant<kv::change, kv::store_request> content) {
  poll_.awaited = next;
  return sharding::request{std::move(content), sharding::never};
}

fallback_poller::step fallback_poller::resume(sharding::store_response response) {
  if (!response)
    return on_error(response.error());
  if (const auto* page = std::get_if<kv::range_reply>(&*response))
    return poll_.awaited == phase::read_page ? on_page(page->found) : on_claims(page->found);
  if (auto* read = std::get_if<kv::txn_read_reply>(&*response)) {
    if (poll_.awaited == phase::fetch)
      return on_fetched(read->found);
    poll_.failed_job = std::move(read->found);
    return record();
  }
  const auto written = sharding::to_change_result(std::move(response));
  if (!written)
    return on_error(written.error());
  if (poll_.awaited == phase::grant) {
    done_lease_ = written->lease;
    done_lease_until_ms_ = poll_.now_ms + done_retention_ms_ / 10 + 1;
    return record();
  }
  if (poll_.awaited == phase::record)
    return on_recorded(*written);
  return poll_.awaited == phase::fire ? claim() : read_claims({});
}

fallback_poller::step fallback_poller::on_error(const error& failure) {
  const bool is_full = failure.code == errc::memory_full;
  if (is_full && poll_.awaited == phase::record && !std::exchange(poll_.is_store_full, true))
    return record();
  if (is_full && poll_.awaited == phase::fire) {
    poll_.reply.problem = "Schedules are postponed: the store is full.";
    return claim();
  }
  if (poll_.awaited == phase::record
      && (failure.code == errc::lease_unknown || failure.code == errc::too_many_keys)) {
    done_lease_ = {};
    return read_claims({}); // The results stay postponed.
  }
  return result<kv::poll_reply>{failure};
}

// -- results --------------------------------------------------------------------------------------

/// Records the first result if it is a failure, else the results before the first failure.
fallback_poller::step fallback_poller::record() {
  const auto& results = poll_.poll.results;
  if (results.empty())
    return read_claims({});
  txn_builder batch;
  if (const auto& first = results.front(); is_failure(first)) {
    if (!poll_.failed_job)
      return request(phase::read_failed, read_jobs({first.claim}));
    const auto job = extract_job(*poll_.failed_job, 0, first.claim.name);
    const write_context context{keys_, rng_, poll_.wall_ms,
                                poll_.is_store_full ? 0 : limits::job_error_text_bytes_max};
    batch.add(job ? fail_job(context, *job, first, poll_.poll.worker, poll_.poll.policy)
                  : release_job(keys_, first.claim));
    return request(phase::record, kv::change{std::move(batch).take()});
  }
  if (!done_lease_ || poll_.now_ms >= done_lease_until_ms_)
    return request(phase::grant,
                   kv::change{kv::lease_grant{kv::random_lease_id(rng_.next()),
                                              done_retention_ms_ + done_retention_ms_ / 10}});
  std::set<std::string_view> names; // A transaction may change a key only once.
  for (const auto& attempt : results) {
    if (is_failure(attempt) || names.size() == blocks_per_write_max
        || !names.insert(attempt.claim.name).second)
      break;
    batch.add(attempt.outcome == kv::attempt_outcome::released
                ? release_job(keys_, attempt.claim)
                : complete_job(keys_, attempt.claim,
                               poll_.is_store_full ? shared_bytes{} : attempt.text, done_lease_,
                               true));
  }
  return request(phase::record, kv::change{std::move(batch).take()});
}

fallback_poller::step fallback_poller::on_recorded(const kv::change_result& written) {
  const auto& blocks = written.results.blocks; // The first block contains the others.
  for (std::size_t i = 0; i + 1 < blocks.size(); ++i) {
    const auto& attempt = poll_.poll.results.at(i);
    const bool lost_output = poll_.is_store_full && !is_failure(attempt) && !attempt.text.empty();
    poll_.reply.results[i] = !blocks[i + 1].succeeded ? kv::result_status::stale
                             : lost_output            ? kv::result_status::output_dropped
                                                      : kv::result_status::recorded;
  }
  return read_claims({});
}

// -- claims ---------------------------------------------------------------------------------------

fallback_poller::step fallback_poller::read_claims(std::string from) {
  auto keys = keys_.claims();
  if (from.empty())
    poll_.reply.claims.clear();
  else
    keys.from = std::move(from);
  return request(phase::read_claims, read_range(std::move(keys), 0));
}

fallback_poller::step fallback_poller::on_claims(const kv::range_result& page) {
  for (const auto& record : page.records) {
    const auto key = parse_key(record.key);
    if (!key)
      continue;
    poll_.claimed_names.insert(key->name);
    if (record.lease == poll_.poll.lease)
      (record.created <= poll_.poll.received ? poll_.reply.claims : poll_.new_claims)
        .push_back({key->name, record.created});
  }
  if (page.more && !page.records.empty())
    return read_claims(page.records.back().key + '\0');
  if (!poll_.new_claims.empty())
    return fetch();
  if (poll_.poll.is_draining || std::exchange(poll_.has_read_page, true))
    return finish();
  auto keys = keys_.jobs_and_schedules();
  keys.from = std::max(keys.from, cursor_);
  return request(phase::read_page, read_range(std::move(keys), page_records_max));
}

fallback_poller::step fallback_poller::on_page(const kv::range_result& page) {
  cursor_ = page.more && !page.records.empty() ? page.records.back().key + '\0' : "";
  txn_builder occurrences;
  std::size_t fired = 0;
  std::set<std::tuple<std::int64_t, revision, std::string, revision>> ready;
  for (const auto& record : page.records) {
    const auto key = parse_key(record.key);
    if (key && key->kind == key_kind::schedule && fired < blocks_per_write_max) {
      const auto bytes = occurrences.bytes();
      firing_.check(keys_, {key->name, record.value.view(), record.modified, {}, false},
                    poll_.wall_ms, occurrences);
      fired += occurrences.bytes() != bytes ? 1 : 0;
    } else if (key && key->kind == key_kind::waiting && poll_.claimed_names.count(key->name) == 0) {
      if (const auto job = read_job(record.value.view()); job && job->due_ms <= poll_.wall_ms)
        ready.emplace(-std::int64_t{job->priority}, record.created, key->name, record.modified);
    }
  }
  poll_.claims = unless_paused(keys_);
  auto slots = std::min<std::size_t>(poll_.poll.free_slots, claims_per_write_max);
  for (auto next = ready.begin(); next != ready.end() && slots > 0; ++next, --slots)
    poll_.claims.add(claim_job(keys_, std::get<2>(*next), std::get<3>(*next), poll_.poll.worker,
                               poll_.poll.lease));
  if (occurrences.empty())
    return claim();
  return request(phase::fire, kv::change{std::move(occurrences).take()});
}

fallback_poller::step fallback_poller::claim() {
  if (poll_.claims.empty())
    return finish();
  return request(phase::claim, kv::change{std::exchange(poll_.claims, txn_builder{}).take()});
}

/// Reads the jobs of the oldest token. If a leader of level 5 has claimed more under that token
/// than one read returns, the next reply lists the rest, and the worker releases those claims.
fallback_poller::step fallback_poller::fetch() {
  auto& claims = poll_.new_claims;
  std::sort(claims.begin(), claims.end(),
            [](const auto& a, const auto& b) { return a.token < b.token; });
  std::size_t count = 1;
  while (count < std::min(claims.size(), claims_per_write_max)
         && claims[count].token == claims.front().token)
    ++count;
  claims.resize(count);
  return request(phase::fetch, read_jobs(claims));
}

kv::store_request fallback_poller::read_jobs(const std::vector<kv::job_claim>& claims) const {
  kv::txn_read_request out;
  auto& steps = out.transaction.blocks.emplace_back().then;
  for (const auto& each : claims)
    for (const auto& key : {keys_.waiting(each.name), keys_.details(each.name)}) {
      kv::range_query query;
      query.keys = kv::single_key(key);
      steps.emplace_back(std::move(query));
    }
  return out;
}

fallback_poller::step fallback_poller::on_fetched(const kv::txn_result& found) {
  const auto& claims = poll_.new_claims;
  for (std::size_t i = 0; i < claims.size(); ++i)
    if (const auto job = extract_job(found, i, claims[i].name))
      poll_.reply.jobs.push_back({claims[i], shared_bytes::copy_of(job->record.value),
                                  job->record.attempts, job->details.timeout_ms});
  poll_.reply.received = claims.front().token;
  return finish();
}

fallback_poller::step fallback_poller::finish() {
  poll_.reply.lists_claims = true;
  if (poll_.reply.problem.empty())
    poll_.reply.problem = firing_.problem();
  return result<kv::poll_reply>{std::exchange(poll_, {}).reply};
}

} // namespace quorate::queues
