// The ledger's checks of procedures: each call must behave as if it ran serially at its log
// position.
#include "runtime/base/codec.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/scripts.hpp"
#include "tests/sim/models/ledger.hpp"

namespace quorate::sim {

void ledger::expect(const kv::procedure_request& call) {
  inputs_[{call.session, call.sequence}] = call.content.input;
}

const kv::procedure_reply* ledger::find_call(const std::string& input) const {
  const auto found = calls_.find(input);
  return found != calls_.end() ? &found->second : nullptr;
}

void ledger::forbid_call(const std::string& input) {
  require(find_call(input) == nullptr, "what failed hasn't happened");
  forbidden_calls_.insert(input);
}

/// Checks a committed procedure call against the model. `reply` is null if the state machine
/// skipped the entry as outdated.
void ledger::called(const raft::entry& x, const kv::session_procedure& entry,
                    const kv::procedure_reply* reply, revision before) {
  const auto index = x.index.value;
  const auto& input = inputs_.at({entry.session, entry.sequence});
  const auto* first = find_call(input);
  const bool is_refused = reply == nullptr || reply->outcome != errc::none;
  if (is_refused || first != nullptr) {
    require(machine_.store().current_revision() == before, "a call takes effect once", "index",
            index);
    require(is_refused || base::encode(*reply) == base::encode(*first),
            "a repeated call gets the first answer", "index", index);
    situations_.hit(reply == nullptr ? situation::procedure_outdated
                    : is_refused     ? situation::procedure_refused
                                     : situation::procedure_repeated);
    return;
  }
  require(forbidden_calls_.count(input) == 0, "what failed never happens", "index", index);
  calls_.emplace(input, *reply);
  if (reply->output.failure == errc::unknown_procedure)
    return situations_.hit(situation::procedure_unknown);
  situations_.hit(situation::procedure_done);
  const auto expected = run_script_on_model(input, model_);
  const bool is_own_text = expected.output.failure == errc::none
                           || expected.output.failure == errc::procedure_failed;
  require(reply->at_revision == expected.at_revision
            && reply->output.failure == expected.output.failure
            && (!is_own_text || reply->output.text == expected.output.text),
          "a procedure does what it would have done alone", "index", index, "said",
          to_string(reply->output.failure), reply->output.text.view(), "at",
          reply->at_revision.value, "expected", to_string(expected.output.failure),
          expected.output.text.view(), "at", expected.at_revision.value);
  for (const auto& [key, has] : model_.current_records())
    require(has.mod_revision <= before || machine_.store().get(key).value == has.value,
            "a procedure writes what it would have written alone", "index", index, key);
}

} // namespace quorate::sim
