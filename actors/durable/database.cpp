#include "quorate/durable/database.hpp"

#include "quorate/internal/durable.hpp"
#include "actors/durable/database.hpp"
#include "actors/durable/item_json.hpp"
#include "actors/durable/operator_client.hpp"
#include "actors/durable/operator_guard.hpp"
#include "actors/process/real_clock.hpp"
#include "actors/process/seed.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/database/administration.hpp"
#include "runtime/durable/engine.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <ranges>

namespace quorate {

namespace {

/// Returns up to `limit` records of a range, as any replica has them.
result<std::vector<kv::record>> read_locally(const client& store, kv::key_range keys,
                                             std::uint64_t limit = 1) {
  auto query = txns::key_value_query(std::move(keys));
  query.limit = limit;
  auto reply = api::request_and_wait<kv::range_reply>(
    store, kv::store_request{kv::range_request{std::move(query), kv::consistency::local}});
  return reply ? result<std::vector<kv::record>>{std::move(reply->range.records)} : reply.error();
}

result<bool> has_journal(const client& store, const std::string& set) {
  const auto first = read_locally(
    store, kv::prefix_range(durable::sql::journal_keys{durable::set_keys{set}}.prefix()));
  return first ? result<bool>{!first->empty()} : first.error();
}

result<std::optional<std::uint64_t>> read_last_pruning(const client& store,
                                                       const durable::set_keys& keys) {
  const auto times = read_locally(
    store, kv::prefix_range(durable::sql::journal_keys{keys}.pruning_prefix()),
    durable::sql::set_shard_count);
  if (!times)
    return times.error();
  std::optional<std::uint64_t> out;
  for (const auto& each : *times)
    out = std::max(out, sharding::parse_decimal(each.value.view()));
  return out;
}

result<std::vector<durable_item>> read_entity_items(const client& store, const std::string& set,
                                                    const std::string& key,
                                                    entity_database& database,
                                                    durable_item_kind kind) {
  const auto valid = durable::check_request_keys(key, {});
  auto page = valid ? read_durable_page(store, set, kind, key, {}, &database) : valid.error();
  return page ? result<std::vector<durable_item>>{std::move(page->items)} : page.error();
}

} // namespace

// -- for the library ------------------------------------------------------------------------------

result<durable::control_record> api::read_control_record(client store, const std::string& set) {
  const auto found = store.range(only(durable::set_keys{set}.control()));
  if (!found)
    return found.error();
  return found->entries.empty()
           ? durable::control_record{}
           : durable::read_record<durable::control_record>(found->entries.front().value);
}

durable::set_access api::access_set(const client& store, const std::string& set,
                                    entity_database& database, const fingerprint& cluster) {
  const auto submit = [store](const sharding::request& request) {
    return call_and_wait<kv::store_reply>([&](const auto& done) {
      client::state::handle_of(store).submit(
        std::visit([](const auto& x) { return client_side::client_request{x}; }, request.content),
        [done](client_side::client_reply reply) { done(extract_store_reply(std::move(reply))); });
    });
  };
  const auto add_json = [json = std::make_shared<item_json>()](
                          durable::sql::apply_request& records) { json->add_to(records); };
  return {set, {submit, database, add_json, cluster, real_clock(), actors::unix_time_ms}};
}

result<durable::set_access> api::access_set(const client& store, const std::string& set,
                                            entity_database& database) {
  const auto allowed = check_may_block();
  const auto nodes = allowed ? query_nodes(client::state::handle_of(store)).get() : allowed.error();
  return nodes ? result<durable::set_access>{access_set(store, set, database, nodes->cluster)}
               : nodes.error();
}

result<fingerprint> api::prepare_hosting(const client& store, const std::string& set,
                                         entity_database& database) {
  const auto access = access_set(store, set, database);
  const auto prepared = access ? durable::prepare_hosting(*access, draw_seed()) : access.error();
  return prepared ? result<fingerprint>{access->io.cluster} : prepared.error();
}

/// The first check covers a client that acts on behalf of a user, which the host doesn't see.
durable::folder_lister api::item_lister(const client& store, const std::string& set,
                                        entity_database* database) {
  if (database != nullptr)
    return [access = access_set(store, set, *database)](const durable::folder_query& query) {
      return access ? access->list(query) : access.error();
    };
  constexpr std::uint64_t retry_timeout_ms = 2'000;
  return [store, set, hosts = std::make_shared<operator_client>(store, set)](
           const durable::folder_query& query) -> result<durable::folder_page> {
    const durable::bulk_steps steps{set, bulk_endpoints_of(store), retry_timeout_ms};
    if (const auto allowed = check_operator_access(store, set, operator_access::read); !allowed)
      return allowed.error();
    if (const auto hosted = steps.require_host(); !hosted)
      return hosted.error().code != errc::unreachable
               ? hosted.error()
               : make_error(
                 errc::unreachable,
                 "The set's data is in SQL, and no process hosts the set. Start a host.");
    return steps.retry(
      [&] { return hosts->send_to_owner(query.entity, durable::items_request{query}); });
  };
}

result<durable::folder_lister> api::lister_of(const client& store, const std::string& set,
                                              durable::folder kind, entity_database* database) {
  const auto in_sql = is_in_sql(store, set, kind);
  if (!in_sql)
    return in_sql.error();
  return *in_sql ? item_lister(store, set, database)
                 : durable::store_lister(bulk_endpoints_of(store).read, durable::set_keys{set});
}

/// A role that may read only the entities' keys sees the journal, but not the control record.
result<bool> api::is_in_sql(const client& store, const std::string& set, durable::folder kind) {
  if (!durable::sql::has_items(kind))
    return false;
  const auto control = read_control_record(store, set);
  if (control && control->database.needs_conversion())
    return make_error(errc::precondition_failed, durable::unconverted_error(set).message);
  if (control
      || (control.error().code != errc::permission_denied
          && control.error().code != errc::malformed))
    return control ? result<bool>{control->database.is_in_sql()} : control.error();
  return has_journal(store, set);
}

result<std::map<std::string, std::optional<std::uint64_t>>> api::list_attached_sets(
  const client& store) {
  std::map<std::string, std::optional<std::uint64_t>> out;
  for (auto rest = kv::prefix_range(kv::commit_marker_keys);;) {
    const auto first = read_locally(store, rest);
    if (!first)
      return first.error();
    if (first->empty())
      return out;
    const auto& key = first->front().key;
    const auto folder = key.substr(0, key.find('/', kv::commit_marker_keys.size()));
    rest.from = folder != key ? kv::prefix_range(folder + '/').to : key + '\0';
    const auto set = kv::unescape_name(folder.substr(kv::commit_marker_keys.size())).value_or("");
    const durable::set_keys keys{set};
    const auto stored = read_locally(store, kv::single_key(keys.control()));
    if (!stored)
      return stored.error();
    const auto control = durable::read_record<durable::control_record>(
      stored->empty() ? "" : stored->front().value.view());
    if (!control || control->database.phase == durable::attachment_phase::in_store)
      continue;
    const auto pruned_ms = read_last_pruning(store, keys);
    if (!pruned_ms)
      return pruned_ms.error();
    out[set] = *pruned_ms;
  }
}

// -- for operators --------------------------------------------------------------------------------

result<bool> has_durable_database(const client& store, const std::string& set) {
  const auto control = api::read_control_record(store, set);
  return control ? result<bool>{control->database.phase != durable::attachment_phase::in_store}
                 : control.error();
}

result<void> check_durable_read_access(const client& store, const std::string& set) {
  return api::check_operator_access(store, set, api::operator_access::read);
}

result<std::vector<std::string>> list_database_sets(const client& store,
                                                    entity_database& database) {
  const auto attached = api::list_attached_sets(store);
  const auto stored = attached ? list_stored_durable_sets(store) : attached.error();
  auto out = stored ? database.list_sets() : stored.error();
  if (!out)
    return out;
  out->append_range(*attached | std::views::keys);
  for (const auto& set : *stored) { // An unfinished detachment has left only the journal.
    const auto is_listed = has_journal(store, set);
    if (!is_listed)
      return is_listed.error();
    if (*is_listed)
      out->push_back(set);
  }
  std::ranges::sort(*out);
  out->erase(std::ranges::unique(*out).begin(), out->end());
  return out;
}

result<std::optional<durable_item>> read_durable_state(const client& store, const std::string& set,
                                                       const std::string& key,
                                                       entity_database& database) {
  const auto items = read_entity_items(store, set, key, database, durable_item_kind::state);
  if (!items)
    return items.error();
  return items->empty() ? std::nullopt : std::optional{items->front()};
}

result<std::vector<durable_item>> read_durable_reminders(const client& store,
                                                         const std::string& set,
                                                         const std::string& key,
                                                         entity_database& database) {
  return read_entity_items(store, set, key, database, durable_item_kind::reminder);
}

result<void> check_durable_attachment(const client& store, const std::string& set,
                                      entity_database& database, const attach_options& options) {
  const auto access = api::access_set(store, set, database);
  return access ? durable::check_attachment(*access, options) : access.error();
}

result<void> check_durable_reconciliation(const client& store, const std::string& set,
                                          entity_database& database) {
  const auto access = api::access_set(store, set, database);
  return access ? durable::check_reconciliation(*access) : access.error();
}

result<move_outcome> attach_durable_set(const client& store, const std::string& set,
                                        entity_database& database, const attach_options& options) {
  const auto exists = durable::bulk_steps{set, api::bulk_endpoints_of(store), 0}.require_set();
  // The tables of an earlier release may have the set of a lost store.
  const auto former = exists || exists.error().code != errc::key_absent
                        ? durable::former::reply{}
                        : database.read_former_tables(set, durable::former::binding_query{});
  if (!former || (!exists && !former->has_rows))
    return former ? exists.error() : former.error();
  const auto access = api::access_set(store, set, database);
  return access ? durable::attach_set(*access, options, api::draw_seed()) : access.error();
}

result<move_outcome> detach_durable_set(const client& store, const std::string& set,
                                        entity_database& database,
                                        const std::function<void(const move_outcome&)>& progress) {
  const auto access = api::access_set(store, set, database);
  return access ? durable::detach_set(*access, progress, api::draw_seed()) : access.error();
}

result<void> reconcile_durable_set(const client& store, const std::string& set,
                                   entity_database& database) {
  const auto access = api::access_set(store, set, database);
  return access ? durable::reconcile_set(*access) : access.error();
}

result<adoption_report> adopt_durable_set(const client& store, const std::string& set,
                                          entity_database& database, bool accept_loss) {
  const auto access = api::access_set(store, set, database);
  return access ? durable::adopt_set(*access, accept_loss, api::draw_seed()) : access.error();
}

} // namespace quorate
