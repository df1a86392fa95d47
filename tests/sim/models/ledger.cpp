#include "tests/sim/models/ledger.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/kv/commands.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <iterator>
#include <variant>

namespace quorate::sim {

namespace {

bool same(const raft::entry& a, const raft::entry& b) {
  return a.entry_term == b.entry_term && a.kind == b.kind && a.payload == b.payload
         && a.log_time_ms == b.log_time_ms
         && (a.config == b.config || (a.config && b.config && *a.config == *b.config));
}

bool same(const kv::write_result& a, const kv::write_result& b) {
  return a.outcome == b.outcome && a.at == b.at && a.current == b.current;
}

} // namespace

ledger::ledger(coverage& situations) : situations_(situations), membership_(situations) {
  // nop
}

void ledger::commit(const raft::entry& x, quorate::term in) {
  if (x.index <= last()) {
    const auto& known = at(x.index).entry;
    require(same(known, x), "a committed entry is the same everywhere and for ever", "index",
            x.index.value, "was of term", known.entry_term.value, "is of term", x.entry_term.value);
    return;
  }
  require(x.index.value == last().value + 1, "entries are committed in order", "index",
          x.index.value, "last", last().value);
  const auto before = machine_.store().current_revision();
  const auto config_before = x.kind == raft::entry_kind::membership
                               ? std::optional{machine_.nodes()}
                               : std::nullopt;
  const auto time_before = machine_.log_time_ms();
  const auto what = machine_.apply(x);
  require(machine_.log_time_ms() >= time_before, "log time never falls", "index", x.index.value);
  if (x.config)
    configs_[x.index] = x.config;
  records_.push_back({x, in, machine_.state_hash()});
  applied(x, what, before);
  if (machine_.store().has_history())
    model_.begin_history();
  const auto& store = machine_.store();
  require(store.current_revision() == model_.current_revision()
            && store.size() == model_.current_records().size()
            && store.leases().size() == model_.leases().size()
            && store.oldest_revision_in_memory() == model_.oldest_readable_revision()
            && store.oldest_retained_revision() == model_.oldest_retained_revision(),
          "the store is what was written", "index", x.index.value, "revision",
          store.current_revision().value, "expected", model_.current_revision().value, "keys",
          store.size(), "expected", model_.current_records().size());
  if (const auto* change = std::get_if<machine::config_changed>(&what))
    membership_.applied(*config_before, machine_.nodes(), *change->change, x);
}

raft::log_position ledger::newest_before(quorate::term t) const {
  // Terms of commits never fall along the log.
  auto end = std::partition_point(records_.begin(), records_.end(),
                                  [t](const record& x) { return x.committed_in < t; });
  if (end == records_.begin())
    return {};
  const auto& x = std::prev(end)->entry;
  return {x.index, x.entry_term};
}

const raft::configuration& ledger::config_at(log_index index) const {
  auto after = configs_.upper_bound(index);
  require(after != configs_.begin(), "the first entry is a config", "index", index.value);
  return *std::prev(after)->second;
}

// -- writes ---------------------------------------------------------------------------------------------------------

void ledger::applied(const raft::entry& x, const machine::apply_outcome& what, revision before) {
  if (const auto* opened = std::get_if<kv::session_opened>(&what))
    sessions_[opened->session] = machine_.log_time_ms();
  if (x.kind != raft::entry_kind::command)
    return;
  auto command = kv::read_command(x.payload);
  require(static_cast<bool>(command), "a committed command can be read", x.index.value);
  if (const auto* upkeep = std::get_if<kv::housekeeping>(&command->content))
    return model_.execute(*upkeep);
  if (const auto* archive = std::get_if<kv::archiving>(&command->content))
    return model_.execute(*archive);
  if (const auto* trim = std::get_if<kv::session_trim>(&command->content))
    return trimmed(x, *trim);
  if (const auto* checkpoint = std::get_if<kv::lease_checkpoint>(&command->content))
    return model_.execute(*checkpoint);
  if (const auto* dispatched = std::get_if<kv::dispatch>(&command->content)) {
    if (dispatched->completed_jobs_lease.lease)
      model_.execute(kv::change{dispatched->completed_jobs_lease});
    for (const auto& transaction : dispatched->transactions)
      model_.execute(kv::change{transaction});
    return;
  }
  if (const auto* result = std::get_if<kv::write_result>(&what)) {
    const auto& asked = std::get<kv::session_write>(command->content);
    check_session(x, asked.session, result->outcome);
    wrote(x, asked, *result, before);
  } else if (const auto* auth = std::get_if<auth::session_change>(&command->content)) {
    const auto outcome = std::get<kv::change_result>(what).outcome;
    check_session(x, auth->session, outcome);
    if (outcome == errc::none && auth_changes_.insert({auth->session, auth->sequence}).second)
      auth_.apply(x.index, before, auth->content);
  } else if (const auto* done = std::get_if<kv::change_result>(&what)) {
    const auto& asked = std::get<kv::session_change>(command->content);
    check_session(x, asked.session, done->outcome);
    changed(x, asked, *done, before);
  } else if (const auto* call = std::get_if<kv::session_procedure>(&command->content)) {
    const auto* reply = std::get_if<kv::procedure_reply>(&what);
    check_session(x, call->session, reply != nullptr ? reply->outcome : errc::none);
    called(x, *call, reply, before);
  }
}

/// By log time alone: whether it had ended. (A client that knows of its end says so by no session.)
void ledger::check_session(const raft::entry& x, kv::session_id session, errc outcome) {
  const auto known = sessions_.find(session);
  auto none_ms = std::uint64_t{0};
  auto& active_ms = known != sessions_.end() ? known->second : none_ms;
  const bool ended = known == sessions_.end()
                     || machine_.log_time_ms() - active_ms >= limits::session_idle_ms_max;
  require(ended == (outcome == errc::session_expired),
          "a session ends when it was idle for an hour, and not before", session.value, "index",
          x.index.value, "idle for ms", machine_.log_time_ms() - active_ms);
  if (!ended) {
    active_ms = machine_.log_time_ms();
    return;
  }
  ++expired_;
  situations_.hit(situation::session_expired);
}

void ledger::trimmed(const raft::entry& x, const kv::session_trim& trim) {
  const auto& sessions = machine_.sessions();
  require(sessions.memory_bytes() <= trim.memory_bytes_max, "trimmed sessions fit their limit",
          x.index.value);
  for (auto known = sessions_.begin(); known != sessions_.end();) {
    if (sessions.is_open(known->first)) {
      ++known;
      continue;
    }
    trimmed_sessions_.insert(known->first);
    known = sessions_.erase(known);
  }
}

void ledger::wrote(const raft::entry& x, const kv::session_write& asked,
                   const kv::write_result& result, revision before) {
  const write_key key{asked.session, asked.sequence};
  const auto now = machine_.store().current_revision();
  const bool changed = now != before;
  require(forbidden_.count(key) == 0, "what failed never happens", "session", asked.session.value,
          "sequence", asked.sequence, "index", x.index.value);
  if (auto known = writes_.find(key); known != writes_.end()) {
    situations_.hit(situation::session_retry_deduplicated);
    require(!changed, "a write is executed once", "session", asked.session.value, "sequence",
            asked.sequence);
    require(result.outcome == errc::outcome_unknown || result.outcome == errc::session_expired
              || same(result, known->second.result),
            "a retry gets the first answer", "session", asked.session.value, "sequence",
            asked.sequence);
    return;
  }
  if (result.outcome == errc::outcome_unknown || result.outcome == errc::session_expired) {
    require(!changed, "a write that was refused changes nothing", x.index.value);
    return;
  }
  writes_[key] = {x.index, result};
  if (const auto* put = std::get_if<kv::put>(&asked.content))
    if (const auto writer = writer_of(put->value.view())) {
      require(auth_.allows(x.index, *writer, auth::mode::write, put->key)
                ? !is_access_denial(result.outcome)
                : is_access_denial(result.outcome) && !changed,
              "a write is authorized by all entries before it", "user", writer->user, put->key,
              "index", x.index.value);
      if (is_access_denial(result.outcome))
        return;
    }
  check_condition(asked.content, result, before);
  if (!changed)
    return;
  require(now.value == before.value + 1 && result.at == now, "revisions rise by one",
          x.index.value);
  if (const auto* put = std::get_if<kv::put>(&asked.content)) {
    require(forbidden_values_.empty()
              || forbidden_values_.count({put->key, std::string{put->value.view()}}) == 0,
            "what was never sent never happens", put->key, "index", x.index.value);
    model_.put(put->key, put->value);
  } else {
    model_.erase(std::get<kv::erase>(asked.content).key);
  }
}

/// By the history alone: whether the write had to be done.
void ledger::check_condition(const kv::write& asked, const kv::write_result& result,
                             revision before) const {
  std::visit(
    [&](const auto& x) {
      const auto known = model_.current_records().find(x.key);
      const auto found = known != model_.current_records().end() ? known->second.mod_revision
                                                                 : revision{};
      const bool holds = x.pre.kind == kv::condition::none
                         || (x.pre.kind == kv::condition::absent ? !found
                                                                 : found == x.pre.expected);
      require(holds == (result.outcome == errc::none), "a condition decides", x.key, "found",
              found.value, "expected", x.pre.expected.value);
      require(holds || (result.at == found && machine_.store().current_revision() == before),
              "a write whose condition doesn't hold changes nothing", x.key);
    },
    asked);
}

const ledger::executed* ledger::find(kv::session_id session, std::uint64_t sequence) const {
  auto found = writes_.find({session, sequence});
  return found != writes_.end() ? &found->second : nullptr;
}

void ledger::forbid(kv::session_id session, std::uint64_t sequence) {
  require(find(session, sequence) == nullptr, "what failed hasn't happened", "session",
          session.value, "sequence", sequence);
  forbidden_[{session, sequence}] = true;
}

std::uint64_t ledger::times_put(const std::string& key, const std::string& value) const {
  return model_.count_puts_of_value(key, value);
}

void ledger::forbid_value(const std::string& key, const std::string& value) {
  require(times_put(key, value) == 0, "what was never sent hasn't happened", key, value);
  forbidden_values_.insert({key, value});
}

void ledger::require_read(const std::string& key, const kv::read_result& found) const {
  require(found.store <= machine_.store().current_revision(), "a read sees what is committed", key);
  const auto newest = model_.find(key, found.store);
  const auto value = newest ? std::optional{newest->value} : std::nullopt;
  const auto at = newest ? newest->mod_revision : revision{};
  require(found.value == value && found.at == at, "a read returns the value of its revision", key,
          "at", found.at.value, "expected", at.value, "store", found.store.value);
}

} // namespace quorate::sim
