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
/// Maximum number of jobs claimed per transaction. Their values, up to 1 MiB each, must fit into
/// one read of at most 8 MiB.
constexpr std::size_t claims_per_write_max = 6;
/// Maximum number of results or schedules per transaction, chosen to stay within the store's limit
/// on transaction steps.
constexpr std::size_t blocks_per_txn_max = 32;

bool is_failure(const kv::attempt_result& attempt) {
  return attempt.outcome == kv::attempt_outcome::failed
         || attempt.outcome == kv::attempt_outcome::rejected;
}

kv::store_request make_range_request(kv::key_range keys, std::uint64_t limit) {
  kv::range_request out;
  out.query.keys = std::move(keys);
  out.query.limit = limit;
  return out;
}

/// Extracts the job at `position` from the reply to `make_job_read_request`.
std::optional<stored_job> extract_job(const kv::txn_result& found, std::size_t position,
                                      std::string_view name) {
  const auto record_at = [&](std::size_t step) -> const kv::record* {
    const auto& records = std::get<kv::range_result>(found.blocks.at(0).steps.at(step)).records;
    return records.empty() ? nullptr : &records.front();
  };
  const auto* waiting = record_at(2 * position);
  const auto* details = record_at(2 * position + 1);
  const auto record = waiting != nullptr ? parse_job_record(waiting->value.view()) : std::nullopt;
  if (!record)
    return std::nullopt;
  const bool has_details = details != nullptr && details->mod_revision >= waiting->create_revision;
  return stored_job{name, *record, waiting->mod_revision,
                    has_details ? parse_job_details(details->value.view()) : job_details{}};
}

} // namespace

fallback_poller::fallback_poller(std::string_view queue, time_zone_lookup zones,
                                 std::uint64_t done_retention_ms, base::random rng)
  : keys_(queue),
    done_job_retention_ms_(done_retention_ms),
    rng_(rng),
    schedule_firing_(std::move(zones)) {
  // nop
}

std::uint64_t fallback_poller::idle_delay_ms() const noexcept {
  return page_cursor_.empty() ? 200 : 10;
}

fallback_poller::request_or_result fallback_poller::start(kv::poll_request poll,
                                                          std::uint64_t now_ms,
                                                          std::uint64_t wall_ms) {
  poll_ = {};
  poll_.poll = std::move(poll);
  poll_.now_ms = now_ms;
  poll_.wall_ms = wall_ms;
  poll_.reply.results.assign(poll_.poll.results.size(), kv::job_result_status::resend_later);
  return record_results();
}

fallback_poller::request_or_result fallback_poller::start_phase(
  phase next, std::variant<kv::change, kv::store_request> content) {
  poll_.current_phase = next;
  return sharding::request{std::move(content), sharding::never};
}

fallback_poller::request_or_result fallback_poller::on_store_reply(
  sharding::store_response response) {
  if (!response)
    return on_error(response.error());
  if (const auto* page = std::get_if<kv::range_reply>(&*response))
    return poll_.current_phase == phase::read_job_page ? on_job_page_read(page->range)
                                                       : on_claims_read(page->range);
  if (auto* read = std::get_if<kv::txn_read_reply>(&*response)) {
    if (poll_.current_phase == phase::fetch_jobs)
      return on_jobs_fetched(read->results);
    poll_.failed_job = std::move(read->results);
    return record_results();
  }
  const auto written = sharding::to_change_result(std::move(response));
  if (!written)
    return on_error(written.error());
  if (poll_.current_phase == phase::grant_completed_jobs_lease) {
    completed_jobs_lease_ = written->lease;
    done_lease_rotation_ms_ = poll_.now_ms + done_job_retention_ms_ / 10 + 1;
    return record_results();
  }
  if (poll_.current_phase == phase::record_results)
    return on_results_recorded(*written);
  return poll_.current_phase == phase::fire_schedules ? claim_jobs() : read_claims({});
}

fallback_poller::request_or_result fallback_poller::on_error(const error& failure) {
  const bool is_full = failure.code == errc::memory_full;
  if (is_full && poll_.current_phase == phase::record_results
      && !std::exchange(poll_.is_store_full, true))
    return record_results();
  if (is_full && poll_.current_phase == phase::fire_schedules) {
    poll_.reply.schedule_problem = "Schedules are postponed: the store is full.";
    return claim_jobs();
  }
  if (poll_.current_phase == phase::record_results
      && (failure.code == errc::lease_unknown || failure.code == errc::too_many_keys)) {
    completed_jobs_lease_ = {};
    return read_claims({}); // The worker will send the results again.
  }
  return result<kv::poll_reply>{failure};
}

// -- results --------------------------------------------------------------------------------------

/// Writes job results to the store. A failure is written alone, because its job must be read first.
/// Other results are batched up to the next failure.
fallback_poller::request_or_result fallback_poller::record_results() {
  const auto& results = poll_.poll.results;
  if (results.empty())
    return read_claims({});
  txn_builder batch;
  if (const auto& first = results.front(); is_failure(first)) {
    if (!poll_.failed_job)
      return start_phase(phase::read_failed_job, make_job_read_request({first.claim}));
    const auto job = extract_job(*poll_.failed_job, 0, first.claim.name);
    const job_write_context context{keys_, rng_, poll_.wall_ms,
                                    poll_.is_store_full ? 0 : limits::job_error_text_bytes_max};
    batch.add(job ? fail_job(context, *job, first, poll_.poll.worker, poll_.poll.policy)
                  : release_job(keys_, first.claim));
    return start_phase(phase::record_results, kv::change{std::move(batch).build()});
  }
  if (!completed_jobs_lease_ || poll_.now_ms >= done_lease_rotation_ms_)
    return start_phase(
      phase::grant_completed_jobs_lease,
      kv::change{kv::lease_grant{kv::random_lease_id(rng_.next()),
                                 done_job_retention_ms_ + done_job_retention_ms_ / 10}});
  std::set<std::string_view> names; // A transaction may change a key only once.
  for (const auto& attempt : results) {
    if (is_failure(attempt) || names.size() == blocks_per_txn_max
        || !names.insert(attempt.claim.name).second)
      break;
    batch.add(attempt.outcome == kv::attempt_outcome::released
                ? release_job(keys_, attempt.claim)
                : complete_job(keys_, attempt.claim,
                               poll_.is_store_full ? shared_bytes{} : attempt.output_or_error,
                               completed_jobs_lease_, true));
  }
  return start_phase(phase::record_results, kv::change{std::move(batch).build()});
}

fallback_poller::request_or_result fallback_poller::on_results_recorded(
  const kv::change_result& written) {
  // Block 0 is the outer block; block i + 1 is result i.
  const auto& blocks = written.results.blocks;
  for (std::size_t i = 0; i + 1 < blocks.size(); ++i) {
    const auto& attempt = poll_.poll.results.at(i);
    const bool lost_output = poll_.is_store_full && !is_failure(attempt)
                             && !attempt.output_or_error.empty();
    poll_.reply.results[i] = !blocks[i + 1].succeeded ? kv::job_result_status::stale_claim
                             : lost_output            ? kv::job_result_status::output_dropped
                                                      : kv::job_result_status::recorded;
  }
  return read_claims({});
}

// -- claims ---------------------------------------------------------------------------------------

fallback_poller::request_or_result fallback_poller::read_claims(std::string from) {
  auto keys = keys_.claims_range();
  if (from.empty())
    poll_.reply.claims.clear();
  else
    keys.from = std::move(from);
  return start_phase(phase::read_claims, make_range_request(std::move(keys), 0));
}

fallback_poller::request_or_result fallback_poller::on_claims_read(const kv::range_result& page) {
  for (const auto& record : page.records) {
    const auto key = parse_key(record.key);
    if (!key)
      continue;
    poll_.claimed_names.insert(key->name);
    if (record.lease == poll_.poll.lease)
      (record.create_revision <= poll_.poll.last_received_token ? poll_.reply.claims
                                                                : poll_.new_claims)
        .push_back({key->name, record.create_revision});
  }
  if (page.has_more && !page.records.empty())
    return read_claims(page.records.back().key + '\0');
  if (!poll_.new_claims.empty())
    return fetch_claimed_jobs();
  if (poll_.poll.is_draining || std::exchange(poll_.has_read_page, true))
    return finish_poll();
  auto keys = keys_.jobs_and_schedules_range();
  keys.from = std::max(keys.from, page_cursor_);
  return start_phase(phase::read_job_page, make_range_request(std::move(keys), page_records_max));
}

fallback_poller::request_or_result fallback_poller::on_job_page_read(const kv::range_result& page) {
  page_cursor_ = page.has_more && !page.records.empty() ? page.records.back().key + '\0' : "";
  txn_builder occurrences;
  std::size_t fired = 0;
  std::set<std::tuple<std::int64_t, revision, std::string, revision>> ready;
  for (const auto& record : page.records) {
    const auto key = parse_key(record.key);
    if (key && key->kind == key_kind::schedule && fired < blocks_per_txn_max) {
      const auto bytes = occurrences.estimated_bytes();
      schedule_firing_.fire_if_due(keys_,
                                   {key->name, record.value.view(), record.mod_revision, {}, false},
                                   poll_.wall_ms, occurrences);
      fired += occurrences.estimated_bytes() != bytes ? 1 : 0;
    } else if (key && key->kind == key_kind::waiting && poll_.claimed_names.count(key->name) == 0) {
      if (const auto job = parse_job_record(record.value.view());
          job && job->due_ms <= poll_.wall_ms)
        ready.emplace(-std::int64_t{job->priority}, record.create_revision, key->name,
                      record.mod_revision);
    }
  }
  poll_.claim_txn = make_txn_unless_paused(keys_);
  auto slots = std::min<std::size_t>(poll_.poll.free_slots, claims_per_write_max);
  for (auto next = ready.begin(); next != ready.end() && slots > 0; ++next, --slots)
    poll_.claim_txn.add(claim_job(keys_, std::get<2>(*next), std::get<3>(*next), poll_.poll.worker,
                                  poll_.poll.lease));
  if (occurrences.empty())
    return claim_jobs();
  return start_phase(phase::fire_schedules, kv::change{std::move(occurrences).build()});
}

fallback_poller::request_or_result fallback_poller::claim_jobs() {
  if (poll_.claim_txn.empty())
    return finish_poll();
  return start_phase(phase::claim_jobs,
                     kv::change{std::exchange(poll_.claim_txn, txn_builder{}).build()});
}

/// Reads the newly claimed jobs that share the oldest fencing token. A leader's dispatcher may have
/// claimed more jobs under that token than fit into one read. The next reply then lists the
/// remaining claims, and the worker releases them.
fallback_poller::request_or_result fallback_poller::fetch_claimed_jobs() {
  auto& claims = poll_.new_claims;
  std::sort(claims.begin(), claims.end(),
            [](const auto& a, const auto& b) { return a.claim_token < b.claim_token; });
  std::size_t count = 1;
  while (count < std::min(claims.size(), claims_per_write_max)
         && claims[count].claim_token == claims.front().claim_token)
    ++count;
  claims.resize(count);
  return start_phase(phase::fetch_jobs, make_job_read_request(claims));
}

kv::store_request fallback_poller::make_job_read_request(
  const std::vector<kv::job_claim>& claims) const {
  kv::txn_read_request out;
  auto& steps = out.transaction.blocks.emplace_back().then;
  for (const auto& each : claims)
    for (const auto& key : {keys_.waiting_key(each.name), keys_.details_key(each.name)}) {
      kv::range_query query;
      query.keys = kv::single_key(key);
      steps.emplace_back(std::move(query));
    }
  return out;
}

fallback_poller::request_or_result fallback_poller::on_jobs_fetched(const kv::txn_result& found) {
  const auto& claims = poll_.new_claims;
  for (std::size_t i = 0; i < claims.size(); ++i)
    if (const auto job = extract_job(found, i, claims[i].name))
      poll_.reply.jobs.push_back({claims[i], shared_bytes::copy_of(job->record.value),
                                  job->record.failed_attempts, job->details.timeout_ms});
  poll_.reply.last_received_token = claims.front().claim_token;
  return finish_poll();
}

fallback_poller::request_or_result fallback_poller::finish_poll() {
  poll_.reply.has_claim_list = true;
  if (poll_.reply.schedule_problem.empty())
    poll_.reply.schedule_problem = schedule_firing_.describe_problem();
  return result<kv::poll_reply>{std::exchange(poll_, {}).reply};
}

} // namespace quorate::queues
