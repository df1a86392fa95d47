#include "actors/durable/set_operation.hpp"

#include "actors/durable/database.hpp"
#include "actors/process/real_clock.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/listed_items.hpp"
#include "runtime/durable/sql/journal.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <utility>

namespace quorate::api {

result<std::optional<std::uint64_t>> set_operation::apply(
  const std::vector<kv::range_query>& queries, const planner& plan) {
  const auto on_timeout = make_error(
    errc::precondition_failed,
    "Concurrent writes have kept changing the affected entities or shards. Pause the set, and try again.");
  kv::txn_block announcement;
  std::optional<std::uint64_t> erased;
  int refusals = 0;
  const auto done = client_side::retry_conflicts(real_clock(), on_timeout, [&]() -> result<bool> {
    std::vector<kv::record> found;
    ends_.clear();
    const auto editor = read_editor(std::exchange(announcement, {}), queries, found);
    auto edit = editor ? plan(*editor, found) : editor.error();
    if (!edit || edit->transaction.blocks.empty())
      return edit ? result<bool>{true} : edit.error();
    announcement = std::move(edit->announcement);
    if (editor->database().is_in_sql())
      edit->transaction = durable::sql::journaled(std::move(edit->transaction), keys_,
                                                  durable::sql::set_shard_count, ends_);
    const auto written = write_and_wait(store_, std::move(edit->transaction));
    // Another operator may shrink the control record again after its announcement.
    if (!written && (!base::has_trait(written.error().code, base::out_of_space) || ++refusals > 5))
      return written.error();
    if (written && written->blocks.at(0).succeeded)
      erased = take_results(*written);
    return erased.has_value();
  });
  const auto applied = done && erased ? await_database() : done;
  return applied ? result<std::optional<std::uint64_t>>{erased} : applied.error();
}

/// A listing applies the journals of the shards that it reads.
result<void> set_operation::await_database() {
  if (ends_.empty())
    return {};
  const auto listed = items_({.entity = last_entity_, .is_prefix = ends_.size() > 1, .limit = 1});
  if (listed)
    return {};
  return make_error(errc::outcome_unknown,
                    "The change is committed, but the database may not have it yet: "
                      + listed.error().message);
}

result<std::optional<durable::folder_query>> set_operation::to_item_query(
  const kv::key_range& keys) const {
  for (const auto kind : durable::sql::item_folders)
    if (keys_.is_in(kind, keys.from)) {
      const auto in_sql = is_in_sql(store_, set_, kind);
      if (!in_sql)
        return in_sql.error();
      const auto entity = keys_.entity_of(kind, keys.from);
      return *in_sql ? std::optional{durable::folder_query{kind, entity.value_or(""), !entity}}
                     : std::nullopt;
    }
  return std::optional<durable::folder_query>{};
}

result<durable::folder_page> set_operation::list_items(const durable::folder_query& query) {
  if (!items_)
    items_ = item_lister(store_, set_, nullptr);
  last_entity_ = query.entity;
  auto page = items_(query);
  for (const auto& [shard, end] : page ? page->ends : decltype(page->ends){})
    ends_.emplace(shard, end);
  return page;
}

result<bool> set_operation::apply_to_listed(
  const std::string& key, std::uint64_t stamp,
  const std::function<result<durable::edit>(const durable::set_editor&, const kv::record&)>& plan) {
  const auto changed = apply(
    {txns::key_value_query(kv::single_key(key))},
    [&](const durable::set_editor& editor, const auto& found) -> result<durable::edit> {
      if (found.empty() || durable::stamp_of(found[0]) != stamp)
        return durable::edit{};
      return plan(editor, found[0]);
    });
  return changed ? result<bool>{changed->has_value()} : changed.error();
}

result<bool> set_operation::apply_to_reminders(
  const std::string& key,
  const std::function<result<durable::edit>(const durable::set_editor&, const kv::record&)>& plan) {
  const auto changed = apply(
    {txns::key_value_query(durable::range_of(keys_, durable::folder::reminders, key))},
    [&](const durable::set_editor& editor, const auto& found) {
      return plan(editor, durable::reminders_among(found, keys_, key));
    });
  return changed ? result<bool>{changed->has_value()} : changed.error();
}

result<kv::range_result> set_operation::read(kv::range_query query, std::uint64_t limit) {
  auto items = to_item_query(query.keys);
  if (!items)
    return items.error();
  if (*items) {
    (*items)->limit = limit;
    auto page = list_items(**items);
    return page ? result<kv::range_result>{{std::move(page->records), !page->next.empty()}}
                : page.error();
  }
  query.limit = limit;
  auto reply = request_and_wait<kv::range_reply>(
    store_, kv::store_request{kv::range_request{std::move(query)}});
  return reply ? result<kv::range_result>{std::move(reply->range)} : reply.error();
}

result<std::uint64_t> set_operation::settle(durable::folder kind, kv::key_range keys) {
  std::uint64_t erased = 0;
  scanned_ = {};
  const auto done = for_each_page(std::move(keys), [&](const kv::range_reply& page) {
    const auto settled = settle_records(kind, page.range.records, false);
    erased += settled.value_or(0);
    scanned_ = scanned_ ? scanned_ : page.store_revision;
    return settled ? result<void>{} : settled.error();
  });
  return done ? result<std::uint64_t>{erased} : done.error();
}

result<std::optional<std::uint64_t>> set_operation::erase_messages(
  const kv::key_range& messages, const std::vector<kv::range_query>& queries, const planner& plan) {
  constexpr int guarded_attempts_max = 3;
  const auto backlog = settle(durable::folder::inbox, messages);
  if (!backlog)
    return backlog.error();
  auto settled = *backlog;
  int attempts = 0;
  const auto erased = apply(
    queries, [&](const durable::set_editor& editor, const auto& found) -> result<durable::edit> {
      const bool is_guarded = ++attempts <= guarded_attempts_max;
      const auto count = is_guarded && attempts > 1 ? settle(durable::folder::inbox, messages)
                                                    : std::uint64_t{0};
      auto edit = count ? plan(editor, found) : count.error();
      settled += count.value_or(0);
      if (!edit || edit->transaction.blocks.empty())
        return edit;
      auto& block = edit->transaction.blocks.front();
      auto arrivals = txns::key_value_query(messages);
      arrivals.min_create_revision = revision{scanned_.value + 1};
      if (is_guarded)
        block.conditions.push_back(durable::has_no_new_key(messages, scanned_));
      else
        block.then.insert(block.then.begin() + 1, std::move(arrivals));
      return edit;
    });
  const auto rest = erased ? settle_records(durable::folder::inbox,
                                            std::exchange(read_by_edit_, {}), true)
                           : erased.error();
  if (!rest)
    return rest.error();
  return settled == 0 ? *erased : std::optional{settled + erased->value_or(0)};
}

result<void> set_operation::for_each(kv::key_range keys,
                                     const std::function<void(const kv::record&)>& visit) {
  const auto items = to_item_query(keys);
  if (!items)
    return items.error();
  if (*items)
    return durable::for_each_page([this](const auto& query) { return list_items(query); }, **items,
                                  [&](const durable::folder_page& page) {
                                    std::ranges::for_each(page.records, visit);
                                    return result<void>{};
                                  });
  return for_each_page(std::move(keys), [&](const kv::range_reply& page) {
    std::for_each(page.range.records.begin(), page.range.records.end(), visit);
    return result<void>{};
  });
}

result<void> set_operation::for_each_page(kv::key_range keys,
                                          const client_side::page_visitor& visit) const {
  auto query = txns::key_value_query(std::move(keys));
  query.limit = 1'000;
  return read_pages(store_, std::move(query), visit);
}

std::uint64_t set_operation::take_results(const kv::txn_result& written) {
  std::uint64_t out = 0;
  for (const auto& step : written.blocks.front().steps)
    if (const auto* erased = std::get_if<kv::erase_done>(&step))
      out += erased->count;
    else if (const auto* range = std::get_if<kv::range_result>(&step))
      read_by_edit_ = range->records;
  for (std::size_t index = 1; index < written.blocks.size(); ++index)
    out += written.blocks[index].succeeded ? 1 : 0;
  return out;
}

result<std::uint64_t> set_operation::settle_records(durable::folder kind,
                                                    const std::vector<kv::record>& records,
                                                    bool are_deleted) {
  std::uint64_t erased = 0;
  for (auto next = records.begin(); next != records.end();) {
    std::vector<kv::record> batch;
    for (; next != records.end() && batch.size() < durable::set_editor::letters_max; ++next)
      if (durable::needs_settling(*next))
        batch.push_back(*next);
    if (batch.empty())
      break;
    const auto count = apply({}, [&](const durable::set_editor& editor, const auto&) {
      return editor.settle(kind, batch, are_deleted);
    });
    if (!count)
      return count.error();
    erased += count->value_or(0);
  }
  return erased;
}

result<kv::txn_result> set_operation::run_reads(kv::txn_block announcement,
                                                const std::vector<kv::txn_step>& reads) const {
  if (!announcement.then.empty()) {
    announcement.then.insert(announcement.then.end(), reads.begin(), reads.end());
    announcement.otherwise = reads;
    auto written = write_and_wait(store_, txns::single_block_txn(std::move(announcement)));
    if (written || written.error().code != errc::response_lost)
      return written;
  }
  auto reply = read_and_wait(store_, txns::single_block_txn({{}, reads, {}}));
  return reply ? result<kv::txn_result>{std::move(reply->results)} : reply.error();
}

result<durable::set_editor> set_operation::read_editor(kv::txn_block announcement,
                                                       const std::vector<kv::range_query>& queries,
                                                       std::vector<kv::record>& found) {
  auto reads = durable::set_editor::queries(set_);
  reads.insert(reads.end(), queries.begin(), queries.end());
  const auto results = run_reads(std::move(announcement), reads);
  if (!results)
    return results.error();
  std::vector<kv::record> records;
  const auto& steps = results->blocks.at(0).steps;
  for (std::size_t step = 0; step < steps.size(); ++step)
    if (const auto* range = std::get_if<kv::range_result>(&steps[step])) {
      auto& out = step + queries.size() < steps.size() ? records : found;
      out.insert(out.end(), range->records.begin(), range->records.end());
    }
  auto editor = durable::set_editor::from(set_, records);
  if (!editor || editor->database().phase == durable::attachment_phase::in_store)
    return editor;
  std::erase_if(found, [this](const kv::record& x) { return durable::sql::is_item(keys_, x.key); });
  for (const auto& query : queries) {
    const auto page = durable::sql::is_item(keys_, query.keys.from) ? read(query, 1)
                                                                    : kv::range_result{};
    if (!page)
      return page.error();
    found.append_range(page->records);
  }
  return editor;
}

} // namespace quorate::api
