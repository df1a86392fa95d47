// The ledger's checks of transactions, other compound changes and range reads.
#include "runtime/base/codec.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/models/ledger.hpp"

#include <variant>

namespace quorate::sim {

namespace {

/// Compares all fields by comparing the encodings.
template <class T>
bool encodings_equal(const T& a, const T& b) {
  return base::encode(a) == base::encode(b);
}

void require_valid_revision_error(const store_model& store, const kv::refusal& reply,
                                  revision requested) {
  const bool gone = reply.reason.code == errc::compacted;
  if (!gone && reply.reason.code != errc::future_revision)
    return;
  require(gone
            ? requested < reply.at_revision && reply.at_revision <= store.oldest_readable_revision()
            : requested > reply.at_revision && reply.at_revision <= store.current_revision(),
          "what can be read is read", to_string(reply.reason.code), "asked for", requested.value,
          "said", reply.at_revision.value);
}

} // namespace

const ledger::executed_change* ledger::find_change(kv::session_id session,
                                                   std::uint64_t sequence) const {
  const auto found = changes_.find({session, sequence});
  return found != changes_.end() ? &found->second : nullptr;
}

/// Checks that a change executes once and matches the model, and that a retry gets the first
/// result.
void ledger::changed(const raft::entry& entry, const kv::session_change& request,
                     const kv::change_result& result, revision before) {
  const write_key key{request.session, request.sequence};
  require(forbidden_.count(key) == 0, "what failed never happens", "session", request.session.value,
          "sequence", request.sequence, "index", entry.index.value);
  const bool wrote = machine_.store().current_revision() != before;
  const bool refused = result.outcome == errc::outcome_unknown
                       || result.outcome == errc::session_expired;
  const auto known = changes_.find(key);
  if (known != changes_.end() || refused) {
    require(!wrote, "a change is executed once", "session", request.session.value, "sequence",
            request.sequence);
    require(refused || encodings_equal(result, known->second.result),
            "a retry gets the first answer", "session", request.session.value, "sequence",
            request.sequence);
    if (known != changes_.end())
      situations_.hit(situation::change_retried);
    return;
  }
  changes_[key] = {result, wrote};
  const auto expected = model_.execute(request.content);
  require(encodings_equal(result, expected), "a transaction does what it says", "index",
          entry.index.value, "outcome", to_string(result.outcome), "expected",
          to_string(expected.outcome), "at", result.at_revision.value, "expected",
          expected.at_revision.value);
  if (result.results.blocks.size() > 1)
    situations_.hit(situation::txn_nested);
  if (!result.results.blocks.empty() && !result.results.blocks.front().succeeded)
    situations_.hit(situation::txn_otherwise);
}

void ledger::require_found(const kv::store_request& request, const kv::store_reply& reply) const {
  const auto* range = std::get_if<kv::range_request>(&request);
  if (const auto* refusal = std::get_if<kv::refusal>(&reply)) {
    if (range != nullptr)
      require_valid_revision_error(model_, *refusal, range->query.at_revision);
    return;
  }
  if (const auto* found = std::get_if<kv::range_reply>(&reply)) {
    require(range != nullptr && found->store_revision <= model_.current_revision(),
            "a range sees what is committed", "store", found->store_revision.value);
    require(encodings_equal(found->range, model_.range(range->query, found->store_revision)),
            "a range is what was there", "from", range->query.keys.from, "to", range->query.keys.to,
            "at", range->query.at_revision.value, "store", found->store_revision.value, "found",
            found->range.records.size());
  } else if (const auto* read = std::get_if<kv::txn_read_reply>(&reply)) {
    const auto* txn = std::get_if<kv::txn_read_request>(&request);
    require(txn != nullptr && read->store_revision <= model_.current_revision(),
            "a transaction that reads sees what is committed", "store", read->store_revision.value);
    require(encodings_equal(read->results, model_.read(txn->transaction, read->store_revision)),
            "a transaction reads one state", "store", read->store_revision.value);
  }
}

} // namespace quorate::sim
