// The archive, which is the store's history on disk: when the cluster keeps it, and how chunks are
// written and read.
#include "runtime/driver/driver.hpp"
#include "runtime/kv/commands.hpp"

#include <algorithm>
#include <utility>

namespace quorate::driver {

namespace {

/// Interval between archive requests to the leader, and minimum interval between archive
/// compactions.
constexpr std::uint64_t archive_upkeep_ms = 1'000;
/// Minimum time for which an archive request stays valid, so that the requesting member can
/// restart.
constexpr std::uint64_t archive_request_ttl_ms_min = 60'000;
/// Timeout for a range read from the archive.
constexpr std::uint64_t archive_read_timeout_ms = 60'000;
/// A chunk stores both the new and the previous value of a put; the third share allows catching up.
constexpr std::uint64_t chunk_bytes_per_log_byte = 3;
/// Extra write budget, such as for the values of a large deletion. It is limited because log syncs
/// queue behind chunk writes.
constexpr std::uint64_t chunk_bytes_per_ms = 40'000;

} // namespace

// -- enabling and disabling the archive -----------------------------------------------------------

/// Restarts the archive after the store was replaced, or archiving was enabled or disabled.
void driver::begin_archive() {
  const auto& store = replica_->state.store();
  archive_work_->store_has_archive = store.has_archive();
  archive_.start(store, marker_.cluster);
  replica_->state.pin_for_archive(archive_.first_unarchived());
}

void driver::tend_archive() {
  auto& archiving = *archive_work_;
  archiving.spare_bytes = options_.tick_ms * chunk_bytes_per_ms;
  if (space_.local() != disk_room::enough)
    archive_.drop_all();
  archive_.trim(replica_->state.store(), log_time_ms());
  while (!archiving.reads.empty() && archiving.reads.front().until_ms <= now_ms_) {
    respond(archiving.reads.front().token, kv::reply{make_error(errc::deadline_exceeded)});
    archiving.reads.pop_front();
  }
  if (!archive_wanted_ || !archive_.is_usable()
      || replica_->state.nodes().feature_level() < machine::archive_feature_level)
    return;
  const auto to = replica_->core.current().leader;
  if (to == marker_.id)
    archiving.wish_heard_ms = now_ms_;
  if (archiving.wish_told.is_due(to, marker_.id, now_ms_, archive_upkeep_ms))
    send(address_of(to), kv::archive_message{marker_.cluster, self(), kv::archive_wish{}});
}

void driver::propose_archiving() {
  auto& archiving = *archive_work_;
  const auto& store = replica_->state.store();
  if (!archiving.wish_heard_ms || archiving.proposed > replica_->state.applied().index
      || replica_->state.nodes().feature_level() < machine::archive_feature_level)
    return;
  const auto kept_ms = options_.archive.retention_ms;
  kv::archiving next;
  next.enabled = kept_ms != 0
                 && now_ms_ - *archiving.wish_heard_ms
                      < std::max(kept_ms, archive_request_ttl_ms_min);
  if (store.has_archive() && now_ms_ - archiving.proposed_ms >= archive_upkeep_ms)
    next.compact_to = std::min(archive_.compaction_target(log_time_ms()), store.readable_from());
  if (next.enabled == store.has_archive() && next.compact_to <= store.retained_from())
    return;
  archiving.proposed_ms = now_ms_;
  if (const auto at = replica_->core.propose({kv::make_archiving(next)}, log_time_ms()))
    archiving.proposed = at->index;
}

void driver::on(const std::string&, kv::archive_message& m) {
  if (replica_ == nullptr || m.cluster != marker_.cluster
      || replica_->state.nodes().role_of(m.from.id) == node_role::outsider)
    return;
  auto& archiving = *archive_work_;
  if (const auto* wanted = std::get_if<kv::chunk_request>(&m.content))
    archiving.search.on(m.from.id, *wanted, now_ms_);
  else if (auto* received = std::get_if<kv::chunk_reply>(&m.content))
    archiving.search.on(m.from.id, std::move(*received));
  else if (leadership_)
    archiving.wish_heard_ms = now_ms_;
}

// -- writing --------------------------------------------------------------------------------------

bool driver::has_chunk_to_cut() const noexcept {
  return archive_work_->spare_bytes != 0 && archive_.is_chunk_due(replica_->state.store());
}

/// Writes chunks in proportion to the applied log, plus one per call while the tick's budget lasts.
void driver::cut_chunks() {
  auto& archiving = *archive_work_;
  const auto& store = replica_->state.store();
  const auto chunk_bytes = options_.archive.chunk_bytes;
  const auto log_bytes = std::max<std::uint64_t>(chunk_bytes / chunk_bytes_per_log_byte, 1);
  auto count = archiving.log_bytes / log_bytes;
  archiving.log_bytes %= log_bytes;
  if (has_chunk_to_cut()) {
    archiving.spare_bytes -= std::min<std::uint64_t>(archiving.spare_bytes, chunk_bytes);
    ++count;
  }
  for (; count > 0 && archive_.is_chunk_due(store); --count) {
    archive_.write_chunk(store, replica_->state.log_time_ms(), space_.local() == disk_room::enough);
    replica_->state.pin_for_archive(archive_.first_unarchived());
  }
}

// -- reading --------------------------------------------------------------------------------------

void driver::on_chunk_read(kv::chunk_read found) {
  if (archive_work_)
    archive_work_->search.on(std::move(found));
}

void driver::read_past(request_token token, kv::range_query content) {
  auto& archiving = *archive_work_;
  if (archiving.reads.size() >= limits::archive_range_reads_max)
    return respond(token, kv::reply{make_error(errc::overloaded)});
  archiving.reads.push_back(
    {token, kv::past_range{std::move(content)}, now_ms_ + archive_read_timeout_ms});
  archiving.search.fetch(archiving.reads.back().range.next_position());
}

/// Fetches the chunks that watches and reads need. Call it after the watches have scanned.
void driver::search_chunks() {
  auto& search = archive_work_->search;
  for (const auto& each : watches_.take_chunk_requests())
    search.fetch(each);
  if (search.is_idle() || replica_->state.is_applying())
    return;
  std::vector<node_id> peers;
  const auto& active = replica_->core.active_config();
  for (const auto* replicas : {&active.voters, &active.outgoing, &active.learners})
    for (const auto& each : *replicas)
      if (each.id != marker_.id)
        peers.push_back(each.id);
  for (search.advance(peers, now_ms_); search.has_results(); search.advance(peers, now_ms_)) {
    auto results = search.take_results();
    for (auto& [recipient, content] : results.to_members)
      send(address_of(recipient), kv::archive_message{marker_.cluster, self(), std::move(content)});
    for (const auto& each : results.found)
      watches_.on_chunk_found(each);
    for (const auto& each : results.missing)
      watches_.on_chunk_missing(each, replica_->state.store());
    follow_past_reads(results);
  }
}

void driver::follow_past_reads(const kv::chunk_search::results& results) {
  auto& archiving = *archive_work_;
  const auto& store = replica_->state.store();
  const auto is_answered = [&](past_read& read) {
    auto& range = read.range;
    const bool is_missing = std::count(results.missing.begin(), results.missing.end(),
                                       range.next_position())
                            != 0;
    if (is_missing || range.query().at_revision < store.retained_from()) {
      respond(read.token, reply_to(store.range(range.query())));
      return true;
    }
    for (const auto& each : results.found)
      if (!range.is_complete(store) && each->name().contains(range.next_position()))
        range.add_chunk(*each, store);
    const bool is_complete = range.is_complete(store);
    if (is_complete)
      respond(read.token, reply_to(range.finish(store)));
    else
      archiving.search.fetch(range.next_position());
    return is_complete;
  };
  archiving.reads.remove_if(is_answered);
}

} // namespace quorate::driver
