// Reads the facts for the health checks from the store, within a budget.
#include "quorate/health.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/entity_reports.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/durable/records.hpp"
#include "runtime/health/readings.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/sharding/keys.hpp"

#include <algorithm>
#include <optional>
#include <thread>
#include <utility>

namespace quorate {

namespace {

/// The budget of one list. Each request costs `fact_request_bytes` in addition to its reply, which
/// bounds the number of requests too.
constexpr std::size_t fact_list_bytes_max = std::size_t{4} << 20;
constexpr std::size_t fact_request_bytes = 4'096;
/// The estimated size of a record or queue summary, without its strings.
constexpr std::size_t fact_record_bytes = 48;
/// The first confirmation comes early, because most hand-offs are over by then.
constexpr std::chrono::milliseconds first_confirmation_delay{250};

/// Makes the requests for one list.
class fact_reader {
public:
  explicit fact_reader(client store) : store_(std::move(store)) {
    // nop
  }

  result<range_result> read(const key_range& keys, const range_options& options = {}) {
    if (auto allowed = start_request(); !allowed)
      return allowed.error();
    auto found = store_.range(keys, options);
    if (found)
      charge(found->entries);
    return found;
  }

  /// Returns the first entries of each range, from one request.
  result<std::vector<key_value>> read_together(const std::vector<key_range>& ranges) {
    if (auto allowed = start_request(); !allowed)
      return allowed.error();
    range_options options;
    options.limit = problems_per_check_max;
    txn reads;
    for (const auto& keys : ranges)
      reads.then.emplace_back(range_request{keys, options});
    auto found = store_.run(std::move(reads));
    if (!found)
      return found.error();
    std::vector<key_value> out;
    for (auto& step : found->steps)
      for (auto& entry : std::get<range_result>(step).entries)
        out.push_back(std::move(entry));
    charge(out);
    return out;
  }

  /// Returns the first key of the range, or an empty string.
  result<std::string> first_key(const key_range& keys) {
    range_options options;
    options.limit = 1;
    options.keys_only = true;
    const auto found = read(keys, options);
    if (!found)
      return found.error();
    return !found->entries.empty() ? found->entries.front().key : std::string{};
  }

  result<std::uint64_t> count(const key_range& keys) {
    range_options options;
    options.count_only = true;
    const auto found = read(keys, options);
    return found ? result<std::uint64_t>{found->count} : found.error();
  }

  result<kv::queue_list_reply> read_queues(const std::string& start_name) {
    if (auto allowed = start_request(); !allowed)
      return allowed.error();
    auto page = api::request_and_wait<kv::queue_list_reply>(
      store_, kv::store_request{kv::queue_list_request{start_name}});
    if (page)
      for (const auto& queue : page->queues)
        spent_bytes_ += fact_record_bytes + queue.name.size() + queue.schedule_problem.size();
    return page;
  }

  /// Calls `visit` with the name of each set under `root`. Reads one key per set.
  template <class Visit>
  result<void> for_each_set(const std::string& root, Visit visit) {
    for (auto rest = prefix(root);;) {
      const auto key = first_key(rest);
      if (!key || key->empty())
        return key ? result<void>{} : key.error();
      const auto slash = key->find('/', root.size());
      const bool has_folder = slash != std::string::npos;
      rest.from = has_folder ? prefix(key->substr(0, slash + 1)).to : *key + '\0';
      const auto name = kv::unescape_name(key->substr(0, slash).substr(root.size()));
      if (auto visited = name && has_folder ? visit(*name) : result<void>{}; !visited)
        return visited;
    }
  }

private:
  void charge(const std::vector<key_value>& entries) {
    for (const auto& entry : entries)
      spent_bytes_ += fact_record_bytes + entry.key.size() + entry.value.size();
  }

  result<void> start_request() {
    spent_bytes_ += fact_request_bytes;
    if (spent_bytes_ > fact_list_bytes_max)
      return make_error(errc::too_many_keys, "There are too many; only the first were checked.");
    return {};
  }

  client store_;
  std::size_t spent_bytes_ = 0;
};

/// Reads the owners' keys only if their count shows that some are missing.
result<void> add_unowned_shards(fact_reader& reader, const std::string& stored_layout,
                                shard_set_facts& set) {
  const sharding::shard_keys keys{set.name};
  const auto layout = sharding::parse_layout(stored_layout);
  if (!layout)
    return make_error(errc::malformed, "The shard count of '" + set.name + "' is unreadable.");
  set.shard_count = layout->count;
  const key_range owners{keys.ownership_key(0), keys.ownership_key(layout->count)};
  const auto owned_count = reader.count(owners);
  if (!owned_count || *owned_count == layout->count)
    return owned_count ? result<void>{} : owned_count.error();
  range_options options;
  options.keys_only = true;
  options.limit = layout->count;
  const auto owned = reader.read(owners, options);
  if (!owned)
    return owned.error();
  std::vector<bool> has_owner(layout->count);
  for (const auto& entry : owned->entries)
    if (const auto key = keys.parse(entry.key); key && key->shard_number < layout->count)
      has_owner[key->shard_number] = true;
  for (std::uint32_t shard = 0; shard < layout->count; ++shard)
    if (!has_owner[shard])
      set.unowned.push_back(shard);
  return {};
}

/// A process that only calls has no shards that could be unavailable.
result<void> add_superseded_host(fact_reader& reader, const std::string& process,
                                 shard_set_facts& set) {
  const auto stored = reader.read(only(sharding::shard_keys{set.name}.member_key(process)));
  if (!stored)
    return stored.error();
  for (const auto& entry : stored->entries)
    if (const auto member = sharding::parse_member_value(entry.value); member && member->weight > 0)
      set.superseded_hosts.push_back(process);
  return {};
}

result<void> add_shard_set(fact_reader& reader, const std::string& name,
                           std::vector<shard_set_facts>& out) {
  using kind = sharding::shard_key_kind;
  constexpr std::size_t error_name_bytes_max = 64;
  constexpr std::uint64_t crash_loop_deaths_min = 3;
  const sharding::shard_keys keys{name};
  std::vector<key_range> ranges{only(keys.layout_key()), prefix(keys.successor_key({})),
                                prefix(keys.unreachable_reports_prefix()),
                                prefix(keys.death_count_key({}))};
  for (const auto report : {kind::failing_requests, kind::refused_partitions})
    ranges.push_back(prefix(keys.health_report_key(report)));
  const auto entries = reader.read_together(ranges);
  if (!entries)
    return entries.error();
  shard_set_facts set{name};
  for (const auto& entry : *entries) {
    const auto key = keys.parse(entry.key);
    if (!key)
      continue;
    result<void> added;
    if (key->kind == kind::layout)
      added = add_unowned_shards(reader, entry.value, set);
    else if (key->kind == kind::successor)
      added = add_superseded_host(reader, key->process, set);
    else if (key->kind == kind::unreachable)
      set.unreachable_hosts.push_back(
        {key->process, key->reporter, entry.value == sharding::relayed_report_value});
    else if (key->kind == kind::refused_partitions)
      set.refusing_hosts.push_back(
        {key->process, sharding::parse_decimal(entry.value).value_or(0)});
    else if (key->kind == kind::failing_requests)
      set.failing_callers.push_back({key->process, entry.value.substr(0, error_name_bytes_max)});
    else if (key->kind == kind::death_count
             && sharding::parse_decimal(entry.value) >= crash_loop_deaths_min)
      set.crashing_hosts.push_back(key->process);
    if (!added)
      return added;
  }
  if (!health::has_no_problem(set))
    out.push_back(std::move(set));
  return {};
}

result<void> read_shard_set_facts(fact_reader& reader, std::vector<shard_set_facts>& out) {
  return reader.for_each_set(
    std::string{kv::internal_keys_v1_prefix} + "shards/",
    [&](const std::string& name) { return add_shard_set(reader, name, out); });
}

result<void> read_queue_facts(fact_reader& reader, std::vector<queue_facts>& out) {
  // The leader silently omits the queues that the user may not read. These two reads fail instead.
  const auto job = reader.first_key(prefix(std::string{kv::job_key_prefix}));
  if (!job || job->empty())
    return job ? result<void>{} : job.error();
  if (const auto claim = reader.first_key(prefix(std::string{kv::job_claim_key_prefix})); !claim)
    return claim.error();
  std::string start_name;
  do {
    auto page = reader.read_queues(start_name);
    if (!page)
      return page.error();
    page->postponed_counts.resize(page->queues.size());
    auto counts = page->postponed_counts.begin();
    for (auto& queue : page->queues)
      if (const auto postponed = *counts++; queue.ready_jobs + queue.failed_jobs + postponed != 0)
        out.push_back({std::move(queue.name), queue.ready_jobs, queue.failed_jobs, queue.is_paused,
                       queue.ready_jobs == 0 || queue.worker_count + queue.running_jobs != 0,
                       postponed});
    start_name = std::move(page->next_start_name);
  } while (!start_name.empty());
  return {};
}

result<void> add_durable_set(fact_reader& reader, const std::string& name,
                             std::vector<durable_set_facts>& out) {
  const auto count = reader.count(prefix(durable::set_keys{name}.prefix(durable::folder::dead)));
  const auto reports = count ? reader.read_together({durable::entity_report_keys(name)})
                             : count.error();
  if (!reports)
    return reports.error();
  durable_set_facts set{name, *count, durable::read_entity_reports(*reports)};
  // A role may lack the permission for the control record.
  if (const auto control = reader.read(only(durable::set_keys{name}.control())))
    for (const auto& entry : control->entries)
      set.paused = durable::read_record<durable::control_record>(entry.value)
                     .value_or(durable::control_record{})
                     .is_paused;
  if (set.dead_letters != 0 || !set.troubled_entities.empty() || set.paused)
    out.push_back(std::move(set));
  return {};
}

result<void> read_durable_set_facts(fact_reader& reader, std::vector<durable_set_facts>& out) {
  return reader.for_each_set(std::string{kv::entity_keys}, [&](const std::string& name) {
    return add_durable_set(reader, name, out);
  });
}

template <class Item>
partial_list<Item> read_fact_list(const client& store,
                                  result<void> (*read)(fact_reader&, std::vector<Item>&)) {
  partial_list<Item> out;
  fact_reader reader{store};
  if (const auto complete = read(reader, out.items); !complete)
    out.failure = complete.error();
  return out;
}

} // namespace

application_facts read_application_facts(const client& store, std::chrono::milliseconds timeout,
                                         const application_facts& previous) {
  using std::chrono::steady_clock;
  call_limits limits;
  limits.until = steady_clock::now()
                 + std::clamp<std::chrono::milliseconds>(timeout, {}, std::chrono::hours{1});
  const auto bounded = store.with_limits(limits);
  const auto read_shards_and_queues = [&] {
    return application_facts{
      read_fact_list(bounded, read_shard_set_facts), read_fact_list(bounded, read_queue_facts), {}};
  };
  auto out = read_shards_and_queues();
  const auto first_read_at = steady_clock::now();
  auto durable_sets = read_fact_list(bounded, read_durable_set_facts);
  // A role may lack the permission for these keys.
  const auto restored = fact_reader{bounded}.count(prefix(std::string{kv::restored_keys}));
  for (const auto delay : {first_confirmation_delay, health_confirmation_time}) {
    if (!health::needs_confirmation(out, previous))
      break;
    std::this_thread::sleep_until(std::min(first_read_at + delay, limits.until));
    out = health::merge_readings(out, read_shards_and_queues());
  }
  out.durable_sets = std::move(durable_sets);
  out.paused_by_restore = restored.value_or(0);
  return out;
}

} // namespace quorate
