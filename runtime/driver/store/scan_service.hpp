// Runs range reads and read-only transactions within the work budget of a driver step.
//
// Most reads complete on arrival. The others continue in later steps on the view at which they
// started, so heartbeats, writes and small reads proceed meanwhile.
//
// Thread safety: none; owned by the driver. `start` and `resume` require a log.
#pragma once

#include "runtime/base/work_budget.hpp"
#include "runtime/driver/store/store_context.hpp"
#include "runtime/kv/archive/past_range.hpp"
#include "runtime/kv/range_scan.hpp"
#include "runtime/kv/txn_executor.hpp"

#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <variant>

namespace quorate::driver {

class scan_service {
public:
  explicit scan_service(store_context node)
    : node_(node),
      arrival_budget_(node.settings().keys_per_loop_iteration) {}

  /// Returns true for the requests that this service runs.
  static bool is_scan(const kv::store_request& request) noexcept {
    return std::holds_alternative<kv::range_request>(request)
           || std::holds_alternative<kv::txn_read_request>(request);
  }

  /// Starts an authorized read on the current state, and replies once the read is complete.
  void start(request_token token, const kv::store_request& request);
  /// Completes a read whose archived events have been processed.
  void start(request_token token, kv::past_range archived);
  /// Returns the reply to an authorized read, or nullopt if the read needs further steps.
  std::optional<kv::store_reply> try_on_arrival(const kv::store_request& request);
  /// Charges this step for a read that can't be sliced. Returns false if the read must be refused
  /// because the step has done enough work.
  bool try_charge(std::size_t keys);

  /// Continues the unfinished reads, and ends the step. Call it once per event-loop iteration.
  void resume();
  bool has_work() const noexcept {
    return !unfinished_.empty();
  }
  /// Fails the unfinished reads. Call it before the store is replaced or dropped.
  void fail_all(errc code);

  /// Returns whether an unfinished read may hold pointers to the store's entries. O(reads).
  bool may_be_sorting() const;

private:
  using read_progress = std::variant<kv::range_scan, kv::txn_executor>;

  struct unfinished_read {
    request_token token{};
    kv::store_request request;
    kv::read_view view;
    read_progress progress;
    std::unique_ptr<kv::past_range> archived; ///< If set, is merged with the result.
    kv::event_number first_needed_event = 0;
    std::uint64_t deadline_ms = 0;
  };
  using read_list = std::list<unfinished_read>;

  read_progress begin(const kv::store_request& request) const;
  std::optional<kv::store_reply> run(const kv::store_request& request, read_progress& progress,
                                     revision at, base::work_budget& budget) const;
  std::optional<kv::store_reply> run_on_arrival(const kv::store_request& request,
                                                read_progress& progress);
  void keep(request_token token, kv::store_request request, read_progress&& progress,
            std::unique_ptr<kv::past_range> archived);
  read_list::iterator advance(read_list::iterator read, base::work_budget slice,
                              base::work_budget& budget);
  read_list::iterator finish(read_list::iterator read, kv::store_reply reply);
  std::size_t fail_overdue_reads();
  void pin_needed_events();

  store_context node_;
  base::work_budget arrival_budget_; ///< Shared by the reads that arrive within one step.
  read_list unfinished_;             ///< Oldest first.
  read_list::iterator next_turn_ = unfinished_.end();
  std::size_t held_bytes_ = 0; ///< The memory of the unfinished reads after the last step.
};

} // namespace quorate::driver
