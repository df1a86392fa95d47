#include "tests/sim/clients/store_clients.hpp"

#include "runtime/kv/txn_rules.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/store_draws.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

void store_client::begin() {
  ask_another();
  pause();
}

void store_client::pause() {
  after(shared_.pause, [this] { next(); });
}

void store_client::next() {
  if (stopped_)
    return;
  ++shared_.operations;
  if (shared_.archive && draw_.chance(5))
    return change(kv::history_limit{draw_.between(200, 5'000)}, [this](const auto*) { pause(); });
  if (draw_.chance(shared_.archive ? 1 : 3))
    return compact();
  if (draw_.chance(45))
    return write();
  kv::range_request asked;
  asked.query = draw_query(draw_, shared_, world_.log().store());
  asked.level = draw_.chance(70) ? kv::consistency::linearizable : kv::consistency::local;
  if (asked.level == kv::consistency::local)
    ask_another();
  read(std::move(asked));
}

// -- changes --------------------------------------------------------------------------------------------------------

void store_client::write() {
  auto what = draw_txn(draw_, shared_, world_.log().store());
  if (!kv::has_writes(what))
    return read(kv::txn_read_request{std::move(what), kv::consistency::linearizable});
  change(std::move(what), [this](const kv::change_result* result) {
    if (result != nullptr)
      world_.situations().hit(result->outcome == errc::none ? situation::txn_done
                                                            : situation::txn_refused);
    pause();
  });
}

void store_client::compact() {
  const auto& store = world_.log().store();
  const auto back = draw_.below(draw_.chance(50) ? 10 : 300);
  const revision to{std::max<std::uint64_t>(store.current().value, back + 1) - back};
  change(kv::compaction{to}, [this](const kv::change_result* result) {
    if (result != nullptr && result->outcome == errc::none)
      world_.situations().hit(situation::compacted);
    pause();
  });
}

// -- reads ----------------------------------------------------------------------------------------------------------

void store_client::read(kv::store_request asked) {
  const auto at_least = shared_.newest_acknowledged;
  const auto* range = std::get_if<kv::range_request>(&asked);
  const auto level = range != nullptr ? range->level : kv::consistency::linearizable;
  attempt(
    asked, shared_.patience,
    [this, asked, at_least, level](const driver::reply_body& said) {
      hear(asked, said, at_least, level);
    },
    [this] {
      ask_another();
      pause();
    });
}

void store_client::hear(const kv::store_request& asked, const driver::reply_body& said,
                        revision at_least, kv::consistency level) {
  const auto* answer = std::get_if<kv::store_reply>(&said);
  if (answer != nullptr)
    world_.log().require_found(asked, *answer);
  if (const auto* refusal = refusal_in(said)) {
    if (refusal->code == errc::compacted)
      world_.situations().hit(situation::range_compacted);
    follow(*refusal);
    return pause();
  }
  const auto* found = std::get_if<kv::range_reply>(answer);
  const auto store = found != nullptr ? found->store_revision
                                      : std::get<kv::txn_read_reply>(*answer).store_revision;
  if (level == kv::consistency::linearizable) {
    require(store >= at_least, "a range sees all that was acknowledged before it began", "store",
            store.value, "acknowledged", at_least.value);
    shared_.newest_acknowledged = std::max(shared_.newest_acknowledged, store);
  }
  if (found != nullptr)
    return next_page(std::get<kv::range_request>(asked), *found);
  pause();
}

/// The next page is of the same revision, whatever has been written since.
void store_client::next_page(kv::range_request asked, const kv::range_reply& found) {
  if (asked.query.at_revision && asked.query.at_revision < found.store_revision)
    world_.situations().hit(situation::range_of_the_past);
  const bool goes_on = found.found.more && !asked.query.descending
                       && asked.query.sort_by == kv::ordering::key;
  if (!goes_on || stopped_ || draw_.chance(20))
    return pause();
  world_.situations().hit(situation::range_in_pages);
  asked.query.keys.from = found.found.records.back().key + '\0';
  if (!asked.query.at_revision)
    asked.query.at_revision = found.store_revision;
  read(std::move(asked));
}

} // namespace quorate::sim
