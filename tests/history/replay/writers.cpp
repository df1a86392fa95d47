#include "tests/history/replay/writers.hpp"

#include "tests/history/verdict.hpp"

#include <algorithm>
#include <utility>

namespace quorate::history {

namespace {

/// Returns whether the request must have modified the store.
bool surely_wrote(const request& req) {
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
  auto text = "line " + std::to_string(req.line) + " (" + names[static_cast<int>(req.kind)]
              + req.key + " of client " + std::to_string(req.client);
  if (req.result == outcome::ok || req.result == outcome::precondition_failed)
    return text + ", revision " + std::to_string(req.revision) + ')';
  return text + (req.result == outcome::unknown ? ", unknown)" : ", rejected)");
}

void refute(const std::string& reason, std::vector<std::uint32_t> lines) {
  throw refutation{reason, std::move(lines)};
}

writers::writers(const txn_history& from) : history_(from), seen_at_(from.requests.size(), 0) {
  find_last_revision();
  by_revision.resize(last + 1, nothing);
  reported_by.resize(last + 1);
  index_values();
  observe_all();
  for (std::uint32_t i = 0; i < history_.requests.size(); ++i) {
    const auto& req = history_.requests[i];
    if (reports_store_revision(req) && req.revision < empty_store_revision)
      refute(describe_request(req) + " names no revision of the store", {req.line});
    if (surely_wrote(req))
      set_writer(req.revision, i);
    else if (reports_store_revision(req))
      reported_by[req.revision].push_back(i);
    else if (req.result == outcome::unknown && req.kind != request_kind::get && seen_at_[i] == 0)
      unobserved_writes.push_back(i);
  }
}

/// Rejects a revision above the number of writes, which bounds the per-revision tables.
void writers::find_last_revision() {
  std::uint64_t writes = 0;
  const request* source = nullptr;
  for (const auto& x : history_.requests) {
    writes += x.kind != request_kind::get && x.result != outcome::rejected ? 1 : 0;
    if (x.revision > last) {
      last = x.revision;
      source = &x;
    }
  }
  for (const auto& each : history_.watches)
    for (const auto& x : each.notifications)
      last = std::max(last, x.revision);
  if (last <= empty_store_revision + writes)
    return;
  refute("revision " + std::to_string(last) + " was seen after at most " + std::to_string(writes)
           + " writes" + (source != nullptr ? ", by " + describe_request(*source) : ""),
         source != nullptr ? std::vector{source->line} : std::vector<std::uint32_t>{});
}

void writers::index_values() {
  for (std::uint32_t i = 0; i < history_.requests.size(); ++i) {
    const auto& x = history_.requests[i];
    for (const auto* steps : {&x.then, &x.otherwise})
      for (const auto& each : *steps)
        if (each.kind == step_kind::put)
          writer_by_value_.emplace(each.value, i);
  }
}

void writers::observe_all() {
  for (const auto& req : history_.requests) {
    if (req.kind == request_kind::get && req.result == outcome::ok && !req.value.empty())
      observe({req.key, req.value, 0, req.revision, 0}, req.line);
    for (const auto& answer : req.results)
      for (const auto& each : answer.entries)
        observe(each, req.line);
  }
  for (const auto& watched : history_.watches)
    for (const auto& x : watched.notifications) {
      notifications_at[x.revision].emplace_back(&watched, &x);
      for (const auto& each : x.events)
        if (!each.erased)
          observe(each.now, x.line);
    }
}

/// Values are unique, so an observed value identifies its put and that put's revision.
void writers::observe(const entry& observed, std::uint32_t line) {
  if (observed.value.empty())
    return;
  const auto text = "line " + std::to_string(line) + " saw '" + observed.value + "' of revision "
                    + std::to_string(observed.modified);
  const auto found = writer_by_value_.find(observed.value);
  if (found == writer_by_value_.end())
    refute(text + ", which nobody wrote", {line});
  const auto& source = history_.requests[found->second];
  auto& seen_at = seen_at_[found->second];
  if (source.result == outcome::rejected || source.result == outcome::precondition_failed)
    refute(text + ", whose write was refused: " + describe_request(source), {line, source.line});
  if (observed.modified == 0 || observed.modified > last
      || (source.result == outcome::ok && source.revision != observed.modified))
    refute(text + ", which isn't its own: " + describe_request(source), {line, source.line});
  if (seen_at != 0 && seen_at != observed.modified)
    refute(text + ", which took effect at revision " + std::to_string(seen_at)
             + ", too: " + describe_request(source),
           {line, source.line});
  seen_at = observed.modified;
  if (source.result == outcome::unknown)
    set_writer(seen_at, found->second);
}

void writers::set_writer(std::uint64_t revision, std::uint32_t writer) {
  const auto& req = history_.requests[writer];
  if (revision <= empty_store_revision)
    refute(describe_request(req) + " wrote, and has no revision of its own", {req.line});
  auto& known = by_revision[revision];
  if (known != nothing && known != writer)
    refute("two writes with one revision: " + describe_request(history_.requests[known]) + " and "
             + describe_request(req),
           {history_.requests[known].line, req.line});
  known = writer;
}

} // namespace quorate::history
