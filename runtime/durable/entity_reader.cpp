#include "runtime/durable/entity_reader.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <array>

namespace quorate::durable {

namespace {

constexpr std::size_t reads_in_flight_max = 256;
constexpr std::uint64_t page_keys_max = 256;
constexpr std::size_t row_pages_in_flight_max = 4;
constexpr std::uint64_t row_page_keys_max = 4'096;

/// The first read of a load asks whether the entity has keys to load in each of these folders.
/// A set in SQL omits the last question, because no removal leaves rows there.
constexpr std::array paged_folders{folder::dead, folder::open, folder::inbox, folder::rows};

/// Copies the value, which would otherwise keep a whole network buffer alive.
shared_bytes first_value(const kv::range_result& range) {
  return range.records.empty() ? shared_bytes{}
                               : shared_bytes::copy_of(range.records.front().value.view());
}

kv::range_request page_request(kv::key_range keys, std::uint64_t limit = page_keys_max,
                               kv::consistency level = kv::consistency::linearizable) {
  auto page = txns::key_value_query(std::move(keys));
  page.limit = limit;
  return kv::range_request{std::move(page), level};
}

result<void> load_from(const std::vector<kv::txn_step_result>& steps, activation& entity) {
  const auto range_at = [&](std::size_t step) -> const auto& {
    return std::get<kv::range_result>(steps.at(step));
  };
  auto record = read_entity_record(first_value(range_at(1)).view());
  if (!record)
    return record.error();
  entity.state = first_value(range_at(0));
  entity.reminders = share_reminders(reminder_table{std::move(record->reminders)});
  entity.unread_folders.clear();
  for (std::size_t index = 0; index < paged_folders.size(); ++index)
    if (2 + index < steps.size() ? !range_at(2 + index).records.empty() : record->rows.has_rows)
      entity.unread_folders.insert(paged_folders[index]);
  entity.dead_reminders.clear();
  entity.questions = {};
  entity.parked = {};
  // An operator's removal, which the host hasn't noticed yet, has deleted the record.
  if (std::exchange(entity.keeps_rows, false) && record->rows.has_rows) {
    entity.unread_folders.erase(folder::rows);
    for (auto& waiting : entity.mailbox) // Another owner may have changed the rows.
      waiting.is_fenced = false;
  } else {
    entity.rows = {std::move(record->rows), entity.unread_folders.count(folder::rows) != 0};
  }
  return {};
}

} // namespace

request_id entity_reader::read(pending_read query) {
  const request_id id{++last_request_};
  queued_reads_.emplace_hint(queued_reads_.end(), id, std::move(query));
  return id;
}

kv::key_range entity_reader::range_to_load(folder kind, const std::string& key) const {
  return kind == folder::dead    ? keys_.dead_reminders(key)
         : kind == folder::inbox ? keys_.parked(key)
                                 : kv::prefix_range(keys_.key(kind, key, {}));
}

kv::store_request entity_reader::to_request(const pending_read& query,
                                            const std::string& key) const {
  if (query.kind == folder::reply)
    return page_request(kv::single_key(keys_.key(folder::reply, key, query.argument)));
  if (query.kind == folder::inbox && !is_parked(query.argument))
    return page_request(keys_.messages(key), page_keys_max,
                        query.revision_min ? kv::consistency::local
                                           : kv::consistency::linearizable);
  if (query.kind == folder::layout)
    return kv::range_request{
      txns::first_key_query(kv::prefix_range(set_keys{query.argument}.prefix(folder::layout)))};
  if (query.kind != folder::state)
    return page_request({query.argument, range_to_load(query.kind, key).to},
                        query.kind == folder::rows ? row_page_keys_max : page_keys_max);
  kv::txn_block all;
  for (const auto kind : {folder::state, folder::reminders})
    all.then.emplace_back(txns::key_value_query(kv::single_key(keys_.key(kind, key))));
  for (const auto kind : paged_folders)
    if (kind != folder::rows || items_ == nullptr)
      all.then.emplace_back(txns::first_key_query(kind == folder::dead
                                                    ? kv::prefix_range(keys_.key(kind, key, {}))
                                                    : range_to_load(kind, key)));
  return kv::txn_read_request{txns::single_block_txn(std::move(all))};
}

void entity_reader::send_read(request_id id, pending_read query) {
  const auto* entity = find_activation(activations_, query.activation);
  if (entity == nullptr && query.kind != folder::layout)
    return;
  auto request = to_request(query, entity != nullptr ? entity->location.second : "");
  if (items_ != nullptr
      && (query.kind == folder::state || query.kind == folder::rows || query.kind == folder::reply))
    items_->read(id, entity->location.first, std::move(request));
  else
    effects_.requests.emplace_back(id, sharding::request{std::move(request)});
  sent_state_count_ += query.kind == folder::state ? 1 : 0;
  sent_reads_.emplace(id, std::move(query));
}

void entity_reader::send_reads(std::size_t states_max) {
  while (sent_reads_.size() < reads_in_flight_max) {
    const bool may_load = sent_state_count_ < states_max;
    auto& queue = may_load && !deferred_states_.empty() ? deferred_states_ : queued_reads_;
    if (queue.empty())
      return;
    auto next = queue.extract(queue.begin());
    if (next.mapped().kind == folder::state && !may_load)
      deferred_states_.insert(std::move(next));
    else
      send_read(next.key(), std::move(next.mapped()));
  }
}

/// The loads that have started come first, because they already hold memory.
void entity_reader::send_row_pages(std::size_t in_flight_max) {
  const auto has_capacity = [&] {
    return sent_row_pages_.size() + sent_first_row_pages_.size()
           < std::min(in_flight_max, reads_in_flight_max);
  };
  while (!queued_row_pages_.empty() && sent_row_pages_.size() < row_pages_in_flight_max
         && has_capacity()) {
    auto [id, query] = std::move(queued_row_pages_.extract(queued_row_pages_.begin()).mapped());
    send_read(id, std::move(query));
    if (sent_reads_.count(id) != 0)
      sent_row_pages_.insert(id);
  }
  while (!queued_first_row_pages_.empty() && has_capacity()) {
    auto next = queued_first_row_pages_.extract(queued_first_row_pages_.begin());
    send_read(next.key(), std::move(next.mapped()));
    if (sent_reads_.count(next.key()) != 0)
      sent_first_row_pages_.insert(next.key());
  }
}

void entity_reader::on_reply(request_id id, store_response reply) {
  if (id == probe_request_)
    return on_probes(reply);
  const auto sent = sent_reads_.extract(id);
  if (!sent)
    return;
  sent_row_pages_.erase(id);
  sent_first_row_pages_.erase(id);
  const auto& query = sent.mapped();
  sent_state_count_ -= query.kind == folder::state ? 1 : 0;
  if (query.kind == folder::layout) {
    if (const auto found = sharding::to_range_reply(std::move(reply));
        found && found->range.records.empty())
      effects_.problems.push_back(
        {{},
         {errc::key_absent,
          "Messages are sent to the set '" + query.argument
            + "', which no process has ever hosted. They wait until a host joins, or until 'quorate entity rm' removes them."}});
    return;
  }
  auto* entity = find_activation(activations_, query.activation);
  if (entity == nullptr)
    return;
  const auto lookup = entity->lookups.find(query.argument);
  if (id == entity->load && query.kind != folder::state) {
    on_page(*entity, query.kind, sharding::to_range_reply(std::move(reply)));
  } else if (id == entity->load) {
    on_entity(*entity, reply);
  } else if (entity->wakeup && id == entity->wakeup->inbox_read) {
    on_inbox(*entity, query.revision_min, sharding::to_range_reply(std::move(reply)));
  } else if (lookup != entity->lookups.end() && lookup->second.read == id) {
    const auto found = sharding::to_range_reply(std::move(reply));
    lookup->second.read = {};
    lookup->second.reply = found ? result<shared_bytes>{first_value(found->range)} : found.error();
  }
  host_.on_progress(*entity);
}

/// Many probes share one read of any replica. Only the entity's owner stores replies, so the read
/// needs no quorum.
request_id entity_reader::probe(const activation& entity, std::string idempotency_key) {
  if (items_ != nullptr)
    return read_reply(entity, std::move(idempotency_key));
  const request_id id{++last_request_};
  queued_probes_.emplace_back(
    id, pending_read{entity.id, folder::reply, std::move(idempotency_key), entity.written_by});
  return id;
}

void entity_reader::send_probes() {
  constexpr std::size_t key_bytes_target = std::size_t{256} << 10;
  if (!sent_probes_.empty())
    return;
  kv::txn_block all;
  for (std::size_t bytes = 0; !queued_probes_.empty() && all.then.size() < limits::txn_steps_max
                              && bytes < key_bytes_target;
       queued_probes_.pop_front())
    if (const auto* entity = find_activation(activations_,
                                             queued_probes_.front().second.activation)) {
      const auto key = keys_.key(folder::reply, entity->location.second,
                                 queued_probes_.front().second.argument);
      bytes += key.size();
      all.then.emplace_back(txns::keys_only_query(kv::single_key(key)));
      sent_probes_.push_back(std::move(queued_probes_.front()));
    }
  if (!all.then.empty())
    effects_.requests.emplace_back(
      probe_request_ = request_id{++last_request_},
      sharding::request{kv::store_request{
        kv::txn_read_request{txns::single_block_txn(std::move(all)), kv::consistency::local}}});
}

void entity_reader::on_probes(const store_response& reply) {
  const auto* found = sharding::reply_in<kv::txn_read_reply>(reply);
  auto probes = std::exchange(sent_probes_, {});
  for (std::size_t index = 0; index < probes.size(); ++index) {
    auto& [id, query] = probes[index];
    auto* entity = find_activation(activations_, query.activation);
    if (entity == nullptr)
      continue;
    const auto lookup = entity->lookups.find(query.argument);
    if (lookup == entity->lookups.end() || lookup->second.read != id)
      continue;
    const bool is_unused = found != nullptr && found->store_revision >= query.revision_min
                           && std::get<kv::range_result>(
                                found->results.blocks.at(0).steps.at(index))
                                .records.empty();
    lookup->second.read = is_unused ? request_id{} : read(std::move(query));
    host_.on_progress(*entity);
  }
}

void entity_reader::on_inbox(activation& entity, revision revision_min,
                             const result<kv::range_reply>& page) {
  if (!revision_min || mutated(mutant::durable_stale_inbox_delivered)
      || (page && page->store_revision >= revision_min && host_.inbox_revision_min(entity)))
    return host_.on_inbox(entity, page);
  entity.wakeup->inbox_read = read({entity.id, folder::inbox});
}

void entity_reader::on_entity(activation& entity, const store_response& reply) {
  const auto* found = sharding::reply_in<kv::txn_read_reply>(reply);
  if (found == nullptr)
    return host_.on_loaded(entity, sharding::failure_of(reply));
  const auto& steps = found->results.blocks.at(0).steps;
  if (const auto loaded = load_from(steps, entity); !loaded)
    return host_.on_loaded(entity, loaded);
  load_rest(entity);
}

void entity_reader::load(activation& entity) {
  entity.load = read({entity.id, folder::state});
  // In SQL, the shard's next owner may have committed a change without having applied it.
  for (auto& waiting : entity.mailbox)
    waiting.is_fenced = items_ == nullptr || mutated(mutant::sql_load_fenced);
}

void entity_reader::load_rest(activation& entity) {
  if (entity.unread_folders.empty())
    return host_.on_loaded(entity, {});
  const auto kind = entity.unread_folders.extract(entity.unread_folders.begin()).value();
  entity.load = read({entity.id, kind, range_to_load(kind, entity.location.second).from});
  if (kind == folder::rows)
    queued_first_row_pages_.insert(queued_reads_.extract(entity.load));
  if (kind == folder::open || kind == folder::rows)
    for (auto& waiting : entity.mailbox) // Another owner may write between the reads.
      waiting.is_fenced = false;
}

result<void> entity_reader::load_page(activation& entity, folder kind,
                                      const std::vector<kv::record>& records) {
  if (kind == folder::open)
    return entity.questions.load(keys_.asker(entity.location.second), records);
  if (kind == folder::rows) {
    entity.rows.load(keys_.rows(entity.location.second), records);
    rows_loaded_total_ += records.size();
    return {};
  }
  for (const auto& record : records)
    if (kind == folder::inbox)
      entity.parked.load(record);
    else if (const auto letter = read_record<delivery>(record.value.view());
             letter && !letter->reminder.empty())
      entity.dead_reminders.emplace(letter->reminder, record.key);
  return {};
}

void entity_reader::on_page(activation& entity, folder kind, const result<kv::range_reply>& page) {
  if (const auto loaded = page ? load_page(entity, kind, page->range.records) : page.error();
      !loaded)
    return host_.on_loaded(entity, loaded);
  if (!page->range.has_more || page->range.records.empty())
    return load_rest(entity);
  pending_read next{entity.id, kind, page->range.records.back().key + '\0'};
  if (kind != folder::rows) {
    entity.load = read(std::move(next));
    return;
  }
  entity.load = request_id{++last_request_};
  queued_row_pages_[entity.id] = {entity.load, std::move(next)};
}

void entity_reader::check_receiver(const std::string& set, std::uint64_t now_ms) {
  constexpr std::uint64_t interval_ms = 60'000;
  if (now_ms >= receivers_expire_ms_) {
    checked_receivers_.clear();
    receivers_expire_ms_ = now_ms + interval_ms;
  }
  if (checked_receivers_.insert(set).second)
    read({{}, folder::layout, set});
}

} // namespace quorate::durable
