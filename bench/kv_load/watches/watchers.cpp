#include "bench/kv_load/watches/watchers.hpp"

#include "bench/kv_load/transactions.hpp"

#include <algorithm>
#include <map>
#include <thread>
#include <utility>

namespace quorate::bench {

namespace {

using clock = std::chrono::steady_clock;
using namespace std::chrono_literals;

/// Maximum number of attempts to write the marker that ends a watch's run. Writes can fail because
/// the cluster may still be recovering from the load.
constexpr int marker_write_attempts_max = 50;

} // namespace

// -- watcher --------------------------------------------------------------------------------------

watcher::watcher(std::uint32_t number, std::uint32_t first_key, std::uint32_t keys, client cluster,
                 const setup& config)
  : watch_number_(number),
    setup_(config),
    keys_(make_key_range(first_key, keys, config.shape)),
    cluster_(std::move(cluster)) {
  log_.first_key = first_key;
  log_.end_key = std::min(config.shape.keys, first_key + keys);
}

std::int64_t watcher::ns_since_epoch(clock::time_point x) const {
  return std::chrono::nanoseconds{x - setup_.epoch}.count();
}

void watcher::start() {
  requested_at_ = clock::now();
  open({});
}

/// Replaces the current watch with a watch that starts at `from`. May be called from the old
/// watch's callback; the old watch is destroyed on return.
void watcher::open(revision from) {
  watch_options options;
  options.from = from;
  auto next = cluster_.watch(keys_, options,
                             [this](const result<watch_update>& x) { on_update(x); });
  std::optional before{std::move(next)};
  const std::lock_guard guard{mutex_};
  std::swap(watch_, before);
}

result<bool> watcher::has_started() {
  const std::lock_guard guard{mutex_};
  if (failure_.code != errc::none)
    return failure_;
  if (log_.start_revision != 0)
    return true;
  log_.start_revision = watch_ ? watch_->from().value : 0;
  started_at_ = clock::now();
  return log_.start_revision != 0;
}

void watcher::on_update(const result<watch_update>& update) {
  if (!update)
    return on_watch_error(update.error());
  const auto now = ns_since_epoch(clock::now());
  for (const auto& each : update->events)
    log_.events.push_back({update->at.value, now, key_number(each.now.key)});
  if (setup_.records_history)
    partial_update_.events.insert(partial_update_.events.end(), update->events.begin(),
                                  update->events.end());
  if (!update->complete)
    return;
  partial_update_.at = update->at;
  if (setup_.records_history)
    history_lines_.push_back(format_watch_update_line(
      watch_number_, now, std::exchange(partial_update_, {}), setup_.shape));
  received_revision_ = update->at.value;
}

void watcher::on_watch_error(const error& failure) {
  if (failure.code == errc::compacted) {
    log_.compaction_gaps.push_back({received_revision_ + 1, failure.at.value});
    if (setup_.records_history)
      history_lines_.push_back(
        format_compaction_line(watch_number_, ns_since_epoch(clock::now()), failure.at));
    received_revision_ = failure.at.value;
    return open(revision{failure.at.value + 1});
  }
  if (failure.code == errc::deadline_exceeded && received_revision_ != 0)
    return open(revision{received_revision_ + 1});
  const std::lock_guard guard{mutex_};
  failure_ = failure;
}

std::vector<std::string> watcher::history_lines() const {
  std::vector<std::string> out{
    format_watch_start_line(watch_number_, keys_, ns_since_epoch(requested_at_),
                            ns_since_epoch(started_at_), revision{log_.start_revision})};
  out.insert(out.end(), history_lines_.begin(), history_lines_.end());
  out.push_back(format_watch_end_line(watch_number_, revision{log_.target_revision}));
  return out;
}

// -- watchers -------------------------------------------------------------------------------------

/// The first watcher covers all keys, so that every change is observed.
watchers::watchers(std::uint32_t count, std::uint32_t keys_each, const client& cluster,
                   const watcher::setup& config)
  : setup_(config) {
  const auto keys = setup_.shape.keys;
  for (std::uint32_t i = 0; i < count; ++i)
    if (i == 0 || keys_each == 0)
      watchers_.emplace_back(i, 0, keys, cluster, setup_);
    else
      watchers_.emplace_back(i, static_cast<std::uint32_t>(std::uint64_t{i} * keys_each % keys),
                             keys_each, cluster, setup_);
}

result<void> watchers::start(std::chrono::milliseconds timeout) {
  for (auto& each : watchers_)
    each.start();
  const auto until = clock::now() + timeout;
  for (auto& each : watchers_)
    for (;;) {
      const auto begun = each.has_started();
      if (!begun)
        return begun.error();
      if (*begun)
        break;
      if (clock::now() >= until)
        return make_error(errc::deadline_exceeded, "not every watch has begun in time.");
      std::this_thread::sleep_for(1ms);
    }
  return {};
}

/// Returns false if the write failed or its outcome is unknown.
bool watchers::write_end_marker(client& cluster, std::uint32_t key) {
  const auto now_ns = [this] {
    return std::chrono::nanoseconds{clock::now() - setup_.epoch}.count();
  };
  record entry;
  entry.kind = op_kind::put;
  entry.key = key;
  entry.value = {writer_id_, ++written_value_count_};
  entry.call_ns = now_ns();
  const auto done = cluster.put(key_text(key, setup_.shape.key_bytes),
                                value_text(entry.value, setup_.shape.value_bytes));
  entry.return_ns = now_ns();
  entry.outcome = done                                         ? outcome::ok
                  : done.error().code == errc::outcome_unknown ? outcome::unknown
                                                               : outcome::rejected;
  if (done) {
    entry.at = *done;
    end_marker_changes_.push_back({done->value, entry.call_ns, key});
  }
  end_marker_history_.add(entry);
  return static_cast<bool>(done);
}

void watchers::finish(client cluster, std::uint32_t writer, std::chrono::milliseconds timeout) {
  writer_id_ = writer;
  std::map<std::uint32_t, revision> written; // By key.
  for (auto& current : watchers_) {
    const auto key = current.first_key();
    for (int i = 0; written.count(key) == 0 && i < marker_write_attempts_max; ++i)
      if (write_end_marker(cluster, key))
        written[key] = revision{end_marker_changes_.back().revision};
    current.set_target_revision(written[key]);
  }
  const auto until = clock::now() + timeout;
  for (const auto& each : watchers_)
    while (!each.has_caught_up() && clock::now() < until)
      std::this_thread::sleep_for(1ms);
}

watch_counts watchers::check(std::vector<key_change> acknowledged, std::int64_t from_ns,
                             std::int64_t until_ns) const {
  acknowledged.insert(acknowledged.end(), end_marker_changes_.begin(), end_marker_changes_.end());
  sort_by_revision(acknowledged);
  watch_counts out;
  for (const auto& each : watchers_)
    bench::check_watch(out, each.log(), acknowledged, from_ns, until_ns);
  return out;
}

void watchers::write_history_to(std::ostream& out) const {
  for (const auto& each : watchers_)
    for (const auto& line : each.history_lines())
      out << line << '\n';
  write_history(out, writer_id_, end_marker_history_, setup_.shape.key_bytes);
}

} // namespace quorate::bench
