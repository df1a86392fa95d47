// Transactions, and what is like them, in the ledger: what each did, and what nodes say of it.
#include "runtime/base/codec.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/models/ledger.hpp"

#include <variant>

namespace quorate::sim {

namespace {

/// To the last field.
template <class T>
bool same_in_bytes(const T& a, const T& b) {
  return base::encode(a) == base::encode(b);
}

void require_refused_rightly(const store_model& store, const kv::refusal& said, revision asked) {
  const bool gone = said.reason.code == errc::compacted;
  if (!gone && said.reason.code != errc::future_revision)
    return;
  require(gone ? asked < said.at_revision && said.at_revision <= store.readable_from()
               : asked > said.at_revision && said.at_revision <= store.current(),
          "what can be read is read", to_string(said.reason.code), "asked for", asked.value, "said",
          said.at_revision.value);
}

} // namespace

const ledger::executed_change* ledger::find_change(kv::session_id session,
                                                   std::uint64_t sequence) const {
  const auto found = changes_.find({session, sequence});
  return found != changes_.end() ? &found->second : nullptr;
}

/// Done once, and as the model does it. A retry gets the first answer.
void ledger::changed(const raft::entry& x, const kv::session_change& asked,
                     const kv::change_result& result, revision before) {
  const write_key key{asked.session, asked.sequence};
  require(forbidden_.count(key) == 0, "what failed never happens", "session", asked.session.value,
          "sequence", asked.sequence, "index", x.index.value);
  const bool wrote = machine_.store().current() != before;
  const bool refused = result.outcome == errc::outcome_unknown
                       || result.outcome == errc::session_expired;
  const auto known = changes_.find(key);
  if (known != changes_.end() || refused) {
    require(!wrote, "a change is executed once", "session", asked.session.value, "sequence",
            asked.sequence);
    require(refused || same_in_bytes(result, known->second.result), "a retry gets the first answer",
            "session", asked.session.value, "sequence", asked.sequence);
    if (known != changes_.end())
      situations_.hit(situation::change_retried);
    return;
  }
  changes_[key] = {result, wrote};
  const auto expected = model_.execute(asked.content);
  require(same_in_bytes(result, expected), "a transaction does what it says", "index",
          x.index.value, "outcome", to_string(result.outcome), "expected",
          to_string(expected.outcome), "at", result.at_revision.value, "expected",
          expected.at_revision.value);
  if (result.results.blocks.size() > 1)
    situations_.hit(situation::txn_nested);
  if (!result.results.blocks.empty() && !result.results.blocks.front().succeeded)
    situations_.hit(situation::txn_otherwise);
}

void ledger::require_found(const kv::store_request& asked, const kv::store_reply& said) const {
  const auto* range = std::get_if<kv::range_request>(&asked);
  if (const auto* refusal = std::get_if<kv::refusal>(&said)) {
    if (range != nullptr)
      require_refused_rightly(model_, *refusal, range->query.at_revision);
    return;
  }
  if (const auto* found = std::get_if<kv::range_reply>(&said)) {
    require(range != nullptr && found->store_revision <= model_.current(),
            "a range sees what is committed", "store", found->store_revision.value);
    require(same_in_bytes(found->found, model_.range(range->query, found->store_revision)),
            "a range is what was there", "from", range->query.keys.from, "to", range->query.keys.to,
            "at", range->query.at_revision.value, "store", found->store_revision.value, "found",
            found->found.records.size());
  } else if (const auto* read = std::get_if<kv::txn_read_reply>(&said)) {
    const auto* txn = std::get_if<kv::txn_read_request>(&asked);
    require(txn != nullptr && read->store_revision <= model_.current(),
            "a transaction that reads sees what is committed", "store", read->store_revision.value);
    require(same_in_bytes(read->found, model_.read(txn->transaction, read->store_revision)),
            "a transaction reads one state", "store", read->store_revision.value);
  }
}

} // namespace quorate::sim
