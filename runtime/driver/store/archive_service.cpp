#include "runtime/driver/store/archive_service.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/commands.hpp"

#include <algorithm>
#include <vector>

namespace quorate::driver {

namespace {

/// Interval between archive requests to the leader, and minimum interval between compactions.
constexpr std::uint64_t archive_upkeep_interval_ms = 1'000;

/// Minimum time for which an archive request stays valid, so that its sender can restart.
constexpr std::uint64_t archive_request_ttl_ms_min = 60'000;

constexpr std::uint64_t archive_read_timeout_ms = 60'000;

/// Archive bytes that may be written per applied log byte. Keeping up needs a factor of 2, because
/// a chunk stores both the new and the previous value of a put. A factor of 3 lets a lagging
/// archive catch up.
constexpr std::uint64_t archive_bytes_per_log_byte = 3;

/// Archive bytes that may be written per millisecond regardless of log growth, for example for the
/// values of a large deletion. The rate is limited because log syncs queue behind chunk writes.
constexpr std::uint64_t archive_write_bytes_per_ms = 40'000;

} // namespace

// -- events ---------------------------------------------------------------------------------------

void archive_service::on_log_started() {
  active_.emplace(kv::chunk_search{archive_, node_.cluster(), node_.election_timeout_ms()});
  if (!node_.local_replica().loader) // An empty store would make the chunks look obsolete.
    restart();
}

void archive_service::on_log_dropped() {
  active_.reset();
  archive_.stop_and_delete_chunks();
}

void archive_service::restart() {
  active_->was_enabled = node_.store().has_archive();
  archive_.start(node_.store(), node_.cluster());
  node_.local_replica().state.pin_events_for_archive(archive_.first_unarchived_event());
}

void archive_service::on_applied() {
  if (node_.store().has_archive() != active_->was_enabled)
    restart();
}

void archive_service::on_leadership_established() {
  active_->last_proposal = {};
  // A member must have asked the previous leader for archiving, so treat that request as renewed.
  if (node_.store().has_archive())
    active_->last_request_ms = node_.now_ms();
}

void archive_service::tick() {
  const auto now_ms = node_.now_ms();
  active_->tick_budget_bytes = node_.settings().tick_ms * archive_write_bytes_per_ms;
  if (!node_.has_disk_space())
    archive_.drop_all_chunks();
  archive_.delete_old_chunks(node_.store(), node_.log_time_ms());
  auto& reads = active_->reads;
  for (; !reads.empty() && reads.front().deadline_ms <= now_ms; reads.pop_front())
    node_.refuse(reads.front().token, make_error(errc::deadline_exceeded));
  if (!is_wanted_ || !archive_.is_configured())
    return;
  const auto leader = node_.core().current_status().leader;
  if (leader == node_.self().id)
    active_->last_request_ms = now_ms;
  if (active_->request_reminder.is_due(leader, node_.self().id, now_ms, archive_upkeep_interval_ms))
    node_.send(node_.address_of(leader),
               kv::archive_message{node_.cluster(), node_.self(), kv::archive_wish{}});
}

void archive_service::receive(kv::archive_message& message) {
  const auto sender = message.from.id;
  if (!active_ || message.cluster != node_.cluster()
      || node_.state().nodes().role_of(sender) == node_role::outsider)
    return;
  if (const auto* request = std::get_if<kv::chunk_request>(&message.content))
    active_->search.on(sender, *request, node_.now_ms());
  else if (auto* response = std::get_if<kv::chunk_reply>(&message.content))
    active_->search.on(sender, std::move(*response));
  else if (node_.elected_in())
    active_->last_request_ms = node_.now_ms();
}

void archive_service::on_chunk_read(kv::chunk_read_result chunk) {
  if (active_)
    active_->search.on(std::move(chunk));
}

void archive_service::advance() {
  write_chunks();
  fetch_chunks();
}

// -- writing --------------------------------------------------------------------------------------

void archive_service::propose_changes() {
  if (!active_->last_request_ms || active_->last_proposal > node_.state().applied().index)
    return;
  const auto& store = node_.store();
  const auto now_ms = node_.now_ms();
  const auto retention_ms = node_.settings().archive.retention_ms;
  const auto request_ttl_ms = std::max(retention_ms, archive_request_ttl_ms_min);
  kv::archiving next;
  next.enabled = retention_ms != 0 && now_ms - *active_->last_request_ms < request_ttl_ms;
  if (store.has_archive() && now_ms - active_->last_proposal_ms >= archive_upkeep_interval_ms)
    next.compact_to = std::min(archive_.compaction_target(node_.log_time_ms()),
                               store.oldest_revision_in_memory());
  if (next.enabled == store.has_archive() && next.compact_to <= store.oldest_retained_revision())
    return;
  active_->last_proposal_ms = now_ms;
  if (const auto position = node_.propose(kv::make_archive_entry(next)))
    active_->last_proposal = position->index;
}

bool archive_service::has_chunk_to_write() const noexcept {
  return active_->tick_budget_bytes != 0 && archive_.is_chunk_due(node_.store());
}

/// Writes the archive chunks that are due. The number of chunks is proportional to the applied log
/// bytes, plus one extra chunk if the current tick has write budget left.
void archive_service::write_chunks() {
  const std::uint64_t chunk_bytes = node_.settings().archive.chunk_bytes;
  const auto log_bytes_per_chunk = std::max<std::uint64_t>(chunk_bytes / archive_bytes_per_log_byte,
                                                           1);
  auto count = active_->log_bytes / log_bytes_per_chunk;
  active_->log_bytes %= log_bytes_per_chunk;
  if (has_chunk_to_write()) {
    active_->tick_budget_bytes -= std::min(active_->tick_budget_bytes, chunk_bytes);
    ++count;
  }
  for (; count > 0 && archive_.is_chunk_due(node_.store()); --count) {
    archive_.write_chunk(node_.store(), node_.state().log_time_ms(), node_.has_disk_space());
    node_.local_replica().state.pin_events_for_archive(archive_.first_unarchived_event());
  }
}

// -- reading --------------------------------------------------------------------------------------

void archive_service::read_range(request_token token, kv::range_query query) {
  auto& reads = active_->reads;
  if (reads.size() >= limits::archive_range_reads_max)
    return node_.refuse(token, make_error(errc::overloaded));
  reads.push_back(
    {token, kv::past_range{std::move(query)}, node_.now_ms() + archive_read_timeout_ms});
  active_->search.fetch(reads.back().range.next_event_position());
}

void archive_service::fail_reads(errc code) {
  for (const auto& read : std::exchange(active_->reads, {}))
    node_.refuse(read.token, make_error(code));
}

void archive_service::fetch_chunks() {
  auto& search = active_->search;
  watches_.request_chunks(search);
  if (search.is_idle() || node_.state().has_partly_applied_entry())
    return;
  std::vector<node_id> peers;
  const auto& config = node_.core().active_config();
  for (const auto* replicas : {&config.voters, &config.outgoing, &config.learners})
    for (const auto& peer : *replicas)
      if (peer.id != node_.self().id)
        peers.push_back(peer.id);
  const auto now_ms = node_.now_ms();
  for (search.advance_searches(peers, now_ms); search.has_results();
       search.advance_searches(peers, now_ms)) {
    auto results = search.take_results();
    for (auto& [recipient, content] : results.outgoing_messages)
      node_.send(node_.address_of(recipient),
                 kv::archive_message{node_.cluster(), node_.self(), std::move(content)});
    watches_.on_chunks(results);
    active_->reads.remove_if([&](range_read& read) { return try_complete(read, results); });
  }
}

/// Adds the fetched chunks to a read. Returns true if the read needs no more chunks.
bool archive_service::try_complete(range_read& read, const kv::chunk_search::results& results) {
  const auto& store = node_.store();
  auto& range = read.range;
  const auto& missing = results.missing_positions;
  if (std::count(missing.begin(), missing.end(), range.next_event_position()) != 0
      || range.query().at_revision < store.oldest_retained_revision()) {
    node_.respond(read.token,
                  to_store_refusal(store.view().check_readable(range.query().at_revision).error()));
    return true;
  }
  for (const auto& chunk : results.found_chunks)
    if (!range.is_complete(store) && chunk->descriptor().contains(range.next_event_position()))
      range.add_chunk(*chunk, store);
  if (!range.is_complete(store)) {
    active_->search.fetch(range.next_event_position());
    return false;
  }
  scans_.start(read.token, std::move(range));
  return true;
}

} // namespace quorate::driver
