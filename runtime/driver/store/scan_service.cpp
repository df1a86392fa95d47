#include "runtime/driver/store/scan_service.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::driver {

namespace {

/// One turn of a read is a step's budget divided by this number.
constexpr std::size_t turns_per_step = 8;
/// The client of a read that is this old has usually given up.
constexpr std::uint64_t sliced_read_timeout_ms = 60'000;

bool is_point_read(const kv::store_request& request) {
  const auto* range = std::get_if<kv::range_request>(&request);
  return range != nullptr && !range->query.at_revision && kv::is_single_key(range->query.keys);
}

} // namespace

// -- arrival --------------------------------------------------------------------------------------

scan_service::read_progress scan_service::begin(const kv::store_request& request) const {
  const auto& store = node_.store();
  if (const auto* range = std::get_if<kv::range_request>(&request))
    return read_progress{std::in_place_type<kv::range_scan>, store, range->query, store.view()};
  return read_progress{std::in_place_type<kv::txn_executor>, store,
                       std::get<kv::txn_read_request>(request).transaction};
}

std::optional<kv::store_reply> scan_service::run(const kv::store_request& request,
                                                 read_progress& progress, revision at,
                                                 base::work_budget& budget) const {
  if (auto* scan = std::get_if<kv::range_scan>(&progress)) {
    if (!scan->run(node_.store(), std::get<kv::range_request>(request).query, budget))
      return std::nullopt;
    return to_range_reply(scan->take_result(), at);
  }
  auto& executor = std::get<kv::txn_executor>(progress);
  if (!executor.read(node_.store(), std::get<kv::txn_read_request>(request).transaction, budget))
    return std::nullopt;
  if (executor.failure().code != errc::none)
    return to_store_refusal(executor.failure());
  return kv::txn_read_reply{executor.take_results(), at};
}

std::optional<kv::store_reply> scan_service::run_on_arrival(const kv::store_request& request,
                                                            read_progress& progress) {
  const auto at = node_.store().current_revision();
  if (is_point_read(request)) { // The work is no more than that of receiving the request.
    base::work_budget unlimited;
    return run(request, progress, at, unlimited);
  }
  auto slice = arrival_budget_.slice(turns_per_step);
  auto reply = run(request, progress, at, slice);
  arrival_budget_.spend(slice.spent());
  return reply;
}

std::optional<kv::store_reply> scan_service::try_on_arrival(const kv::store_request& request) {
  auto progress = begin(request);
  return run_on_arrival(request, progress);
}

bool scan_service::try_charge(std::size_t keys) {
  if (arrival_budget_.is_spent() && keys > arrival_budget_.keys_per_step() / turns_per_step)
    return false;
  arrival_budget_.spend(keys);
  return true;
}

void scan_service::start(request_token token, const kv::store_request& request) {
  auto progress = begin(request);
  if (auto reply = run_on_arrival(request, progress))
    return node_.respond(token, std::move(*reply));
  if (held_bytes_ >= limits::sliced_reads_bytes_max)
    progress = begin(request); // Wait without holding a partial result.
  keep(token, request, std::move(progress), nullptr);
}

void scan_service::start(request_token token, kv::past_range archived) {
  const auto& store = node_.store();
  kv::range_request request{archived.query_for_unchanged_keys(store)};
  kv::range_scan scan{store, request.query, store.view(), {archived.page_bytes()}};
  keep(token, std::move(request), std::move(scan),
       std::make_unique<kv::past_range>(std::move(archived)));
}

void scan_service::keep(request_token token, kv::store_request request, read_progress&& progress,
                        std::unique_ptr<kv::past_range> archived) {
  if (unfinished_.size() >= limits::sliced_reads_max) {
    node_.count_refusal(errc::overloaded);
    return node_.refuse(token, make_error(errc::overloaded, "Too many large reads are running."));
  }
  const auto* scan = std::get_if<kv::range_scan>(&progress);
  const auto first_needed_event = scan != nullptr
                                    ? scan->first_needed_event()
                                    : std::get<kv::txn_executor>(progress).first_needed_event(
                                      node_.store(),
                                      std::get<kv::txn_read_request>(request).transaction);
  unfinished_.push_back({token, std::move(request), node_.store().view(), std::move(progress),
                         std::move(archived), first_needed_event,
                         node_.now_ms() + sliced_read_timeout_ms});
  if (!mutated(mutant::sliced_read_pins_nothing))
    node_.local_replica().state.pin_more_events_for_reads(first_needed_event);
}

// -- later steps ----------------------------------------------------------------------------------

/// Half of the budget goes to the oldest reads, so that reads complete under overload. The other
/// half is shared in turns, so that a medium read doesn't wait for all larger reads before it.
void scan_service::resume() {
  arrival_budget_ = base::work_budget{node_.settings().keys_per_loop_iteration};
  if (unfinished_.empty())
    return;
  held_bytes_ = fail_overdue_reads();
  base::work_budget budget{node_.settings().keys_per_loop_iteration};
  for (auto half = budget.slice(2); !unfinished_.empty() && !half.is_spent();) {
    const auto spent_before = half.spent();
    advance(unfinished_.begin(), half.slice(1), half);
    budget.spend(half.spent() - spent_before);
  }
  while (!unfinished_.empty() && !budget.is_spent()) {
    if (next_turn_ == unfinished_.end() || held_bytes_ >= limits::sliced_reads_bytes_max)
      next_turn_ = unfinished_.begin();
    next_turn_ = advance(next_turn_, budget.slice(turns_per_step), budget);
  }
  pin_needed_events();
}

/// Runs the read for a slice of `budget`, and returns the next read.
scan_service::read_list::iterator scan_service::advance(read_list::iterator read,
                                                        base::work_budget slice,
                                                        base::work_budget& budget) {
  auto reply = run(read->request, read->progress, read->view.current_revision, slice);
  budget.spend(std::max<std::size_t>(slice.spent(), 1));
  if (!reply)
    return std::next(read);
  if (auto* unchanged = std::get_if<kv::range_reply>(&*reply);
      unchanged != nullptr && read->archived != nullptr)
    reply = to_range_reply(read->archived->merge(std::move(unchanged->range)),
                           read->view.current_revision);
  return finish(read, std::move(*reply));
}

scan_service::read_list::iterator scan_service::finish(read_list::iterator read,
                                                       kv::store_reply reply) {
  node_.respond(read->token, std::move(reply));
  if (next_turn_ == read)
    ++next_turn_;
  return unfinished_.erase(read);
}

/// Fails the reads that are too old, or that keep too many compacted changes in memory. Returns the
/// memory of the remaining reads.
std::size_t scan_service::fail_overdue_reads() {
  const auto& store = node_.store();
  const auto& events = store.events();
  const auto written_bytes = events.byte_sum_before(events.end_event_number());
  std::size_t held_bytes = 0;
  for (auto read = unfinished_.begin(); read != unfinished_.end();) {
    const bool pins_too_much = read->view.current_revision < store.oldest_revision_in_memory()
                               && written_bytes
                                      - events.byte_sum_before(read->view.first_later_event)
                                    > limits::sliced_read_pinned_bytes_max;
    if (!pins_too_much && node_.now_ms() < read->deadline_ms) {
      held_bytes += std::visit([](const auto& x) { return x.memory_bytes(); }, read->progress);
      ++read;
      continue;
    }
    node_.count_refusal(errc::overloaded);
    read = finish(read, to_store_refusal(make_error(
                          errc::overloaded, "The read didn't complete in time. Read a smaller "
                                            "range, or run fewer large reads at once.")));
  }
  return held_bytes;
}

bool scan_service::may_be_sorting() const {
  return std::any_of(unfinished_.begin(), unfinished_.end(), [](const auto& read) {
    const auto* range = std::get_if<kv::range_request>(&read.request);
    return range == nullptr || range->query.sort_by != kv::sort_target::key;
  });
}

void scan_service::pin_needed_events() {
  auto& state = node_.local_replica().state;
  state.unpin_events_for_reads();
  if (!mutated(mutant::sliced_read_pins_nothing))
    for (const auto& read : unfinished_)
      state.pin_more_events_for_reads(read.first_needed_event);
  if (unfinished_.empty())
    held_bytes_ = 0;
}

void scan_service::fail_all(errc code) {
  if (unfinished_.empty())
    return;
  while (!unfinished_.empty())
    finish(unfinished_.begin(), to_store_refusal(make_error(code)));
  pin_needed_events();
}

} // namespace quorate::driver
