#include "runtime/durable/sql/recovery.hpp"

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
  "the database lacks changes that the journal no longer has. Check the URL, and let a running restore finish, or restore a newer backup of the database.";
constexpr const char* foreign_records_text =
  "the database has changes that the store lacks, as after a restore of the store alone. Restore a newer backup of the store, or a matching backup of the database.";

/// Merges consecutive records into one transaction.
class merged_records {
public:
  void add(item_changes record, revision committed) {
    for (auto& rows : record.erased) {
      auto next = writes_.lower_bound({item_kind::row, rows.entity, rows.names.from});
      while (next != writes_.end() && next->first.kind == item_kind::row
             && next->first.entity == rows.entity && kv::in_range(rows.names, next->first.name))
        next = writes_.erase(next);
      erased_.push_back(std::move(rows));
    }
    for (auto& write : record.writes)
      writes_[std::move(write.key)] = {std::move(write.value), committed};
  }

  apply_request to_request(const context& shared, std::uint32_t shard, position_move move) const {
    auto out = shared.start_apply();
    out.moves[shard] = move;
    for (const auto& rows : erased_)
      out.erased.push_back({shard, rows});
    for (const auto& [key, write] : writes_)
      out.writes.push_back(shared.to_write(shard, {key, write.first}, write.second));
    return out;
  }

private:
  std::vector<row_range> erased_;
  std::map<item_key, std::pair<shared_bytes, revision>> writes_;
};

error journal_error(const error& reason) {
  return make_error(reason.code, "the store fails: " + to_string(reason));
}

} // namespace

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
  read_request request;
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
    return refuse_all(reply.error());
  std::vector<kv::txn_step> queries{
    txns::key_value_query(kv::prefix_range(context_.keys.types_prefix()))};
  for (auto& [shard, current] : round_) {
    if (const auto found = reply->positions.find(shard); found != reply->positions.end())
      current.found = found->second;
    queries.emplace_back(txns::first_key_query(context_.journal.all(shard)));
    queries.emplace_back(context_.journal.last_key(shard));
  }
  context_.send(sharding::grouped_read(queries),
                [this](const store_response& bounds) { on_bounds(bounds); });
}

void recovery::on_bounds(const store_response& reply) {
  const auto records = sharding::records_in(reply);
  if (!records)
    return refuse_all(journal_error(records.error()));
  layout_map layouts;
  std::set<std::uint32_t> seen;
  const auto types_prefix = context_.keys.types_prefix();
  for (const auto& record : *records)
    if (const auto part = context_.journal.parse(record.key)) {
      auto& current = round_.at(part->shard);
      current.last = part->content;
      if (seen.insert(part->shard).second)
        current.first = part->content;
    } else if (record.key.starts_with(types_prefix)) {
      layouts.emplace(record.key.substr(types_prefix.size()), record.value.view());
    }
  if (layouts != *context_.layouts)
    context_.layouts = std::make_shared<const layout_map>(std::move(layouts));
  is_attached_ |= !seen.empty();
  if (!is_attached_)
    return bind();
  for (const auto shard : std::ranges::to<std::vector>(round_ | std::views::keys))
    if (seen.contains(shard))
      compare(shard);
    else
      refuse(shard, "the store lacks its journal. Restore a backup of the store.");
  replay_next();
}

/// Leaves the shard in the round if records have to be applied.
void recovery::compare(std::uint32_t shard) {
  const auto& current = round_.at(shard);
  if (!current.found)
    refuse(shard, lost_records_text);
  else if (current.found->cluster != context_.options.cluster)
    refuse(shard, "the database belongs to the cluster " + to_string(current.found->cluster)
                    + ". Each cluster needs a schema of its own.");
  else if (current.found->reached == current.last)
    accept(shard);
  else if (current.found->reached.offset >= current.last.offset)
    refuse(shard, foreign_records_text);
}

// -- attaching ------------------------------------------------------------------------------------

void recovery::bind() {
  context_.send(bind_request{context_.shard_count, {origin_, context_.options.cluster}},
                [this](const result<item_reply>& reply) { on_bound(reply); });
}

/// If hosts with different databases compete, the store decides which database the set has.
void recovery::on_bound(const result<item_reply>& reply) {
  if (!reply)
    return refuse_all(reply.error());
  // No journal could repair a failover to a standby that lacks the first positions.
  if (!first_bound_ || first_bound_->positions != reply->positions
      || first_bound_->replication.server != reply->replication.server)
    first_bound_ = *reply;
  if (!reply->replication.has_replicated(first_bound_->replication)) {
    while (!round_.empty())
      retry(round_.begin()->first, "the new set waits for the replication slot '"
                                     + reply->replication.slot->name
                                     + "'. Let its standby catch up, or drop the slot.");
    return;
  }
  std::vector<kv::txn_step> origins;
  for (const auto& [shard, found] : reply->positions)
    if (found.cluster == context_.options.cluster && found.reached.offset == 0)
      origins.push_back(txns::put(context_.journal.key(shard, found.reached), {}));
  const auto is_empty = [](const std::string& prefix) {
    return kv::comparison{
      kv::prefix_range(prefix), kv::compare_target::created, kv::relation::equal, 0, {}};
  };
  const bool is_new = origins.size() == context_.shard_count;
  auto attachment = txns::grouped_steps(is_new ? origins : std::vector<kv::txn_step>{});
  auto& root = attachment.blocks.front();
  root.conditions.push_back(is_empty(context_.journal.prefix()));
  for (const auto kind : {folder::state, folder::reminders, folder::rows, folder::reply})
    root.conditions.push_back(is_empty(context_.keys.prefix(kind)));
  root.otherwise.emplace_back(txns::first_key_query(kv::prefix_range(context_.journal.prefix())));
  context_.send({kv::change{std::move(attachment)}}, [this, is_new](store_response written) {
    const auto changed = sharding::to_change_result(std::move(written));
    if (!changed)
      return refuse_all(journal_error(changed.error()));
    const auto& outcome = changed->results.blocks.at(0);
    is_attached_ = outcome.succeeded ? is_new
                                     : sharding::first_record_of(outcome.steps.at(0)) != nullptr;
    if (is_attached_)
      return round_.clear(); // The next round finds the journal.
    refuse_all(make_error(errc::precondition_failed,
                          outcome.succeeded
                            ? "the set is new, but the database already has data of that name."
                            : "the set has data in the store."));
  });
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
                  refuse_all(journal_error(sharding::failure_of(reply)));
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
    refuse(shard, failure.code != errc::key_absent ? "its journal is unreadable: " + failure.message
                  : is_covered                     ? foreign_records_text
                                                   : lost_records_text);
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
  if (!reply) {
    refuse(shard, reply.error().message);
  } else if (!reply->is_applied) { // Another process has applied records meanwhile.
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

void recovery::refuse(std::uint32_t shard, const std::string& cause) {
  if (is_wanted(shard)) {
    const auto reason = make_error(errc::database_unavailable,
                                   "Shard " + std::to_string(shard) + " is unavailable: " + cause);
    context_.find(shard)->recovery_backoff.record_failure(context_.now_ms(), reason);
    context_.report("Entities can't be loaded or changed", reason);
  }
  round_.erase(shard);
}

void recovery::refuse_all(const error& reason) {
  while (!round_.empty())
    refuse(round_.begin()->first, reason.message);
}

} // namespace quorate::durable::sql
