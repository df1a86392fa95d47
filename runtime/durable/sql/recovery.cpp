#include "runtime/durable/sql/recovery.hpp"

#include "runtime/durable/edits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <ranges>
#include <utility>

namespace quorate::durable::sql {

namespace {

/// A read of the bounds has two steps for each shard.
constexpr std::size_t round_shards_max = 256;
constexpr std::uint32_t retries_max = 3;

constexpr const char* lost_records_text =
  "the database lacks changes that the journal no longer has. Check the URL, let a running restore finish, or restore a newer backup of the database. If those changes are lost, run 'quorate entity adopt'.";
constexpr const char* foreign_records_text =
  "the database has changes that the store lacks, as after a restore of only one of the two. Restore backups of the same moment, or keep the database's data with 'quorate entity adopt'.";

/// Merges consecutive records into one transaction.
class merged_records {
public:
  void add(item_changes record, revision committed) {
    for (auto& rows : record.erased) {
      erase_rows(writes_, rows);
      erased_.push_back(std::move(rows));
    }
    for (const auto& write : record.writes)
      writes_[write.key] = {write, committed};
  }

  apply_request to_request(const context& shared, std::uint32_t shard, position_move move) const {
    auto out = shared.start_apply();
    out.moves[shard] = move;
    for (const auto& rows : erased_)
      out.erased.push_back({shard, rows});
    for (const auto& [key, write] : writes_)
      out.writes.push_back(shared.to_write(shard, write.first, write.second));
    return out;
  }

private:
  std::vector<row_range> erased_;
  std::map<item_key, std::pair<item_value, revision>> writes_;
};

std::string store_failure_text(const error& reason) {
  return "the store fails: " + to_string(reason);
}

} // namespace

/// Release 0.4.0 has recorded the layouts in another folder, and with fewer details.
std::vector<kv::txn_step> layout_queries(const set_keys& keys) {
  return {txns::key_value_query(kv::prefix_range(keys.prefix(folder::layout))),
          txns::key_value_query(kv::prefix_range(keys.types_prefix()))};
}

layout_map layouts_in(const set_keys& keys, const std::vector<kv::record>& records) {
  layout_map out;
  for (const auto& prefix : {keys.types_prefix(), keys.prefix(folder::layout)})
    for (const auto& record : records)
      if (record.key.starts_with(prefix))
        out.emplace(record.key.substr(prefix.size()), record.value.view());
  return out;
}

std::uint64_t recovery::due_ms() const {
  auto out = never;
  for (const auto& status : context_.shards() | std::views::values)
    if (!status.is_current && round_.empty())
      out = std::min(out, status.recovery_backoff.not_before_ms());
  return out;
}

void recovery::advance() {
  if (due_ms() > context_.now_ms())
    return;
  check_request request;
  for (const auto& [shard, status] : context_.shards())
    if (!status.is_current && status.recovery_backoff.not_before_ms() <= context_.now_ms()
        && round_.size() < round_shards_max) {
      round_.emplace(shard, attempt{status.epoch});
      request.shards.insert(shard);
    }
  context_.send(std::move(request),
                [this](const result<item_reply>& reply) { on_positions(reply); });
}

/// Returns false if the shard was invalidated or released during this round.
bool recovery::is_wanted(std::uint32_t shard) const {
  const auto* status = context_.find(shard);
  return status != nullptr && status->epoch == round_.at(shard).epoch;
}

// -- comparing ------------------------------------------------------------------------------------

void recovery::on_positions(const result<item_reply>& reply) {
  if (!reply)
    return refuse_all(reply.error().message);
  for (const auto& [shard, reason] : reply->failures)
    refuse(shard, reason.message);
  const bool needs_layouts = std::ranges::any_of(round_ | std::views::keys, [this](auto shard) {
    return is_wanted(shard) && context_.find(shard)->needs_layouts;
  });
  auto queries = needs_layouts ? layout_queries(context_.keys) : std::vector<kv::txn_step>{};
  queries.emplace_back(txns::key_value_query(kv::single_key(context_.keys.control())));
  for (auto& [shard, current] : round_) {
    if (const auto found = reply->positions.find(shard); found != reply->positions.end())
      current.found = found->second;
    queries.emplace_back(txns::first_key_query(context_.journal.all(shard)));
    queries.emplace_back(context_.journal.last_key(shard));
  }
  if (!round_.empty())
    context_.send(
      sharding::grouped_read(queries),
      [this, needs_layouts](const store_response& bounds) { on_bounds(bounds, needs_layouts); });
}

void recovery::on_bounds(const store_response& reply, bool has_layouts) {
  const auto records = sharding::records_in(reply);
  if (!records)
    return refuse_all(store_failure_text(records.error()));
  const auto editor = set_editor::from(context_.set, *records);
  if (!editor || !editor->database().is_in_sql())
    return refuse_all("the set isn't attached to a database. Restart the host.");
  if (auto layouts = layouts_in(context_.keys, *records);
      has_layouts && layouts != *context_.layouts)
    context_.layouts = std::make_shared<const layout_map>(std::move(layouts));
  std::set<std::uint32_t> seen;
  for (const auto& record : *records)
    if (const auto part = context_.journal.parse(record.key)) {
      auto& current = round_.at(part->shard);
      current.last = part->content;
      if (seen.insert(part->shard).second)
        current.first = part->content;
    }
  for (const auto shard : std::ranges::to<std::vector>(round_ | std::views::keys))
    if (seen.contains(shard))
      compare(shard);
    else
      refuse_mismatch(
        shard,
        "the store lacks its journal. Restore a backup of the store, or run 'quorate entity adopt'.");
  replay_next();
}

/// Leaves the shard in the round if records have to be applied.
void recovery::compare(std::uint32_t shard) {
  const auto& current = round_.at(shard);
  if (!current.found)
    refuse_mismatch(shard, lost_records_text);
  else if (current.found->cluster != context_.options.cluster)
    refuse_mismatch(
      shard,
      "the database belongs to the cluster " + to_string(current.found->cluster)
        + ". Each cluster needs a schema of its own. After a restore, run 'quorate entity reconcile'.");
  else if (current.found->reached == current.last)
    accept(shard);
  else if (current.found->reached.offset >= current.last.offset)
    refuse_mismatch(shard, foreign_records_text);
}

// -- applying -------------------------------------------------------------------------------------

void recovery::replay_next() {
  while (!round_.empty() && !is_wanted(round_.begin()->first))
    round_.erase(round_.begin());
  if (!round_.empty())
    read_page(round_.begin()->first, journal_decoder{round_.begin()->second.found->reached});
}

void recovery::read_page(std::uint32_t shard, journal_decoder decoder) {
  auto query = txns::key_value_query(context_.journal.from(shard, decoder.end().offset + 1));
  query.limit = context_.options.page_keys_max;
  context_.send({kv::store_request{kv::range_request{std::move(query)}}},
                [this, shard, state = std::move(decoder)](const store_response& reply) mutable {
                  if (const auto* page = sharding::reply_in<kv::range_reply>(reply))
                    return on_page(shard, std::move(state), page->range);
                  refuse_all(store_failure_text(sharding::failure_of(reply)));
                });
}

void recovery::on_page(std::uint32_t shard, journal_decoder decoder, const kv::range_result& page) {
  auto& current = round_.at(shard);
  position_move move{current.found->reached, current.found->reached};
  merged_records merged;
  auto failure = page.records.empty() ? make_error(errc::key_absent) : error{};
  for (const auto& part : page.records) {
    const auto key = context_.journal.parse(part.key).value_or(in_shard<position>{});
    auto record = decoder.add(key.content, part.value.view());
    if (!record) {
      failure = record.error();
      break;
    }
    if (*record) {
      merged.add(std::move(**record), part.mod_revision);
      move.to = key.content;
    }
  }
  if (failure.code != errc::none) {
    // If the journal reaches back to the position, the two have different histories.
    const bool is_covered = current.first.offset <= move.from.offset;
    if (failure.code == errc::key_absent)
      refuse_mismatch(shard, is_covered ? foreign_records_text : lost_records_text);
    else
      refuse(shard, "its journal is unreadable: " + failure.message);
    return replay_next();
  }
  if (move.to == move.from)
    return read_page(shard, std::move(decoder));
  context_.send(
    merged.to_request(context_, shard, move),
    [this, shard, state = std::move(decoder), move](const result<item_reply>& reply) mutable {
      on_applied(shard, std::move(state), move.to, reply);
    });
}

void recovery::on_applied(std::uint32_t shard, journal_decoder decoder, const position& reached,
                          const result<item_reply>& reply) {
  auto& current = round_.at(shard);
  if (!reply || !reply->failures.empty()) {
    refuse(shard, (reply ? reply->failures.begin()->second : reply.error()).message);
  } else if (reply->applied.empty()) { // Another process has applied records meanwhile.
    retry(shard, "its position in the database keeps changing.");
  } else {
    context_.report_refusals(*reply);
    current.found->reached = reached;
    if (reached.offset < current.last.offset && is_wanted(shard))
      return read_page(shard, std::move(decoder));
    accept(shard);
  }
  replay_next();
}

// -- outcomes -------------------------------------------------------------------------------------

void recovery::accept(std::uint32_t shard) {
  if (is_wanted(shard)) {
    auto& status = *context_.find(shard);
    status.is_current = true;
    status.needs_layouts = false;
    status.end = round_.at(shard).found->reached;
    status.first_offset = round_.at(shard).first.offset;
    status.recovery_backoff.record_success();
    retries_.erase(shard);
    on_current_(shard);
  }
  round_.erase(shard);
}

/// Leaves the shard to the next round, or refuses it if that hasn't helped before.
void recovery::retry(std::uint32_t shard, const std::string& cause) {
  if (++retries_[shard] > retries_max)
    refuse(shard, cause);
  round_.erase(shard);
}

void recovery::refuse(std::uint32_t shard, const std::string& cause, errc code) {
  if (is_wanted(shard)) {
    const auto message = "Shard " + std::to_string(shard) + " is unavailable: " + cause;
    context_.find(shard)->recovery_backoff.record_failure(context_.now_ms(),
                                                          make_error(code, message));
    context_.report("Entities can't be loaded or changed",
                    make_error(errc::database_unavailable, message));
  }
  round_.erase(shard);
}

void recovery::refuse_all(const std::string& cause) {
  while (!round_.empty())
    refuse(round_.begin()->first, cause);
}

} // namespace quorate::durable::sql
