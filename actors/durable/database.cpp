#include "quorate/durable/database.hpp"

#include "actors/durable/database.hpp"
#include "actors/durable/items.hpp"
#include "actors/durable/type_registry.hpp"
#include "actors/process/real_clock.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/database/administration.hpp"
#include "runtime/durable/engine.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

namespace quorate {

namespace {

result<durable::database_administrator> administrator_of(const client& store,
                                                         const std::string& set,
                                                         entity_database& database) {
  const auto cluster = api::read_cluster_fingerprint(store);
  if (!cluster)
    return cluster.error();
  const auto submit = [store](const sharding::request& request) {
    return api::call_and_wait<kv::store_reply>([&](const auto& done) {
      client::state::handle_of(store).submit(
        std::visit([](const auto& x) { return client_side::client_request{x}; }, request.content),
        [done](client_side::client_reply reply) {
          done(api::extract_store_reply(std::move(reply)));
        });
    });
  };
  const auto execute = [set, &database](const durable::database_request& request) {
    return database.execute(set, request);
  };
  return durable::database_administrator{set, {submit, execute, *cluster, api::real_clock()}};
}

/// Returns an entity's state or its reminders.
result<std::vector<durable_item>> read_entity_items(const client& store, const std::string& set,
                                                    const std::string& key,
                                                    entity_database& database,
                                                    durable::folder kind) {
  if (const auto valid = durable::check_request_keys(key, {}); !valid)
    return valid.error();
  const auto administrator = administrator_of(store, set, database);
  const auto entity = administrator ? administrator->read_entity(key) : administrator.error();
  const auto types = entity ? api::type_registry::read(store, set) : entity.error();
  if (!types)
    return types.error();
  const auto value = kind == durable::folder::state
                       ? entity->state
                       : shared_bytes{durable::write_entity_record(entity->record->reminders, {})};
  if (value.empty())
    return std::vector<durable_item>{};
  const durable::set_keys keys{set};
  return api::items_in({{keys.key(kind, key), value}}, keys, kind,
                       [&](std::string_view x) { return types->layout_of(x); });
}

/// Returns the first record of a range, as any replica has it.
result<std::optional<kv::record>> read_first_locally(const client& store, kv::key_range keys) {
  auto query = txns::key_value_query(std::move(keys));
  query.limit = 1;
  const auto reply = api::request_and_wait<kv::range_reply>(
    store, kv::store_request{kv::range_request{std::move(query), kv::consistency::local}});
  if (!reply)
    return reply.error();
  const auto& records = reply->range.records;
  return records.empty() ? std::nullopt : std::optional{records.front()};
}

} // namespace

result<durable::control_record> api::read_control_record(client store, const std::string& set) {
  const auto found = store.range(only(durable::set_keys{set}.control()));
  if (!found)
    return found.error();
  return found->entries.empty()
           ? durable::control_record{}
           : durable::read_record<durable::control_record>(found->entries.front().value);
}

result<fingerprint> api::read_cluster_fingerprint(const client& store) {
  if (const auto allowed = check_may_block(); !allowed)
    return allowed.error();
  const auto nodes = query_nodes(client::state::handle_of(store)).get();
  return nodes ? result<fingerprint>{nodes->cluster} : nodes.error();
}

result<std::vector<std::string>> api::list_attached_sets(const client& store) {
  std::vector<std::string> out;
  for (auto rest = kv::prefix_range(kv::commit_marker_keys);;) {
    const auto first = read_first_locally(store, rest);
    if (!first || !*first)
      return first ? result<std::vector<std::string>>{std::move(out)} : first.error();
    const auto& key = (*first)->key;
    const auto folder = key.substr(0, key.find('/', kv::commit_marker_keys.size()));
    rest.from = folder != key ? kv::prefix_range(folder + '/').to : key + '\0';
    const auto set = kv::unescape_name(folder.substr(kv::commit_marker_keys.size())).value_or("");
    const auto stored = read_first_locally(store, kv::single_key(durable::set_keys{set}.control()));
    if (!stored)
      return stored.error();
    const auto control = durable::read_record<durable::control_record>(
      stored->value_or(kv::record{}).value.view());
    if (control && control->database.uses_database())
      out.push_back(set);
  }
}

result<durable::database_reply> api::read_database_page(const client& store, const std::string& set,
                                                        entity_database& database,
                                                        const std::string& cursor) {
  const auto administrator = administrator_of(store, set, database);
  return administrator ? administrator->read_page(cursor) : administrator.error();
}

result<durable::row_value> api::read_database_entity(const client& store, const std::string& set,
                                                     entity_database& database,
                                                     const std::string& key) {
  const auto administrator = administrator_of(store, set, database);
  return administrator ? administrator->read_entity(key) : administrator.error();
}

result<bool> has_durable_database(const client& store, const std::string& set) {
  const auto control = api::read_control_record(store, set);
  return control ? result<bool>{control->database.uses_database()} : control.error();
}

result<void> api::allow_evicted_reminders(const client& store, const std::string& set,
                                          entity_database& database) {
  const auto administrator = administrator_of(store, set, database);
  return administrator ? administrator->evict_reminders() : administrator.error();
}

result<std::optional<durable_item>> read_durable_state(const client& store, const std::string& set,
                                                       const std::string& key,
                                                       entity_database& database) {
  const auto items = read_entity_items(store, set, key, database, durable::folder::state);
  if (!items)
    return items.error();
  return items->empty() ? std::nullopt : std::optional{items->front()};
}

result<std::vector<durable_item>> read_durable_reminders(const client& store,
                                                         const std::string& set,
                                                         const std::string& key,
                                                         entity_database& database) {
  return read_entity_items(store, set, key, database, durable::folder::reminders);
}

result<reconcile_outcome> reconcile_durable_set(const client& store, const std::string& set,
                                                entity_database& database,
                                                const reconcile_options& options) {
  const auto administrator = administrator_of(store, set, database);
  return administrator ? administrator->reconcile(options) : administrator.error();
}

result<adoption_report> adopt_durable_set(const client& store, const std::string& set,
                                          entity_database& database, bool accept_loss) {
  const auto administrator = administrator_of(store, set, database);
  return administrator ? administrator->adopt(accept_loss) : administrator.error();
}

result<void> detach_durable_set(const client& store, const std::string& set,
                                entity_database& database) {
  const auto administrator = administrator_of(store, set, database);
  return administrator ? administrator->detach() : administrator.error();
}

} // namespace quorate
