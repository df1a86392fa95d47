#include "tests/history/replay/replay.hpp"

#include "tests/history/replay/store_model.hpp"
#include "tests/history/replay/timeline.hpp"
#include "tests/history/replay/writers.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace quorate::history {

namespace {

/// Thrown if several writes could have produced a revision.
struct undecidable {
  std::string reason;
};

using changes = std::vector<observed_event>;

std::string text_of(const entry& x) {
  return x.key + " = '" + x.value + "' (created " + std::to_string(x.created) + ", written "
         + std::to_string(x.modified) + ", version " + std::to_string(x.version) + ')';
}

std::string text_of(const observed_event& x) {
  return x.erased ? x.now.key + " erased" : text_of(x.now);
}

template <class T>
std::string text_of(const std::vector<T>& all) {
  std::string out;
  for (const auto& x : all)
    out += (out.empty() ? "" : ", ") + text_of(x);
  return out.empty() ? "nothing" : out;
}

/// Returns the changes whose keys lie in `keys`.
changes within(const interval& keys, const changes& all) {
  changes out;
  for (const auto& x : all)
    if (keys.contains(x.now.key))
      out.push_back(x);
  return out;
}

bool may_change(const request& req, const std::string& key) {
  const auto does = [&](const step& each) {
    return each.kind != step_kind::range && each.keys.contains(key);
  };
  return std::any_of(req.then.begin(), req.then.end(), does)
         || std::any_of(req.otherwise.begin(), req.otherwise.end(), does);
}

changes sorted(changes all) {
  std::stable_sort(all.begin(), all.end(), [](const observed_event& a, const observed_event& b) {
    return a.now.key < b.now.key;
  });
  return all;
}

class replay_checker {
public:
  explicit replay_checker(const txn_history& of)
    : history_(of),
      writers_(of),
      log_(writers_.last + 1) {
    // nop
  }

  void run() {
    check_non_writers(empty_store_revision);
    for (auto now = empty_store_revision + 1; now <= writers_.last; ++now) {
      writers_.by_revision[now] = find_writer(now);
      write(history_.requests[writers_.by_revision[now]], now);
      check_non_writers(now);
    }
    for (const auto& x : history_.requests)
      if (x.result == outcome::precondition_failed
          || (x.kind == request_kind::get && x.result == outcome::ok))
        check_key_observation(x);
    for (const auto& x : history_.watches) {
      times_.record_watch(x);
      check_watch(x);
    }
    times_.check();
  }

  std::uint64_t revisions() const {
    return writers_.last;
  }
  std::uint64_t gaps() const {
    return gaps_;
  }

private:
  std::uint32_t find_writer(std::uint64_t now) const;
  std::vector<std::uint32_t> candidate_writers(std::uint64_t now, changes& required) const;
  bool matches_watch_events(const changes& events, std::uint64_t now) const;
  void write(const request& req, std::uint64_t now);
  void check_non_writers(std::uint64_t now);
  void check_key_observation(const request& req);
  static void compare(const request& req, const store_model::execution& found);
  void check_watch(const watch& watched) const;

  const txn_history& history_;
  writers writers_;
  store_model store_;
  std::vector<changes> log_; ///< By revision.
  timeline times_;
  std::uint64_t gaps_ = 0;
};

/// Returns the candidates for a revision with no known writer: writes with an unknown outcome, and
/// erases, whose reply does not show whether the key existed. Appends the changes that the revision
/// must contain to `required`: those erases and all watched events.
std::vector<std::uint32_t> replay_checker::candidate_writers(std::uint64_t now,
                                                             changes& required) const {
  std::vector<std::uint32_t> out;
  for (const auto i : writers_.reported_by[now])
    if (const auto& x = history_.requests[i];
        x.kind == request_kind::erase && x.conditions.empty() && store_.has(x.key)) {
      out.push_back(i);
      required.push_back({true, {x.key, {}, 0, 0, 0}});
    }
  if (const auto found = writers_.notifications_at.find(now);
      found != writers_.notifications_at.end())
    for (const auto& [by, recorded] : found->second)
      required.insert(required.end(), recorded->events.begin(), recorded->events.end());
  for (const auto i : writers_.unobserved_writes)
    if (required.empty() || may_change(history_.requests[i], required.front().now.key))
      out.push_back(i);
  return out;
}

/// Among candidates with identical changes, picks the earliest. It stays a candidate for other
/// revisions, where an equivalent request could stand in for it.
std::uint32_t replay_checker::find_writer(std::uint64_t now) const {
  if (writers_.by_revision[now] != nothing)
    return writers_.by_revision[now];
  std::uint32_t out = nothing;
  changes chosen_changes;
  changes required;
  for (const auto i : candidate_writers(now, required)) {
    const auto& req = history_.requests[i];
    auto trial = store_;
    auto events = trial.run(req, now).changes;
    const auto is_done = [&](const observed_event& each) {
      return std::find(events.begin(), events.end(), each) != events.end();
    };
    if (events.empty() || !matches_watch_events(events, now)
        || !std::all_of(required.begin(), required.end(), is_done))
      continue;
    if (out != nothing && !(chosen_changes == events))
      throw undecidable{"revision " + std::to_string(now) + " was made by either of "
                        + describe_request(history_.requests[out]) + " and " + describe_request(req)
                        + ", and no watch has told of it"};
    if (out == nothing || req.call < history_.requests[out].call)
      out = i;
    chosen_changes = std::move(events);
  }
  if (out == nothing)
    refute("revision " + std::to_string(now) + " was made by nobody: no write explains it", {});
  return out;
}

bool replay_checker::matches_watch_events(const changes& events, std::uint64_t now) const {
  const auto found = writers_.notifications_at.find(now);
  return found == writers_.notifications_at.end()
         || std::all_of(found->second.begin(), found->second.end(), [&](const auto& each) {
              const auto& [by, recorded] = each;
              return recorded->events.empty()
                     || within(by->keys, events) == sorted(recorded->events);
            });
}

void replay_checker::write(const request& req, std::uint64_t now) {
  auto done = store_.run(req, now);
  if (req.result == outcome::ok)
    compare(req, done);
  else
    ++gaps_;
  if (done.changes.empty())
    refute(describe_request(req) + " made revision " + std::to_string(now)
             + ", though it had nothing to change",
           {req.line});
  for (const auto& each : done.changes)
    times_.record_change(each.now.key, now, each.erased ? std::string{} : each.now.value);
  times_.record_write(req, now);
  log_[now] = std::move(done.changes);
}

/// Checks the requests that reported revision `now` without producing it.
void replay_checker::check_non_writers(std::uint64_t now) {
  for (const auto i : writers_.reported_by[now]) {
    if (i == writers_.by_revision[now])
      continue;
    const auto& req = history_.requests[i];
    const auto done = store_.run(req, now);
    if (!done.changes.empty())
      refute(describe_request(req) + " changed nothing, though it had to change "
               + text_of(done.changes),
             {req.line});
    compare(req, done);
    times_.record_read(req, now);
  }
}

/// Checks the key state that a get or a failed conditional write observed.
void replay_checker::check_key_observation(const request& req) {
  if (req.kind == request_kind::get && req.value.empty() != (req.revision == 0))
    refute(describe_request(req) + " has a value without a revision, or the other way round",
           {req.line});
  if (req.kind != request_kind::get
      && (req.conditions.empty() || req.conditions.front().number == req.revision))
    refute(describe_request(req) + " failed its precondition without cause", {req.line});
  times_.record_key_read(req);
}

void replay_checker::compare(const request& req, const store_model::execution& found) {
  if (req.succeeded != found.succeeded)
    refute(describe_request(req)
             + (req.succeeded ? " took effect though its comparisons didn't hold"
                              : " took the other branch though its comparisons held"),
           {req.line});
  if (req.kind != request_kind::txn)
    return;
  for (std::size_t i = 0; i < found.answers.size(); ++i) {
    const auto& was = req.results[i];
    const auto& is = found.answers[i];
    const bool counts = req.executed_steps()[i].kind != step_kind::put && !is.more;
    if (was.entries == is.entries && was.more == is.more && (!counts || was.count == is.count))
      continue;
    refute(describe_request(req) + ", step " + std::to_string(i + 1) + ", was told "
             + text_of(was.entries) + ", " + std::to_string(was.count) + " keys; there was "
             + text_of(is.entries) + ", " + std::to_string(is.count) + " keys",
           {req.line});
  }
}

/// Checks that the watch received exactly the changes of its keys, once and in order.
void replay_checker::check_watch(const watch& watched) const {
  const auto label = "the watch of line " + std::to_string(watched.line);
  auto next = watched.notifications.begin();
  const auto end = watched.notifications.end();
  for (auto now = watched.first; now <= writers_.last; ++now) {
    if (next != end && next->revision < now)
      refute(label + " heard of revision " + std::to_string(next->revision) + " again, or too late",
             {watched.line, next->line});
    if (next != end && next->events.empty()) {
      now = next++->revision; // Skip the compacted revisions.
      continue;
    }
    const auto due = within(watched.keys, log_[now]);
    const bool received = next != end && next->revision == now;
    if (!received && !due.empty() && now <= watched.until)
      refute(label + " missed revision " + std::to_string(now) + ": " + text_of(due),
             {watched.line});
    if (!received)
      continue;
    if (!(sorted(next->events) == due))
      refute(label + " was told " + text_of(next->events) + " of revision " + std::to_string(now)
               + ", and it changed " + text_of(due),
             {watched.line, next->line});
    ++next;
  }
  if (next != end)
    refute(label + " heard of revision " + std::to_string(next->revision) + " again, or too late",
           {watched.line, next->line});
}

} // namespace

verdict check(const txn_history& recorded) {
  verdict out;
  try {
    replay_checker all{recorded};
    out.revisions = all.revisions();
    all.run();
    out.gaps = all.gaps();
  } catch (refutation& failure) {
    out.result = decision::not_linearizable;
    out.reason = std::move(failure.reason);
    out.lines = std::move(failure.lines);
  } catch (undecidable& failure) {
    out.result = decision::undecided;
    out.reason = std::move(failure.reason);
  }
  return out;
}

} // namespace quorate::history
