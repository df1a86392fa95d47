#include "actors/durable/index_set.hpp"

#include "quorate/durable/inspection.hpp"
#include "quorate/internal/durable.hpp"
#include "actors/process/real_clock.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>
#include <ranges>

namespace quorate {

namespace api {

namespace {

struct index_partition {
  QUORATE_SCHEMA("_quorate/index_partition", 1)
};
struct index_row {
  QUORATE_SCHEMA("_quorate/index_row", 1)
};

constexpr table<durable::index_entry, index_row> index_entries{"entries"};
constexpr table<std::string, durable::index_update> index_keys{"keys"};
constexpr std::string_view key_type_table = "key_type";

void on_index_update(durable_entity<index_partition>& self, const durable::index_update& update) {
  durable::update_index(self[index_entries], self[index_keys], self.sender(), update);
}

durable::index_scan::reply on_index_scan(const durable_entity<index_partition>& self,
                                         const durable::index_scan& scan) {
  const bool has_end = !scan.to.first.empty();
  const auto limit = std::min<std::size_t>(scan.limit, durable::index_page_entries_max + 1);
  const auto rows = self[index_entries];
  durable::index_scan::reply out;
  for (auto& [entry, row] : !scan.is_descending ? rows.from(scan.from, limit)
                            : has_end           ? rows.before(scan.to, limit)
                                                : rows.last(limit))
    if (entry >= scan.from && (!has_end || entry < scan.to))
      out.push_back(std::move(entry));
  return out;
}

std::vector<std::string> index_partitions() {
  return std::views::iota(0U, durable::index_partition_count)
         | std::views::transform([](std::uint32_t x) { return std::to_string(x); })
         | std::ranges::to<std::vector>();
}

/// Returns nothing unless the step has read a status.
std::optional<durable::index_status> status_in(const kv::txn_step_result& step) {
  const auto* stored = sharding::first_record_of(step);
  const auto status = durable::read_record<durable::index_status>(
    stored != nullptr ? stored->value.view() : "");
  return status ? std::optional{*status} : std::nullopt;
}

result<kv::txn_read_reply> read_together(const client& store, std::vector<kv::txn_step> queries) {
  return read_and_wait(store, txns::single_block_txn({{}, std::move(queries), {}}));
}

} // namespace

/// The third table has no rows. It makes the set record the key's type, and refuse another type.
detail::durable_program index_program_of(const index_type& index) {
  auto out = durable_behavior<index_partition>{}
               .use(index_entries, index_keys, table<std::string, index_row>{key_type_table})
               .on<durable::index_update>(on_index_update)
               .on_read<durable::index_scan>(on_index_scan)
               .to_program();
  out.is_index = true;
  out.tables.back().key_layout = index.key_layout;
  out.tables.back().describe_key_enums = index.describe_key_enums;
  return out;
}

durable_options index_options_of(durable_options indexed) {
  indexed.shards.count = durable::index_partition_count * 8; // Few partitions share a shard.
  indexed.database = nullptr;
  indexed.attempts_max = 0;
  indexed.accepted_ports = other_ports::none;
  indexed.on_committed_call = nullptr;
  indexed.history = {};
  indexed.cache_bytes_max = SIZE_MAX; // Each page needs all partitions.
  indexed.idle_timeout = std::max<std::chrono::milliseconds>(indexed.idle_timeout,
                                                             std::chrono::hours{24});
  return indexed;
}

error explain_index_failure(const index_type& index, error cause) {
  cause.message = "The index '" + durable::index_set_name(index.set, index.name)
                  + (cause.message.contains(key_type_table)
                       ? "' can't be hosted. For another key type, give the index a new name. "
                       : "' can't be hosted. ")
                  + cause.message;
  return cause;
}

result<detail::index_entries> read_index(const broadcaster& send, const detail::index_bounds& range,
                                         const page_options& options) {
  const auto scan = durable::plan_index_scan(range, options);
  if (!scan)
    return scan.error();
  request_options reading{.timeout = options.timeout, .only_reads = true};
  reading.allows_stale = options.allows_stale;
  std::vector<durable::index_entry> found;
  for (const auto& reply : send(index_partitions(), detail::request_type_of<durable::index_scan>(),
                                detail::write_message(*scan), reading)) {
    auto entries = detail::read_reply<durable::index_scan::reply>(reply);
    if (!entries)
      return entries.error();
    found.append_range(*entries | std::views::as_rvalue);
  }
  return durable::merge_index_entries(std::move(found), *scan);
}

result<std::optional<durable::index_status>> read_index_status(const client& store,
                                                               const std::string& index_set) {
  const auto found = read_together(
    store, {txns::key_value_query(kv::single_key(durable::set_keys{index_set}.index_status()))});
  if (!found)
    return found.error();
  return status_in(found->results.blocks.at(0).steps.at(0));
}

/// An update leaves its inbox in the transaction that applies it.
result<void> await_index(const client& store, const std::string& index_set,
                         const index_demand& demand, const std::function<bool()>& may_wait) {
  const durable::set_keys keys{index_set};
  auto updates = txns::first_key_query(durable::range_of(keys, durable::folder::inbox, {}));
  const auto check = [&]() -> result<void> {
    const auto found = read_together(
      store, {txns::key_value_query(kv::single_key(keys.index_status())), updates});
    if (!found)
      return found.error();
    const auto& steps = found->results.blocks.at(0).steps;
    if (!updates.max_create_revision)
      updates.max_create_revision = found->store_revision;
    const auto status = status_in(steps.at(0));
    if (demand.key_layout && status && status->key_layout != *demand.key_layout)
      return make_error(errc::invalid_argument,
                        "The index '" + index_set + "' has another key type.");
    if (demand.key_layout && !(status && status->is_complete))
      return make_error(
        errc::not_ready,
        "The index '" + index_set
          + "' isn't filled yet. The fill starts when all hosts of its set have the index; see their logs.");
    if (demand.allows_stale || sharding::first_record_of(steps.at(1)) == nullptr)
      return {};
    return make_error(errc::not_ready, "The index '" + index_set
                                         + "' lags behind its entities. See 'quorate entity ls'.");
  };
  return client_side::retry_for(
    real_clock(), limits::job_duration_ms_max, {1, 100}, check,
    [&](const result<void>& x) { return !x && x.error().code == errc::not_ready && may_wait(); });
}

result<void> announce_hooks(const client& store, const std::string& set,
                            const std::vector<index_type>& indexes, bool has_hooks) {
  const durable::set_keys keys{set};
  const auto found = read_together(store,
                                   {txns::keys_only_query(kv::single_key(keys.hooks())),
                                    txns::keys_only_query(kv::prefix_range(keys.index({})))});
  if (!found)
    return found.error();
  const auto& steps = found->results.blocks.at(0).steps;
  std::vector<kv::txn_step> changes;
  if (has_hooks != (sharding::first_record_of(steps.at(0)) != nullptr))
    changes.push_back(has_hooks ? txns::put(keys.hooks(), "1") : txns::erase(keys.hooks()));
  for (const auto& listed : std::get<kv::range_result>(steps.at(1)).records) {
    const auto name = kv::unescape_name(durable::id_in(listed.key)).value_or("");
    if (std::ranges::contains(indexes, name, &index_type::name))
      continue;
    changes.push_back(txns::erase(listed.key));
    changes.push_back(
      txns::erase(durable::set_keys{durable::index_set_name(set, name)}.index_status()));
  }
  if (changes.empty())
    return {};
  const auto written = write_and_wait(store, txns::grouped_steps(changes));
  return written ? result<void>{} : written.error();
}

} // namespace api

result<void> remove_durable_index(const client& store, const std::string& set,
                                  const std::string& index) {
  const auto index_set = durable::index_set_name(set, index);
  const durable::set_keys keys{index_set};
  const auto recorded = client{store}.get(keys.table(api::key_type_table));
  if (!recorded || !*recorded)
    return recorded ? make_error(errc::key_absent, "The set has no index of that name.")
                    : recorded.error();
  for (const auto& partition : api::index_partitions())
    if (auto removed = remove_durable_entity(store, index_set, partition);
        !removed && removed.error().code != errc::key_absent)
      return removed;
  const sharding::shard_keys shards{index_set};
  const auto erase_all = [](const std::string& prefix) {
    return kv::erase_step{kv::prefix_range(prefix)};
  };
  const auto written = api::write_and_wait(
    store,
    txns::single_block_txn(
      {{durable::has_no_new_key(kv::prefix_range(shards.members_prefix()), {})},
       {erase_all(keys.prefix()), erase_all(keys.markers_prefix()), erase_all(shards.prefix())},
       {txns::erase(keys.index_status())}}));
  return written ? result<void>{} : written.error();
}

} // namespace quorate
