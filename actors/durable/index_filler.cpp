#include "actors/durable/index_filler.hpp"

#include "actors/durable/database.hpp"
#include "actors/durable/operator_client.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/operator/rewriter.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <ranges>
#include <set>
#include <utility>

namespace quorate::api {

namespace {

/// The checks of an unfilled index start at the first interval, which doubles.
constexpr std::chrono::milliseconds first_check_interval{50};
constexpr std::chrono::milliseconds longest_check_interval{2'000};
constexpr std::chrono::seconds failed_fill_delay{10};
constexpr std::uint64_t fill_retry_timeout_ms = 60'000;

/// No step retries this error.
error fill_stopped_error() {
  return make_error(errc::refused, "The host stops.");
}

} // namespace

index_filler::index_filler(client store, settings options)
  : store_(std::move(store)),
    options_(std::move(options)) {
  thread_.run([this] { check_all(first_check_interval); });
}

void index_filler::check_all(std::chrono::milliseconds interval) {
  bool are_filled = true;
  for (auto& each : options_.indexes)
    are_filled &= is_stopped_ || check(each).value_or(false);
  if (are_filled)
    interval = longest_check_interval;
  if (!is_stopped_)
    thread_.run_after(
      interval, [this, interval] { check_all(std::min(2 * interval, longest_check_interval)); });
}

/// Returns whether the index is filled. A host of release 0.7.0 doesn't delete the status, so the
/// other hosts do. They look twice, because a host's keys don't all appear at once.
result<bool> index_filler::check(index& checked) {
  const auto index_set = durable::index_set_name(options_.set, checked.name);
  const auto hosts = count_hosts(index_set);
  const auto wanted = hosts ? read_wanted_status(checked) : hosts.error();
  const auto status = wanted ? read_index_status(store_, index_set) : wanted.error();
  if (!status)
    return status.error();
  if (std::exchange(checked.was_neglected, hosts->has_other_owner) && hosts->has_other_owner
      && *status) {
    const auto erased = store_.erase(durable::set_keys{index_set}.index_status());
    return erased ? result<bool>{false} : erased.error();
  }
  if (*status == *wanted)
    return true;
  if (hosts->has_other_host || !hosts->is_own_turn
      || std::chrono::steady_clock::now() < checked.retry_at)
    return false;
  const auto filled = fill(checked, *wanted);
  if (!filled && !is_stopped_) {
    checked.retry_at = std::chrono::steady_clock::now() + failed_fill_delay;
    options_.log({filled.error().code, "The fill of the index '" + index_set
                                         + "' will start again: " + filled.error().message});
  }
  return filled.value_or(false);
}

/// Only the hosts of a set publish its exposed messages.
result<index_filler::host_census> index_filler::count_hosts(const std::string& index_set) const {
  const auto sets = list_shards(store_, options_.set);
  if (!sets || sets->empty())
    return sets ? make_error(errc::unreachable) : sets.error();
  const sharding::shard_keys keys{index_set};
  std::set<std::string> maintainers;
  const auto listed = read_pages(
    store_,
    txns::keys_only_query(
      kv::prefix_range(keys.health_report_key(sharding::shard_key_kind::exposed_messages))),
    [&](const kv::range_reply& page) {
      for (const auto& record : page.range.records)
        maintainers.insert(keys.parse(record.key).value_or(sharding::shard_key{}).process);
      return result<void>{};
    });
  if (!listed)
    return listed.error();
  const auto& [name, members, placements, hash, evicted] = sets->front();
  host_census out;
  out.has_other_owner = std::ranges::any_of(placements, [&](const shard_placement& x) {
    return !x.waits() && !maintainers.contains(x.holder);
  });
  out.has_other_host = out.has_other_owner
                       || std::ranges::any_of(members, [&](const shard_member& x) {
                            return x.weight != 0 && !maintainers.contains(x.process);
                          });
  const auto oldest = std::ranges::find_if(members, [](const auto& x) { return x.weight != 0; });
  out.is_own_turn = oldest != members.end() && oldest->process == options_.process;
  return out;
}

/// An adopted database may have the set from another time than its index.
result<durable::index_status> index_filler::read_wanted_status(const index& checked) const {
  const auto control = read_control_record(store_, options_.set);
  if (!control)
    return control.error();
  return durable::index_status{checked.key_layout, control->database.epoch, true};
}

/// Returns false if the fill is outdated, because a host without the index has joined, or an
/// operator has deleted entries. Both delete the unfinished status.
result<bool> index_filler::fill(const index& filled, durable::index_status status) {
  const auto index_set = durable::index_set_name(options_.set, filled.name);
  const auto key = durable::set_keys{index_set}.index_status();
  status.is_complete = false;
  const auto begun = store_.run(
    txn{{},
        {put_request{durable::set_keys{options_.set}.index(filled.name), "1"},
         put_request{key, durable::write_record(status)}},
        {}});
  auto done = begun ? await_updates(filled) : begun.error();
  if (done) {
    options_.log({errc::none, "The index '" + index_set + "' is being filled."});
    done = refresh_listed(filled);
  }
  const auto count = done ? refresh_all() : done.error();
  done = count ? await_updates(filled) : count.error();
  const auto hosts = done ? count_hosts(index_set) : done.error();
  if (!hosts)
    return hosts.error();
  status.is_complete = true;
  const auto written = hosts->has_other_host
                         ? txn_result{}
                         : store_.run(txn{{is_unchanged(key, begun->at)},
                                          {put_request{key, durable::write_record(status)}},
                                          {}});
  if (!written || !written->succeeded)
    return written ? result<bool>{false} : written.error();
  options_.log({errc::none, "The index '" + index_set + "' is filled from " + std::to_string(*count)
                              + " entities."});
  return true;
}

result<void> index_filler::await_updates(const index& filled) const {
  return await_index(store_, durable::index_set_name(options_.set, filled.name), {},
                     [this] { return !is_stopped_; });
}

/// Removes the entries of the entities that were erased while no host had the index.
result<void> index_filler::refresh_listed(const index& filled) const {
  const durable::bulk_steps steps{options_.set, bulk_endpoints_of(store_), fill_retry_timeout_ms};
  page_options page{.limit = 256};
  do {
    const auto next = steps.retry([&]() -> result<std::string> {
      const auto listed = is_stopped_ ? fill_stopped_error() : read_index(filled.send, {}, page);
      if (!listed)
        return listed.error();
      for (const auto& reply :
           refresh(listed->entries | std::views::values | std::ranges::to<std::vector>()))
        if (!reply)
          return reply.error();
      return listed->next;
    });
    if (!next)
      return next.error();
    page.cursor = *next;
  } while (!page.cursor.empty());
  return {};
}

/// Returns the number of entities. The index would be wrong without any one of them.
result<std::uint64_t> index_filler::refresh_all() const {
  durable::rewriter::endpoints io{bulk_endpoints_of(store_)};
  io.read = [this, read = io.read](const kv::range_request& request) {
    return is_stopped_ ? fill_stopped_error() : read(request);
  };
  io.status = [this, status = io.status] { return is_stopped_ ? fill_stopped_error() : status(); };
  io.list_items = [this, list = item_lister(store_, options_.set, nullptr)](const auto& query) {
    return is_stopped_ ? fill_stopped_error() : list(query);
  };
  io.send = [this](const std::vector<std::string>& keys) { return refresh(keys); };
  const auto outcome = durable::rewriter{options_.set, std::move(io), fill_retry_timeout_ms}.run();
  if (!outcome || outcome->failures.empty())
    return outcome ? result<std::uint64_t>{outcome->rewritten} : outcome.error();
  const auto& [entity, cause] = *outcome->failures.begin();
  return make_error(cause.code, "Repair or remove the entity '" + kv::escape_name(entity) + "' ("
                                  + std::to_string(outcome->failed) + " fail). " + cause.message);
}

std::vector<result<std::string>> index_filler::refresh(const std::vector<std::string>& keys) const {
  auto out = options_.send(keys, detail::request_type_of<durable::index_refresh>(),
                           detail::write_message(durable::index_refresh{}), {});
  std::ranges::transform(out, out.begin(), detail::read_reply<std::string>);
  return out;
}

} // namespace quorate::api
