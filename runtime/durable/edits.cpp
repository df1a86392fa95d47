#include "runtime/durable/edits.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/durable/parked_questions.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

/// Every host receives the control record, and a full store keeps it in its reserve.
constexpr std::size_t edited_bytes_max = std::size_t{16} << 10;

static_assert(3 * set_editor::letters_max + 2 <= limits::txn_steps_max);

std::string letter_group(const kv::record& letter, const std::string& name) {
  return letter.key.substr(0, letter.key.rfind('/') + 1) + name;
}

/// Returns a dead letter as a delivery that is due immediately.
delivery first_attempt_of(const delivery& letter) {
  auto out = plain_delivery(letter.message);
  out.reminder = letter.reminder;
  out.header = letter.header;
  return out;
}

/// Inserts a reminder that is due immediately. Returns false if the list's limits don't allow it.
bool insert_due_reminder(entity_record& record, const delivery& letter) {
  auto& list = record.reminders;
  const auto later = std::find_if(list.begin(), list.end(),
                                  [](const delivery& x) { return x.due_ms != 0; });
  const auto added = list.insert(later, first_attempt_of(letter));
  added->phase_ms = letter.phase_ms;
  if (list.size() <= limits::durable_reminders_max
      && write_entity_record(list, record.rows).size() <= limits::durable_reminder_bytes_max)
    return true;
  list.erase(added);
  return false;
}

/// Returns a dead letter as an inbox's record. An unreadable letter keeps its bytes.
shared_bytes as_inbox_record(const kv::record& stored) {
  const auto letter = read_record<delivery>(stored.value.view());
  return letter ? write_record(first_attempt_of(*letter)) : stored.value;
}

} // namespace

kv::key_range range_of(const set_keys& keys, folder kind, const std::string& entity) {
  if (entity.empty())
    return kv::prefix_range(keys.prefix(kind));
  const bool is_single = kind == folder::state || kind == folder::reminders;
  return is_single ? kv::single_key(keys.key(kind, entity))
                   : kv::prefix_range(keys.key(kind, entity, {}));
}

std::vector<kv::key_range> entity_ranges(const set_keys& keys, const std::string& entity) {
  return {range_of(keys, folder::state, entity), range_of(keys, folder::reminders, entity),
          range_of(keys, folder::inbox, entity), range_of(keys, folder::dead, entity),
          kv::single_key(keys.asker(entity)),    range_of(keys, folder::rows, entity)};
}

kv::record reminders_among(const std::vector<kv::record>& records, const set_keys& keys,
                           const std::string& entity) {
  const auto found = std::ranges::find(records, keys.key(folder::reminders, entity),
                                       &kv::record::key);
  return found != records.end() ? *found : kv::record{};
}

std::string reminder_of(const kv::record& letter) {
  return read_record<delivery>(letter.value.view()).value_or(delivery{}).reminder;
}

bool is_answered(const kv::record& letter) {
  return read_delivery(letter.value).open().is_answered();
}

bool needs_settling(const kv::record& stored) {
  const auto message = read_delivery(stored.value);
  const auto content = message.open();
  return content.kind == kv::envelope_kind::question
         || (content.is_reply() && !content.question_id.empty() && !message.is_timeout());
}

kv::comparison has_no_new_key(kv::key_range range, revision seen) {
  return {std::move(range), kv::compare_target::created, kv::relation::less, seen.value + 1, {}};
}

void letter_index::add(const kv::record& letter) {
  newest_revision_ = std::max(newest_revision_, letter.mod_revision);
  if (const auto name = reminder_of(letter); !name.empty()) {
    auto& newest = newest_[letter_group(letter, name)];
    newest = std::max(newest, std::pair{letter.mod_revision, letter.key});
  }
}

bool letter_index::has_newer(const kv::record& letter, const std::string& name) const {
  const auto newest = newest_.find(letter_group(letter, name));
  return newest != newest_.end() && newest->second > std::pair{letter.mod_revision, letter.key};
}

// -- the control record and the owners ------------------------------------------------------------

std::vector<kv::txn_step> set_editor::queries(const std::string& set) {
  const set_editor editor{set};
  return {txns::key_value_query(kv::single_key(editor.keys_.control())),
          txns::keys_only_query(kv::prefix_range(editor.shard_keys_.ownership_prefix()))};
}

result<set_editor> set_editor::from(const std::string& set,
                                    const std::vector<kv::record>& records) {
  set_editor out{set};
  const auto stored = std::find_if(records.begin(), records.end(), [&](const kv::record& x) {
    return x.key == out.keys_.control();
  });
  if (stored != records.end()) {
    const auto control = read_record<control_record>(stored->value.view());
    if (!control)
      return control.error();
    out.is_paused_ = control->is_paused;
    out.database_ = control->database;
    out.control_revision_ = stored->mod_revision;
  }
  for (const auto& record : records)
    if (const auto key = out.shard_keys_.parse(record.key);
        key && key->kind == sharding::shard_key_kind::ownership)
      out.newest_token_ = std::max(out.newest_token_, record.create_revision);
  return out;
}

kv::comparison set_editor::is_control_unchanged() const {
  return txns::mod_revision_equals(keys_.control(), control_revision_);
}

/// Keeps the attachment.
kv::txn_block set_editor::write_control(control_record control) const {
  control.database = database_;
  return {{is_control_unchanged()}, {txns::put(keys_.control(), write_record(control))}, {}};
}

/// Requires that each shard has the owner that was read, or none. One comparison covers all shards,
/// and also a new shard count, because that changes only while no shard has an owner.
kv::comparison set_editor::no_new_owner() const {
  return has_no_new_key(kv::prefix_range(shard_keys_.ownership_prefix()), newest_token_);
}

/// An empty name in `entities` stands for all entities.
edit set_editor::make_edit(const std::set<std::string>& entities, const kv::txn_block& changes,
                           bool is_removal) const {
  if (changes.then.empty())
    return {};
  control_record control{is_paused_, {entities.begin(), entities.end()}, false};
  if (entities.count({}) != 0 || write_record(control).size() > edited_bytes_max)
    control = {is_paused_, {}, true};
  const auto announcement = write_control(
    {is_paused_, control.edited, control.has_edited_all, {}, true});
  if (is_removal)
    control.edited.push_back(*entities.begin());
  auto block = write_control(std::move(control));
  block.conditions.push_back(no_new_owner());
  block.conditions.insert(block.conditions.end(), changes.conditions.begin(),
                          changes.conditions.end());
  block.then.insert(block.then.end(), changes.then.begin(), changes.then.end());
  return {txns::single_block_txn(std::move(block)), announcement};
}

// -- edits ----------------------------------------------------------------------------------------

edit set_editor::set_paused(bool is_paused) const {
  if (is_paused == is_paused_)
    return {};
  auto block = write_control({is_paused, {}, false});
  if (is_paused)
    block.conditions.push_back(no_new_owner());
  return {txns::single_block_txn(std::move(block)), {}};
}

kv::txn set_editor::set_database(attachment next, const kv::txn_block& changes, bool pauses) const {
  next.epoch = database_.epoch + 1;
  auto block = changes;
  block.conditions.push_back(is_control_unchanged());
  block.then.push_back(
    txns::put(keys_.control(), write_record(control_record{is_paused_ || pauses, {}, true, next})));
  return txns::single_block_txn(std::move(block));
}

edit set_editor::remove_entity(const std::string& entity, bool leaves_rows) const {
  const auto notice_key = keys_.erasure_notice(entity);
  kv::txn_block changes;
  for (const auto& range : entity_ranges(keys_, entity))
    if (kv::in_range(range, notice_key))
      changes.then.emplace_back(kv::erase_step{{range.from, notice_key}});
    else if (!leaves_rows || range.from != keys_.rows(entity))
      changes.then.emplace_back(kv::erase_step{range});
  changes.then.push_back(txns::erase(keys_.index_status()));
  auto out = make_edit({entity}, changes, true);
  txns::nest_block(out.transaction, 0,
                   {{txns::key_exists(keys_.asker(entity))},
                    {txns::put(notice_key, write_record(erasure_notice()))},
                    {}});
  return out;
}

edit set_editor::erase(const std::string& entity, const std::vector<kv::key_range>& ranges) const {
  kv::txn_block changes;
  for (const auto& range : ranges)
    changes.then.emplace_back(kv::erase_step{range});
  if (!ranges.empty())
    changes.then.push_back(txns::erase(keys_.index_status()));
  return make_edit({entity}, changes);
}

edit set_editor::settle(folder kind, const std::vector<kv::record>& records,
                        bool are_deleted) const {
  auto changes = txns::single_block_txn({});
  std::set<std::string> entities;
  for (const auto& stored : records) {
    const auto entity = keys_.entity_of(kind, stored.key).value_or("");
    entities.insert(entity);
    auto& block = changes.blocks[txns::nest_block(changes, 0, {})];
    if (!are_deleted)
      block = {{txns::create_revision_equals(stored.key, stored.create_revision)},
               {txns::erase(stored.key)},
               {}};
    const auto content = read_delivery(stored.value).open();
    if (content.is_reply()) {
      block.then.push_back(txns::erase(keys_.key(folder::open, entity, content.question_id)));
      continue;
    }
    // Without a text, the reply is smaller than its question, so a full store accepts it.
    const auto id = message_id(stored.create_revision, sharding::fnv1a(stored.key), 0);
    block.then.push_back(txns::put(
      set_keys{content.sender_set}.key(folder::inbox, content.sender, id),
      write_record(seal(reply_envelope(content, set_, entity, error{errc::key_absent, {}})))));
  }
  auto out = make_edit(entities, changes.blocks.front());
  out.transaction.blocks.insert(out.transaction.blocks.end(), changes.blocks.begin() + 1,
                                changes.blocks.end());
  return out;
}

void set_editor::require_unchanged(const std::string& entity, const kv::record& stored,
                                   kv::txn_block& changes) const {
  changes.conditions.push_back(
    txns::mod_revision_equals(keys_.key(folder::reminders, entity), stored.mod_revision));
}

void set_editor::write_reminders(const std::string& entity, const entity_record& next,
                                 kv::txn_block& changes) const {
  const auto key = keys_.key(folder::reminders, entity);
  auto value = write_entity_record(next.reminders, next.rows);
  changes.then.push_back(value.empty() ? txns::erase(key) : txns::put(key, std::move(value)));
}

result<edit> set_editor::remove_reminder(const std::string& entity, const std::string& name,
                                         const kv::record& stored,
                                         const std::vector<std::string>& letter_keys) const {
  auto record = read_entity_record(stored.value.view());
  if (!record)
    return record.error();
  kv::txn_block changes;
  require_unchanged(entity, stored, changes);
  auto& reminders = record->reminders;
  if (const auto found = find_reminder(reminders, name); found != reminders.end()) {
    reminders.erase(found);
    write_reminders(entity, *record, changes);
  }
  for (const auto& letter_key : letter_keys)
    changes.then.push_back(txns::erase(letter_key));
  return make_edit({entity}, changes);
}

edit set_editor::retry_in_place(const kv::record& message) const {
  return make_edit({keys_.entity_of(folder::inbox, message.key).value_or("")},
                   {{txns::mod_revision_equals(message.key, message.mod_revision)},
                    {txns::put(message.key, as_inbox_record(message))},
                    {}});
}

/// The reminders keep their attempts, so an expiry still waits for them.
edit set_editor::retry_failing_reminders(const std::string& entity, const kv::record& stored,
                                         std::uint64_t now_ms) const {
  const auto record = read_entity_record(stored.value.view());
  if (!record || !has_failing_reminder(record->reminders))
    return {};
  entity_record next{{}, record->rows};
  for (auto each : record->reminders) {
    if (each.is_failing())
      each.due_ms = std::min(each.due_ms, now_ms);
    insert_reminder(next.reminders, each);
  }
  kv::txn_block changes;
  require_unchanged(entity, stored, changes);
  write_reminders(entity, next, changes);
  return make_edit({entity}, changes);
}

retry_edit set_editor::retry(const std::vector<kv::record>& letters,
                             const std::map<std::string, kv::record>& lists,
                             const letter_index& index) const {
  retry_edit out;
  kv::txn_block changes;
  std::set<std::string> entities;
  std::map<std::string, result<entity_record>> opened;
  std::set<std::string> extended;
  std::size_t bytes = 0;
  for (; out.examined < std::min(letters.size(), letters_max) && bytes < bytes_target;
       ++out.examined) {
    const auto& stored = letters[out.examined];
    const auto entity = keys_.entity_of(folder::dead, stored.key);
    if (!entity || !index.covers(stored))
      continue;
    const auto letter = read_record<delivery>(stored.value.view()).value_or(delivery{});
    if (letter.reminder.empty()) {
      changes.then.push_back(txns::put(
        keys_.key(folder::inbox, *entity, retried_id(id_in(stored.key))), as_inbox_record(stored)));
      ++out.retried;
    } else if (!index.has_newer(stored, letter.reminder)) {
      const auto list = lists.find(*entity);
      if (list == lists.end())
        break;
      if (opened.count(*entity) == 0) {
        opened.emplace(*entity, read_entity_record(list->second.value.view()));
        require_unchanged(*entity, list->second, changes);
        bytes += list->second.value.size();
      }
      auto& record = opened.at(*entity);
      if (!record || find_reminder(record->reminders, letter.reminder) == record->reminders.end()) {
        if (!record || !insert_due_reminder(*record, letter)) {
          ++out.kept;
          continue;
        }
        extended.insert(*entity);
        ++out.retried;
      }
    }
    changes.conditions.push_back(txns::mod_revision_equals(stored.key, stored.mod_revision));
    changes.then.push_back(txns::erase(stored.key));
    entities.insert(*entity);
    bytes += 10 * stored.key.size() + stored.value.size(); // Four ranges and two puts have keys.
  }
  for (const auto& entity : extended)
    write_reminders(entity, *opened.at(entity), changes);
  static_cast<edit&>(out) = make_edit(entities, changes);
  return out;
}

} // namespace quorate::durable
