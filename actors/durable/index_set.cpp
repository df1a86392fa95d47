#include "actors/durable/index_set.hpp"

#include "actors/process/real_clock.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <ranges>

namespace quorate::api {

namespace {

struct index_partition {
  QUORATE_SCHEMA("_quorate/index_partition", 1)
};
struct index_row {
  QUORATE_SCHEMA("_quorate/index_row", 1)
};

constexpr table<durable::index_entry, index_row> index_entries{"entries"};
constexpr table<std::string, durable::index_update> index_keys{"keys"};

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

/// Repeats `check` until it returns true. Returns false if the caller gives up first.
result<bool> poll_index(const std::function<bool()>& may_wait,
                        const std::function<result<bool>()>& check) {
  return client_side::retry_for(real_clock(), limits::job_duration_ms_max, {1, 100}, check,
                                [&](const result<bool>& x) { return x && !*x && may_wait(); });
}

} // namespace

/// The third table has no rows. It makes the set record the key's type, and refuse another type.
detail::durable_program index_program_of(const index_type& index) {
  auto out = durable_behavior<index_partition>{}
               .use(index_entries, index_keys, table<std::string, index_row>{"key_type"})
               .on<durable::index_update>(on_index_update)
               .on_read<durable::index_scan>(on_index_scan)
               .to_program();
  out.tables.back().key_layout = index.key_layout;
  out.tables.back().describe_key_enums = index.describe_key_enums;
  return out;
}

durable_options index_options_of(durable_options indexed) {
  indexed.shards.count = durable::index_partition_count * 8; // Few partitions share a shard.
  indexed.attempts_max = 0;
  indexed.accepted_ports = other_ports::none;
  indexed.on_committed_call = nullptr;
  indexed.history = {};
  indexed.idle_timeout = std::max<std::chrono::milliseconds>(indexed.idle_timeout,
                                                             std::chrono::hours{24});
  return indexed;
}

error explain_index_failure(const index_type& index, error cause) {
  cause.message = "The index '" + durable::index_set_name(index.set, index.name)
                  + (cause.code == errc::invalid_argument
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
  std::vector<std::string> partitions;
  for (const auto number : std::views::iota(0U, durable::index_partition_count))
    partitions.push_back(std::to_string(number));
  request_options reading{.timeout = options.timeout, .only_reads = true};
  reading.allows_stale = options.allows_stale;
  std::vector<durable::index_entry> found;
  for (const auto& reply : send(partitions, detail::request_type_of<durable::index_scan>(),
                                detail::write_message(*scan), reading)) {
    auto entries = detail::read_reply<durable::index_scan::reply>(reply);
    if (!entries)
      return entries.error();
    found.append_range(*entries | std::views::as_rvalue);
  }
  return durable::merge_index_entries(std::move(found), *scan);
}

result<std::optional<durable::index_status>> read_index_status(const client& store,
                                                               const std::string& set,
                                                               std::string_view index) {
  const auto stored = client{store}.get(durable::set_keys{set}.index_status(index));
  if (!stored)
    return stored.error();
  const auto status = durable::read_record<durable::index_status>(*stored ? (*stored)->value : "");
  return status ? std::optional{*status} : std::nullopt;
}

/// An update leaves its inbox in the transaction that applies it.
result<void> await_index_updates(const client& store, const std::string& index_set,
                                 const std::function<bool()>& may_wait) {
  auto query = txns::first_key_query(
    durable::range_of(durable::set_keys{index_set}, durable::folder::inbox, {}));
  const auto is_drained = [&]() -> result<bool> {
    const auto found = request_and_wait<kv::range_reply>(
      store, kv::store_request{kv::range_request{query}});
    if (!found)
      return found.error();
    if (!query.max_create_revision)
      query.max_create_revision = found->store_revision;
    if (!found->range.records.empty()) // No earlier key is left.
      query.keys.from = found->range.records.front().key;
    return found->range.records.empty() && !found->range.has_more;
  };
  const auto drained = poll_index(may_wait, is_drained);
  if (!drained || *drained)
    return drained ? result<void>{} : drained.error();
  return make_error(errc::not_ready, "The index '" + index_set
                                       + "' lags behind its entities. See 'quorate entity ls'.");
}

result<void> await_filled_index(const client& store, const detail::index_bounds& range,
                                const std::function<bool()>& may_wait) {
  const auto name = durable::index_set_name(range.set, range.index);
  const auto is_filled = [&]() -> result<bool> {
    const auto status = read_index_status(store, std::string{range.set}, range.index);
    if (!status || !*status)
      return status ? result<bool>{false} : status.error();
    if ((*status)->key_layout != range.key_layout)
      return make_error(errc::invalid_argument, "The index '" + name + "' has another key type.");
    return (*status)->is_complete;
  };
  const auto filled = poll_index(may_wait, is_filled);
  if (!filled || *filled)
    return filled ? result<void>{} : filled.error();
  return make_error(
    errc::not_ready,
    "The index '" + name
      + "' isn't filled yet. The fill starts when all hosts of its set have the index; see their logs.");
}

result<void> announce_hooks(const client& store, const std::string& set,
                            const std::vector<index_type>& indexes, bool has_hooks) {
  const durable::set_keys keys{set};
  const auto found = request_and_wait<kv::txn_read_reply>(
    store, kv::store_request{kv::txn_read_request{txns::single_block_txn(
             {{},
              {txns::keys_only_query(kv::single_key(keys.hooks())),
               txns::keys_only_query(kv::prefix_range(keys.index_status({})))},
              {}})}});
  if (!found)
    return found.error();
  const auto& steps = found->results.blocks.at(0).steps;
  std::vector<kv::txn_step> changes;
  if (has_hooks != (sharding::first_record_of(steps.at(0)) != nullptr))
    changes.push_back(has_hooks ? txns::put(keys.hooks(), "1") : txns::erase(keys.hooks()));
  for (const auto& status : std::get<kv::range_result>(steps.at(1)).records)
    if (std::ranges::none_of(
          indexes, [&](const index_type& x) { return keys.index_status(x.name) == status.key; }))
      changes.push_back(txns::erase(status.key));
  if (changes.empty())
    return {};
  const auto written = write_and_wait(store, txns::grouped_steps(changes));
  return written ? result<void>{} : written.error();
}

} // namespace quorate::api
