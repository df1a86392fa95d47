// The functions of quorate/durable/inspection.hpp that change a set.
#include "quorate/durable/inspection.hpp"
#include "actors/client/lease_signals.hpp"
#include "actors/durable/database.hpp"
#include "actors/durable/items.hpp"
#include "actors/durable/operator_client.hpp"
#include "actors/durable/operator_guard.hpp"
#include "actors/durable/set_operation.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/durable/engine.hpp"
#include "runtime/durable/index_entries.hpp"
#include "runtime/durable/listed_items.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <functional>

namespace quorate {

using api::set_operation;

namespace {

result<bool> set_durable_pause(const client& store, const std::string& set, bool is_paused) {
  const auto changed = set_operation{store, set}.apply(
    {txns::first_key_query(kv::prefix_range(durable::set_keys{set}.prefix()))},
    [&](const durable::set_editor& editor, const auto& found) -> result<durable::edit> {
      auto edit = editor.set_paused(is_paused);
      // A paused set can be resumed after its last key has been removed.
      if (found.empty() && (is_paused || edit.transaction.blocks.empty()))
        return make_error(errc::key_absent, "No set of durable entities has that name.");
      return edit;
    });
  return changed ? result<bool>{changed->has_value()} : changed.error();
}

/// Writes the edit of `plan` for one entity. `plan` gets the first key of each of the `ranges`, one
/// of which has messages. Fails with the message `absent` if there is nothing to change.
result<void> edit_entity(const client& store, const std::string& set, const std::string& key,
                         const std::vector<kv::key_range>& ranges,
                         const set_operation::planner& plan, const char* absent) {
  if (auto valid = durable::check_request_keys(key, {}); !valid)
    return valid;
  std::vector<kv::range_query> queries(ranges.size());
  std::transform(ranges.begin(), ranges.end(), queries.begin(), txns::first_key_query);
  bool has_item = false; // The removal of an item in SQL deletes no key.
  set_operation operation{store, set};
  const auto in = [&](durable::folder kind) {
    const auto all = durable::range_of(durable::set_keys{set}, kind, key);
    return std::find_if(ranges.begin(), ranges.end(),
                        [&all](const auto& x) { return kv::in_range(all, x.from); });
  };
  const auto dead = in(durable::folder::dead);
  const auto letters = dead != ranges.end() ? operation.settle(durable::folder::dead, *dead)
                                            : std::uint64_t{0};
  if (!letters)
    return letters.error();
  const auto erased = operation.erase_messages(
    *in(durable::folder::inbox), queries,
    [&](const durable::set_editor& editor, const auto& found) {
      has_item = editor.database().is_in_sql()
                 && std::ranges::any_of(found, [&](const kv::record& x) {
                      return durable::sql::is_item(durable::set_keys{set}, x.key);
                    });
      return plan(editor, found);
    });
  if (!erased)
    return erased.error();
  return *letters + erased->value_or(0) != 0 || (erased->has_value() && has_item)
           ? result<void>{}
           : make_error(errc::key_absent, absent);
}

/// Reads the reminder lists that a retry of `letters` needs, up to the size of a transaction.
result<std::map<std::string, kv::record>> read_reminder_lists(
  set_operation& operation, const durable::set_keys& keys, const std::vector<kv::record>& letters) {
  std::map<std::string, kv::record> out;
  std::size_t bytes = 0;
  for (const auto& letter : letters) {
    const auto entity = keys.entity_of(durable::folder::dead, letter.key);
    if (!entity || out.count(*entity) != 0 || durable::reminder_of(letter).empty())
      continue;
    const auto page = operation.read(
      txns::key_value_query(durable::range_of(keys, durable::folder::reminders, *entity)), 1);
    if (!page)
      return page.error();
    bytes += (out[*entity] = durable::reminders_among(page->records, keys, *entity)).value.size();
    if (bytes >= durable::set_editor::bytes_target)
      break;
  }
  return out;
}

/// Returns the number of messages that run again.
result<std::uint64_t> retry_failing_messages(set_operation& operation,
                                             const kv::key_range& inboxes) {
  std::vector<std::pair<std::string, std::uint64_t>> failing; // Keys and stamps.
  const auto scanned = operation.for_each(inboxes, [&](const kv::record& message) {
    if (const auto found = durable::read_delivery(message.value);
        found.is_failing() || found.is_held())
      failing.emplace_back(message.key, durable::stamp_of(message));
  });
  if (!scanned)
    return scanned.error();
  std::uint64_t retried = 0;
  for (const auto& [key, stamp] : failing) {
    const auto changed = operation.apply_to_listed(
      key, stamp, [](const durable::set_editor& editor, const kv::record& message) {
        return result<durable::edit>{editor.retry_in_place(message)};
      });
    if (!changed)
      return changed.error();
    retried += *changed ? 1 : 0;
  }
  return retried;
}

/// Returns the number of reminders that run again.
result<std::uint64_t> retry_failing_reminders(set_operation& operation,
                                              const durable::set_keys& keys,
                                              const std::string& key) {
  using durable::folder;
  std::map<std::string, std::uint64_t> failing;
  const auto scanned = operation.for_each(
    durable::range_of(keys, folder::reminders, key), [&](const kv::record& list) {
      const auto entity = keys.entity_of(folder::reminders, list.key);
      if (const auto record = durable::read_entity_record(list.value.view()); record && entity)
        for (const auto& each : record->reminders)
          if (each.is_failing())
            ++failing[*entity];
    });
  if (!scanned)
    return scanned.error();
  std::uint64_t retried = 0;
  for (const auto& each : failing) {
    const auto changed = operation.apply_to_reminders(
      each.first, [&](const durable::set_editor& editor, const kv::record& stored) {
        return editor.retry_failing_reminders(each.first, stored, actors::unix_time_ms());
      });
    if (!changed)
      return changed.error();
    retried += *changed ? each.second : 0;
  }
  return retried;
}

result<std::uint64_t> clear_folder(const client& store, const std::string& set,
                                   durable::folder kind, const std::string& key) {
  set_operation operation{store, set};
  std::uint64_t removed = 0;
  auto rest = durable::range_of(durable::set_keys{set}, kind, key);
  auto query = txns::keys_only_query(rest);
  // The rest of a batch's capacity is for messages that arrive in its range meanwhile.
  query.limit = limits::keys_per_change_max / 10;
  const auto done = api::read_pages(store, query, [&](const kv::range_reply& page) -> result<void> {
    const auto& records = page.range.records;
    if (records.empty())
      return {};
    const kv::key_range batch{rest.from, page.range.has_more ? records.back().key + '\0' : rest.to};
    const auto plan = [&](const durable::set_editor& editor, const auto&) {
      return editor.erase(key, {batch});
    };
    const auto erased = kind == durable::folder::inbox ? operation.erase_messages(batch, {}, plan)
                                                       : operation.apply({}, plan);
    if (!erased)
      return erased.error();
    const auto askers = std::count_if(records.begin(), records.end(),
                                      [](const auto& x) { return durable::id_in(x.key).empty(); });
    removed += erased->value_or(0)
               - std::min(erased->value_or(0), static_cast<std::uint64_t>(askers));
    rest.from = batch.to;
    return {};
  });
  return done ? result<std::uint64_t>{removed} : done.error();
}

result<std::uint64_t> clear_replies_in_sql(const client& store, const std::string& set,
                                           const std::string& key) {
  set_operation operation{store, set};
  std::uint64_t removed = 0;
  durable::folder_query query{durable::folder::reply, key, key.empty()};
  do {
    result<durable::folder_page> page = durable::folder_page{};
    const auto erased = operation.apply(
      {}, [&](const durable::set_editor& editor, const auto&) -> result<durable::edit> {
        if (page = operation.list_items(query); !page)
          return page.error();
        std::vector<kv::key_range> replies;
        for (const auto& record : page->records)
          replies.push_back(kv::single_key(record.key));
        return editor.erase(key, replies);
      });
    if (!erased)
      return erased.error();
    removed += page->records.size();
    query.cursor = page->next;
  } while (!query.cursor.empty());
  return removed;
}

/// Deletes the rows of a removed entity in batches. If its host has written its record meanwhile,
/// that host has taken over the deletion.
result<void> purge_removed_rows(const client& store, const std::string& set,
                                const std::string& key) {
  const durable::set_keys keys{set};
  auto query = txns::keys_only_query(durable::range_of(keys, durable::folder::rows, key));
  query.limit = durable::batch_erased_rows_max;
  return api::read_pages(store, query, [&](const kv::range_reply& page) -> result<void> {
    const auto& records = page.range.records;
    if (records.empty())
      return {};
    const kv::key_range batch{records.front().key, records.back().key + '\0'};
    const auto written = api::write_and_wait(
      store, txns::single_block_txn({{txns::key_absent(keys.key(durable::folder::reminders, key))},
                                     {kv::erase_step{batch}},
                                     {}}));
    return written ? result<void>{} : written.error();
  });
}

} // namespace

// -- pausing --------------------------------------------------------------------------------------

result<bool> pause_durable_set(const client& store, const std::string& set) {
  return set_durable_pause(store, set, true);
}

result<bool> resume_durable_set(const client& store, const std::string& set) {
  return set_durable_pause(store, set, false);
}

result<bool> is_durable_set_paused(client store, const std::string& set) {
  const auto control = api::read_control_record(std::move(store), set);
  return control ? result<bool>{control->is_paused} : control.error();
}

// -- removing -------------------------------------------------------------------------------------

namespace {

/// Lets the owner erase an entity, so that the set's hooks see the change.
result<void> erase_at_owner(const client& store, const std::string& set, const std::string& key) {
  constexpr std::uint64_t retry_timeout_ms = 5'000;
  const durable::bulk_steps steps{set, api::bulk_endpoints_of(store), retry_timeout_ms};
  auto done = api::check_operator_access(store, set, api::operator_access::write);
  if (done)
    done = steps.require_host();
  // A message could create the entity again, or hold up its expiry, which requests wait for.
  const auto messages = done ? remove_durable_messages(store, set, key) : done.error();
  const auto owners = messages ? durable_entities::connect(store, set) : messages.error();
  done = owners ? steps.retry([&] { return owners->request(key, durable::erasure_request{}); })
                : owners.error();
  if (done)
    return {};
  return make_error(done.error().code,
                    "The set has a change hook or an index, so its host has to erase the entity: "
                      + done.error().message);
}

/// Deletes an entity's keys. If the set has hooks, a state has to be erased by its owner first.
result<void> remove_entity_keys(const client& store, const std::string& set, const std::string& key,
                                bool leaves_rows) {
  constexpr int erasures_max = 10;
  const durable::set_keys keys{set};
  const auto state_key = keys.key(durable::folder::state, key);
  const auto hooks = client{store}.get(keys.hooks());
  if (!hooks)
    return hooks.error();
  for (int erasures = 0; erasures < erasures_max; ++erasures) {
    bool needs_owner = false;
    const auto plan = [&](const durable::set_editor& editor, const std::vector<kv::record>& found) {
      needs_owner = *hooks && std::ranges::contains(found, state_key, &kv::record::key);
      if (needs_owner || (found.empty() && erasures == 0))
        return durable::edit{};
      auto edit = editor.remove_entity(key, leaves_rows);
      if (*hooks && !editor.database().is_in_sql()) // In SQL, the journal's position decides.
        edit.transaction.blocks.front().conditions.push_back(txns::key_absent(state_key));
      return edit;
    };
    auto removed = edit_entity(store, set, key, durable::entity_ranges(keys, key), plan,
                               "Nothing is stored for that entity.");
    if (!removed && removed.error().code != errc::key_absent)
      return removed;
    if (!needs_owner)
      return erasures == 0 ? removed : result<void>{};
    if (auto erased = erase_at_owner(store, set, key); !erased)
      return erased;
  }
  return make_error(errc::precondition_failed,
                    "Requests or messages keep creating the entity again. Stop them, and retry.");
}

} // namespace

result<void> remove_durable_entity(const client& store, const std::string& set,
                                   const std::string& key) {
  const auto erase_all = [&](bool leaves_rows) {
    return remove_entity_keys(store, set, key, leaves_rows);
  };
  if (auto erased = erase_all(false); erased || erased.error().code != errc::too_many_keys)
    return erased;
  const auto messages = remove_durable_messages(store, set, key);
  const auto letters = messages ? discard_dead_letters(store, set, key) : messages;
  if (!letters)
    return letters.error();
  const auto is_in_sql = api::is_in_sql(store, set, durable::folder::rows);
  if (!is_in_sql)
    return is_in_sql.error();
  auto rest = erase_all(!*is_in_sql); // The journal erases any number of rows at once.
  return rest || rest.error().code == errc::key_absent ? purge_removed_rows(store, set, key) : rest;
}

result<void> remove_durable_reminder(const client& store, const std::string& set,
                                     const std::string& key, const std::string& name) {
  if (auto valid = durable::check_request_keys(key, {}); !valid)
    return valid;
  if (name.empty())
    return make_error(errc::invalid_argument, "A reminder's name can't be empty.");
  const durable::set_keys keys{set};
  set_operation operation{store, set};
  std::vector<std::string> letter_keys;
  const auto plan = [&](const durable::set_editor& editor,
                        const kv::record& stored) -> result<durable::edit> {
    letter_keys.clear();
    const auto scanned = operation.for_each(
      durable::range_of(keys, durable::folder::dead, key), [&](const kv::record& letter) {
        if (letter_keys.size() < durable::set_editor::letters_max
            && durable::reminder_of(letter) == name)
          letter_keys.push_back(letter.key);
      });
    if (!scanned)
      return scanned.error();
    return editor.remove_reminder(key, name, stored, letter_keys);
  };
  for (bool is_first = true;; is_first = false) {
    const auto changed = operation.apply_to_reminders(key, plan);
    if (!changed)
      return changed.error();
    if (is_first && !*changed)
      return make_error(errc::key_absent, "The entity has no reminder of that name.");
    if (letter_keys.size() < durable::set_editor::letters_max)
      return {};
  }
}

result<void> remove_durable_message(const client& store, const std::string& set,
                                    const std::string& key, const std::string& id) {
  const auto stored = kv::single_key(durable::set_keys{set}.key(durable::folder::inbox, key, {})
                                     + id);
  return edit_entity(
    store, set, key, {stored},
    [&](const durable::set_editor& editor, const auto& found) {
      return found.empty() ? durable::edit{} : editor.erase(key, {stored});
    },
    "The entity has no pending message with that id.");
}

result<bool> remove_durable_item(const client& store, const std::string& set,
                                 durable_item_kind kind, const durable_item& item) {
  if (kind == durable_item_kind::state || kind == durable_item_kind::question
      || kind == durable_item_kind::row)
    return make_error(errc::invalid_argument,
                      "Only a reminder, a message or a dead letter can be removed as an item.");
  if (auto valid = durable::check_request_keys(item.key, {}); !valid)
    return valid.error();
  set_operation operation{store, set};
  if (kind == durable_item_kind::reminder)
    return operation.apply_to_reminders(
      item.key, [&](const durable::set_editor& editor, const kv::record& stored) {
        return durable::erase_listed_reminder(editor, item.key, stored, item.reminder, item.stamp);
      });
  const auto listed = api::folder_of(kind);
  return operation.apply_to_listed(
    durable::set_keys{set}.key(listed, item.key, {}) + item.id, item.stamp,
    [&](const durable::set_editor& editor, const kv::record& stored) {
      return durable::erase_listed_record(editor, listed, item.key, stored);
    });
}

result<std::uint64_t> remove_durable_messages(const client& store, const std::string& set,
                                              const std::string& key) {
  return clear_folder(store, set, durable::folder::inbox, key);
}

result<std::uint64_t> remove_durable_replies(const client& store, const std::string& set,
                                             const std::string& key) {
  const auto is_in_sql = api::is_in_sql(store, set, durable::folder::reply);
  if (!is_in_sql)
    return is_in_sql.error();
  return *is_in_sql ? clear_replies_in_sql(store, set, key)
                    : clear_folder(store, set, durable::folder::reply, key);
}

result<std::uint64_t> remove_durable_questions(const client& store, const std::string& set,
                                               const std::string& key) {
  return clear_folder(store, set, durable::folder::open, key);
}

// -- dead letters ---------------------------------------------------------------------------------

result<std::uint64_t> retry_dead_letters(const client& store, const std::string& set,
                                         const std::string& key) {
  const auto counts = redeliver_dead_letters(store, set, key, false);
  return counts ? result<std::uint64_t>{counts->retried + counts->failing} : counts.error();
}

result<dead_letter_counts> redeliver_dead_letters(const client& store, const std::string& set,
                                                  const std::string& key, bool includes_answered) {
  const durable::set_keys keys{set};
  set_operation operation{store, set};
  auto rest = durable::range_of(keys, durable::folder::dead, key);
  durable::letter_index index; // It also keeps a letter that fails again from being retried twice.
  index.includes_answered = includes_answered;
  std::uint64_t skipped = 0;
  const auto add = [&](const kv::record& letter) {
    index.add(letter);
    skipped += index.covers(letter) ? 0 : 1;
  };
  if (const auto scanned = operation.for_each(rest, add); !scanned)
    return scanned.error();
  const auto messages = retry_failing_messages(
    operation, durable::range_of(keys, durable::folder::inbox, key));
  const auto reminders = messages ? retry_failing_reminders(operation, keys, key) : messages;
  if (!reminders)
    return reminders.error();
  std::uint64_t retried = 0;
  std::uint64_t kept = 0;
  while (!kv::is_empty(rest)) {
    durable::retry_edit batch;
    std::string next;
    auto limit = durable::set_editor::letters_max;
    const auto plan = [&](const durable::set_editor& editor, const auto&) -> result<durable::edit> {
      const auto page = operation.read(txns::key_value_query(rest), limit);
      const auto lists = page ? read_reminder_lists(operation, keys, page->records) : page.error();
      if (!lists)
        return lists.error();
      batch = editor.retry(page->records, *lists, index);
      next = batch.examined != 0 ? page->records[batch.examined - 1].key + '\0' : rest.to;
      limit = (limit + 1) / 2; // After a conflict, a smaller batch is more likely to succeed.
      return durable::edit{batch.transaction, batch.announcement};
    };
    if (const auto written = operation.apply({}, plan); !written)
      return written.error();
    retried += batch.retried;
    kept += batch.kept;
    rest.from = next;
  }
  if (kept != 0)
    return make_error(errc::too_many_keys,
                      "Some dead letters stay, because their entities' reminders are at their "
                      "limit or unreadable: "
                        + std::to_string(kept) + " kept, " + std::to_string(retried) + " retried.");
  return dead_letter_counts{retried, skipped, *messages + *reminders};
}

result<bool> retry_dead_letter(const client& store, const std::string& set,
                               const durable_item& letter) {
  if (auto valid = durable::check_request_keys(letter.key, {}); !valid)
    return valid.error();
  const durable::set_keys keys{set};
  set_operation operation{store, set};
  const auto plan = [&](const durable::set_editor& editor,
                        const kv::record& stored) -> result<durable::edit> {
    durable::letter_index index;
    index.includes_answered = true;
    index.add(stored);
    if (!durable::reminder_of(stored).empty()) // A newer letter of the reminder supersedes it.
      if (const auto scanned = operation.for_each(keys.dead_reminders(letter.key),
                                                  [&](const kv::record& x) { index.add(x); });
          !scanned)
        return scanned.error();
    const auto lists = read_reminder_lists(operation, keys, {stored});
    if (!lists)
      return lists.error();
    const auto edit = editor.retry({stored}, *lists, index);
    if (edit.kept != 0)
      return make_error(errc::too_many_keys, "The dead letter stays, because its entity's "
                                             "reminders are at their limit or unreadable.");
    return durable::edit{edit.transaction, edit.announcement};
  };
  return operation.apply_to_listed(keys.key(durable::folder::dead, letter.key, {}) + letter.id,
                                   letter.stamp, plan);
}

result<std::uint64_t> discard_dead_letters(client store, const std::string& set,
                                           const std::string& key) {
  const auto range = durable::range_of(durable::set_keys{set}, durable::folder::dead, key);
  set_operation operation{store, set};
  const auto settled = operation.settle(durable::folder::dead, range);
  const auto erased = settled ? store.erase(erase_request{{range.from, range.to}})
                              : settled.error();
  return erased ? result<std::uint64_t>{*settled + erased->count} : erased.error();
}

} // namespace quorate
