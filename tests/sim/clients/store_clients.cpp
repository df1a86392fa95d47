#include "tests/sim/clients/store_clients.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_rules.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/random_requests.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

void store_client::begin() {
  ask_another();
  schedule_next_operation();
}

void store_client::schedule_next_operation() {
  after(workload_.pause, [this] { start_next_operation(); });
}

void store_client::start_next_operation() {
  if (stopped_)
    return delete_bulk_keys();
  ++workload_.operations;
  if (workload_.archive && draw_.chance(5))
    return send_change(kv::history_limit{draw_.between(200, 5'000)},
                       [this](const auto*) { schedule_next_operation(); });
  if (draw_.chance(workload_.archive ? 1 : workload_.bulk_keys ? 10 : 3))
    return compact();
  if (draw_.chance(45))
    return write();
  kv::range_request request;
  request.query = random_range_query(draw_, workload_, world_.log().store());
  request.level = draw_.chance(70) ? kv::consistency::linearizable : kv::consistency::local;
  if (request.level == kv::consistency::local)
    ask_another();
  read(std::move(request));
}

// -- changes --------------------------------------------------------------------------------------------------------

void store_client::write() {
  auto transaction = random_txn(draw_, workload_, world_.log().store());
  if (!kv::has_writes(transaction))
    return read(kv::txn_read_request{std::move(transaction), kv::consistency::linearizable});
  send_change(std::move(transaction), [this](const kv::change_result* result) {
    if (result != nullptr)
      world_.situations().hit(result->outcome == errc::none ? situation::txn_done
                                                            : situation::txn_refused);
    schedule_next_operation();
  });
}

/// A full store must be emptied, or the final probe's writes are refused.
void store_client::delete_bulk_keys() {
  if (!workload_.bulk_keys)
    return;
  const kv::erase_step deletion{kv::prefix_range(bulk_key_prefix), false};
  send_change(kv::txn{{{{}, {deletion}, {}}}}, [this](const kv::change_result* result) {
    if (result == nullptr)
      schedule_next_operation();
  });
}

void store_client::compact() {
  const auto& store = world_.log().store();
  const auto back = workload_.bulk_keys && draw_.chance(50)
                      ? 0
                      : draw_.below(draw_.chance(50) ? 10 : 300);
  const revision to{std::max<std::uint64_t>(store.current_revision().value, back + 1) - back};
  send_change(kv::compaction{to}, [this](const kv::change_result* result) {
    if (result != nullptr && result->outcome == errc::none)
      world_.situations().hit(situation::compacted);
    schedule_next_operation();
  });
}

// -- reads ----------------------------------------------------------------------------------------------------------

void store_client::read(kv::store_request request) {
  const auto at_least = workload_.newest_acknowledged;
  const auto* range = std::get_if<kv::range_request>(&request);
  const auto level = range != nullptr ? range->level : kv::consistency::linearizable;
  attempt(
    request, workload_.patience,
    [this, request, at_least, level](const driver::reply_body& reply) {
      check_read_reply(request, reply, at_least, level);
    },
    [this] {
      ask_another();
      schedule_next_operation();
    });
}

void store_client::check_read_reply(const kv::store_request& request,
                                    const driver::reply_body& reply, revision at_least,
                                    kv::consistency level) {
  const auto* answer = std::get_if<kv::store_reply>(&reply);
  if (answer != nullptr)
    world_.log().require_found(request, *answer);
  if (const auto* refusal = find_error_in_reply(reply)) {
    if (refusal->code == errc::compacted)
      world_.situations().hit(situation::range_compacted);
    follow(*refusal);
    return schedule_next_operation();
  }
  const auto* found = std::get_if<kv::range_reply>(answer);
  const auto store = found != nullptr ? found->store_revision
                                      : std::get<kv::txn_read_reply>(*answer).store_revision;
  if (level == kv::consistency::linearizable) {
    require(store >= at_least, "a range sees all that was acknowledged before it began", "store",
            store.value, "acknowledged", at_least.value);
    workload_.newest_acknowledged = std::max(workload_.newest_acknowledged, store);
  }
  if (found != nullptr)
    return read_next_page(std::get<kv::range_request>(request), *found);
  schedule_next_operation();
}

/// Reads the next page at the same revision, regardless of later writes.
void store_client::read_next_page(kv::range_request request, const kv::range_reply& found) {
  if (request.query.at_revision && request.query.at_revision < found.store_revision)
    world_.situations().hit(situation::range_of_the_past);
  const bool goes_on = found.range.has_more && !request.query.descending
                       && request.query.sort_by == kv::sort_target::key;
  if (!goes_on || stopped_ || draw_.chance(20))
    return schedule_next_operation();
  world_.situations().hit(situation::range_in_pages);
  request.query.keys.from = found.range.records.back().key + '\0';
  if (!request.query.at_revision)
    request.query.at_revision = found.store_revision;
  read(std::move(request));
}

} // namespace quorate::sim
