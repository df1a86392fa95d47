#include "tests/history/replay/revision_writers.hpp"

#include "tests/history/verdict.hpp"

#include <algorithm>
#include <utility>

namespace quorate::history {

namespace {

/// Returns whether the request must have modified the store.
bool definitely_modified_store(const request& req) {
  if (req.result != outcome::ok || req.kind == request_kind::get)
    return false;
  if (req.kind == request_kind::put)
    return true;
  if (req.kind == request_kind::erase) // Only a precondition proves that the key existed.
    return !req.conditions.empty() && req.conditions.front().number != 0;
  for (std::size_t i = 0; i < req.executed_steps().size(); ++i)
    if (const auto kind = req.executed_steps()[i].kind;
        kind == step_kind::put || (kind == step_kind::erase && req.results[i].count > 0))
      return true;
  return false;
}

/// Returns whether the reply carries the store's revision, which fixes the request's order.
bool reports_store_revision(const request& x) {
  return x.result == outcome::ok && x.kind != request_kind::get;
}

} // namespace

std::string describe_request(const request& req) {
  static const char* const names[] = {"get ", "put ", "erase ", "txn"};
  auto text = "line " + std::to_string(req.line_number) + " (" + names[static_cast<int>(req.kind)]
              + req.key + " of client " + std::to_string(req.client);
  if (req.result == outcome::ok || req.result == outcome::precondition_failed)
    return text + ", revision " + std::to_string(req.revision) + ')';
  return text + (req.result == outcome::unknown ? ", unknown)" : ", rejected)");
}

void throw_refutation(const std::string& reason, std::vector<std::uint32_t> lines) {
  throw refutation{reason, std::move(lines)};
}

revision_writers::revision_writers(const txn_history& from)
  : history_(from),
    observed_revision_by_request_(from.requests.size(), 0) {
  find_last_revision();
  writer_by_revision.resize(last_revision + 1, nothing);
  requests_by_reply_revision.resize(last_revision + 1);
  index_writers_by_value();
  record_observed_values();
  for (std::uint32_t i = 0; i < history_.requests.size(); ++i) {
    const auto& req = history_.requests[i];
    if (reports_store_revision(req) && req.revision < empty_store_revision)
      throw_refutation(describe_request(req) + " names no revision of the store",
                       {req.line_number});
    if (definitely_modified_store(req))
      set_writer(req.revision, i);
    else if (reports_store_revision(req))
      requests_by_reply_revision[req.revision].push_back(i);
    else if (req.result == outcome::unknown && req.kind != request_kind::get
             && observed_revision_by_request_[i] == 0)
      unobserved_writes.push_back(i);
  }
}

/// Finds the highest observed revision. Rejects a revision that exceeds the number of writes, so
/// that a corrupt history cannot inflate the per-revision tables.
void revision_writers::find_last_revision() {
  std::uint64_t writes = 0;
  const request* source = nullptr;
  for (const auto& x : history_.requests) {
    writes += x.kind != request_kind::get && x.result != outcome::rejected ? 1 : 0;
    if (x.revision > last_revision) {
      last_revision = x.revision;
      source = &x;
    }
  }
  for (const auto& each : history_.watches)
    for (const auto& x : each.notifications)
      last_revision = std::max(last_revision, x.revision);
  if (last_revision <= empty_store_revision + writes)
    return;
  throw_refutation("revision " + std::to_string(last_revision) + " was seen after at most "
                     + std::to_string(writes) + " writes"
                     + (source != nullptr ? ", by " + describe_request(*source) : ""),
                   source != nullptr ? std::vector{source->line_number}
                                     : std::vector<std::uint32_t>{});
}

void revision_writers::index_writers_by_value() {
  for (std::uint32_t i = 0; i < history_.requests.size(); ++i) {
    const auto& x = history_.requests[i];
    for (const auto* steps : {&x.then, &x.otherwise})
      for (const auto& each : *steps)
        if (each.kind == step_kind::put)
          writer_by_value_.emplace(each.value, i);
  }
}

void revision_writers::record_observed_values() {
  for (const auto& req : history_.requests) {
    if (req.kind == request_kind::get && req.result == outcome::ok && !req.value.empty())
      record_observed_value({req.key, req.value, 0, req.revision, 0}, req.line_number);
    for (const auto& answer : req.results)
      for (const auto& each : answer.entries)
        record_observed_value(each, req.line_number);
  }
  for (const auto& watched : history_.watches)
    for (const auto& x : watched.notifications) {
      notifications_by_revision[x.revision].emplace_back(&watched, &x);
      for (const auto& each : x.events)
        if (!each.erased)
          record_observed_value(each.new_entry, x.line_number);
    }
}

/// Values are unique, so an observed value identifies its put and that put's revision.
void revision_writers::record_observed_value(const entry& observed, std::uint32_t line) {
  if (observed.value.empty())
    return;
  const auto text = "line " + std::to_string(line) + " saw '" + observed.value + "' of revision "
                    + std::to_string(observed.mod_revision);
  const auto found = writer_by_value_.find(observed.value);
  if (found == writer_by_value_.end())
    throw_refutation(text + ", which nobody wrote", {line});
  const auto& source = history_.requests[found->second];
  auto& seen_at = observed_revision_by_request_[found->second];
  if (source.result == outcome::rejected || source.result == outcome::precondition_failed)
    throw_refutation(text + ", whose write was refused: " + describe_request(source),
                     {line, source.line_number});
  if (observed.mod_revision == 0 || observed.mod_revision > last_revision
      || (source.result == outcome::ok && source.revision != observed.mod_revision))
    throw_refutation(text + ", which isn't its own: " + describe_request(source),
                     {line, source.line_number});
  if (seen_at != 0 && seen_at != observed.mod_revision)
    throw_refutation(text + ", which took effect at revision " + std::to_string(seen_at)
                       + ", too: " + describe_request(source),
                     {line, source.line_number});
  seen_at = observed.mod_revision;
  if (source.result == outcome::unknown)
    set_writer(seen_at, found->second);
}

void revision_writers::set_writer(std::uint64_t revision, std::uint32_t writer) {
  const auto& req = history_.requests[writer];
  if (revision <= empty_store_revision)
    throw_refutation(describe_request(req) + " wrote, and has no revision of its own",
                     {req.line_number});
  auto& known = writer_by_revision[revision];
  if (known != nothing && known != writer)
    throw_refutation("two writes with one revision: " + describe_request(history_.requests[known])
                       + " and " + describe_request(req),
                     {history_.requests[known].line_number, req.line_number});
  known = writer;
}

} // namespace quorate::history
