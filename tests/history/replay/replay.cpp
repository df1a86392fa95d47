#include "tests/history/replay/replay.hpp"

#include "tests/history/replay/revision_writers.hpp"
#include "tests/history/replay/store_model.hpp"
#include "tests/history/replay/timeline.hpp"

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

namespace quorate::history {

namespace {

/// Thrown if several writes could have produced a revision.
struct ambiguous_writer_error {
  std::string reason;
};

using event_list = std::vector<observed_event>;

std::string text_of(const entry& x) {
  return x.key + " = '" + x.value + "' (created " + std::to_string(x.create_revision) + ", written "
         + std::to_string(x.mod_revision) + ", version " + std::to_string(x.version) + ')';
}

std::string text_of(const observed_event& x) {
  return x.erased ? x.new_entry.key + " erased" : text_of(x.new_entry);
}

template <class T>
std::string text_of(const std::vector<T>& all) {
  std::string out;
  for (const auto& x : all)
    out += (out.empty() ? "" : ", ") + text_of(x);
  return out.empty() ? "nothing" : out;
}

/// Returns the changes whose keys lie in `keys`.
event_list events_in_key_range(const key_interval& keys, const event_list& all) {
  event_list out;
  for (const auto& x : all)
    if (keys.contains(x.new_entry.key))
      out.push_back(x);
  return out;
}

bool may_change_key(const request& req, const std::string& key) {
  const auto does = [&](const step& each) {
    return each.kind != step_kind::range && each.keys.contains(key);
  };
  return std::any_of(req.then.begin(), req.then.end(), does)
         || std::any_of(req.otherwise.begin(), req.otherwise.end(), does);
}

event_list sorted_by_key(event_list all) {
  std::stable_sort(all.begin(), all.end(), [](const observed_event& a, const observed_event& b) {
    return a.new_entry.key < b.new_entry.key;
  });
  return all;
}

class replay_checker {
public:
  explicit replay_checker(const txn_history& recorded)
    : history_(recorded),
      writers_(recorded),
      changes_by_revision_(writers_.last_revision + 1) {
    // nop
  }

  void run() {
    check_reads_at_revision(empty_store_revision);
    for (auto now = empty_store_revision + 1; now <= writers_.last_revision; ++now) {
      writers_.writer_by_revision[now] = find_writer(now);
      replay_write(history_.requests[writers_.writer_by_revision[now]], now);
      check_reads_at_revision(now);
    }
    for (const auto& x : history_.requests)
      if (x.result == outcome::precondition_failed
          || (x.kind == request_kind::get && x.result == outcome::ok))
        check_key_observation(x);
    for (const auto& x : history_.watches) {
      timeline_.record_watch(x);
      check_watch(x);
    }
    timeline_.check();
  }

  std::uint64_t last_revision() const {
    return writers_.last_revision;
  }
  std::uint64_t unacknowledged_write_count() const {
    return unacknowledged_write_count_;
  }

private:
  std::uint32_t find_writer(std::uint64_t now) const;
  std::vector<std::uint32_t> candidate_writers(std::uint64_t now, event_list& required) const;
  bool matches_watch_events(const event_list& events, std::uint64_t now) const;
  void replay_write(const request& req, std::uint64_t now);
  void check_reads_at_revision(std::uint64_t now);
  void check_key_observation(const request& req);
  static void compare_with_model(const request& req, const store_model::execution_result& found);
  void check_watch(const watch& watched) const;

  const txn_history& history_;
  revision_writers writers_;
  store_model model_;
  /// The changes of each revision, indexed by revision.
  std::vector<event_list> changes_by_revision_;
  timeline timeline_;
  std::uint64_t unacknowledged_write_count_ = 0;
};

/// Returns the requests that may have produced a revision with no known writer. These are writes
/// with an unknown outcome, and erases, whose reply does not show whether the key existed. Appends
/// to `required` the changes that the revision must contain: those erases and all watched events.
std::vector<std::uint32_t> replay_checker::candidate_writers(std::uint64_t now,
                                                             event_list& required) const {
  std::vector<std::uint32_t> out;
  for (const auto i : writers_.requests_by_reply_revision[now])
    if (const auto& x = history_.requests[i];
        x.kind == request_kind::erase && x.conditions.empty() && model_.has_key(x.key)) {
      out.push_back(i);
      required.push_back({true, {x.key, {}, 0, 0, 0}});
    }
  if (const auto found = writers_.notifications_by_revision.find(now);
      found != writers_.notifications_by_revision.end())
    for (const auto& [by, recorded] : found->second)
      required.insert(required.end(), recorded->events.begin(), recorded->events.end());
  for (const auto i : writers_.unobserved_writes)
    if (required.empty() || may_change_key(history_.requests[i], required.front().new_entry.key))
      out.push_back(i);
  return out;
}

/// Returns the index of the request that produced revision `now`. If several candidates make
/// identical changes, picks the earliest. That request stays a candidate for other revisions,
/// because the identical requests are interchangeable.
std::uint32_t replay_checker::find_writer(std::uint64_t now) const {
  if (writers_.writer_by_revision[now] != nothing)
    return writers_.writer_by_revision[now];
  std::uint32_t out = nothing;
  event_list chosen_changes;
  event_list required;
  for (const auto i : candidate_writers(now, required)) {
    const auto& req = history_.requests[i];
    auto trial = model_;
    auto events = trial.run(req, now).changes;
    const auto is_done = [&](const observed_event& each) {
      return std::find(events.begin(), events.end(), each) != events.end();
    };
    if (events.empty() || !matches_watch_events(events, now)
        || !std::all_of(required.begin(), required.end(), is_done))
      continue;
    if (out != nothing && !(chosen_changes == events))
      throw ambiguous_writer_error{"revision " + std::to_string(now) + " was made by either of "
                                   + describe_request(history_.requests[out]) + " and "
                                   + describe_request(req) + ", and no watch has told of it"};
    if (out == nothing || req.call_time < history_.requests[out].call_time)
      out = i;
    chosen_changes = std::move(events);
  }
  if (out == nothing)
    throw_refutation(
      "revision " + std::to_string(now) + " was made by nobody: no write explains it", {});
  return out;
}

bool replay_checker::matches_watch_events(const event_list& events, std::uint64_t now) const {
  const auto found = writers_.notifications_by_revision.find(now);
  return found == writers_.notifications_by_revision.end()
         || std::all_of(found->second.begin(), found->second.end(), [&](const auto& each) {
              const auto& [receiver, recorded] = each;
              return recorded->events.empty()
                     || events_in_key_range(receiver->keys, events)
                          == sorted_by_key(recorded->events);
            });
}

void replay_checker::replay_write(const request& req, std::uint64_t now) {
  auto done = model_.run(req, now);
  if (req.result == outcome::ok)
    compare_with_model(req, done);
  else
    ++unacknowledged_write_count_;
  if (done.changes.empty())
    throw_refutation(describe_request(req) + " made revision " + std::to_string(now)
                       + ", though it had nothing to change",
                     {req.line_number});
  for (const auto& each : done.changes)
    timeline_.record_change(each.new_entry.key, now,
                            each.erased ? std::string{} : each.new_entry.value);
  timeline_.record_write(req, now);
  changes_by_revision_[now] = std::move(done.changes);
}

/// Checks the requests that reported revision `now` without producing it.
void replay_checker::check_reads_at_revision(std::uint64_t now) {
  for (const auto i : writers_.requests_by_reply_revision[now]) {
    if (i == writers_.writer_by_revision[now])
      continue;
    const auto& req = history_.requests[i];
    const auto done = model_.run(req, now);
    if (!done.changes.empty())
      throw_refutation(describe_request(req) + " changed nothing, though it had to change "
                         + text_of(done.changes),
                       {req.line_number});
    compare_with_model(req, done);
    timeline_.record_read(req, now);
  }
}

/// Checks the key state that a get or a failed conditional write observed.
void replay_checker::check_key_observation(const request& req) {
  if (req.kind == request_kind::get && req.value.empty() != (req.revision == 0))
    throw_refutation(describe_request(req)
                       + " has a value without a revision, or the other way round",
                     {req.line_number});
  if (req.kind != request_kind::get
      && (req.conditions.empty() || req.conditions.front().number == req.revision))
    throw_refutation(describe_request(req) + " failed its precondition without cause",
                     {req.line_number});
  timeline_.record_key_read(req);
}

void replay_checker::compare_with_model(const request& req,
                                        const store_model::execution_result& found) {
  if (req.succeeded != found.succeeded)
    throw_refutation(describe_request(req)
                       + (req.succeeded ? " took effect though its comparisons didn't hold"
                                        : " took the other branch though its comparisons held"),
                     {req.line_number});
  if (req.kind != request_kind::txn)
    return;
  for (std::size_t i = 0; i < found.step_results.size(); ++i) {
    const auto& was = req.results[i];
    const auto& is = found.step_results[i];
    const bool counts = req.executed_steps()[i].kind != step_kind::put && !is.has_more;
    if (was.entries == is.entries && was.has_more == is.has_more
        && (!counts || was.count == is.count))
      continue;
    throw_refutation(describe_request(req) + ", step " + std::to_string(i + 1) + ", was told "
                       + text_of(was.entries) + ", " + std::to_string(was.count)
                       + " keys; there was " + text_of(is.entries) + ", " + std::to_string(is.count)
                       + " keys",
                     {req.line_number});
  }
}

/// Checks that the watch received exactly the changes of its keys, once and in order.
void replay_checker::check_watch(const watch& watched) const {
  const auto label = "the watch of line " + std::to_string(watched.line_number);
  auto next = watched.notifications.begin();
  const auto end = watched.notifications.end();
  for (auto now = watched.start_revision; now <= writers_.last_revision; ++now) {
    if (next != end && next->revision < now)
      throw_refutation(label + " heard of revision " + std::to_string(next->revision)
                         + " again, or too late",
                       {watched.line_number, next->line_number});
    if (next != end && next->events.empty()) {
      now = next++->revision; // Skip the compacted revisions.
      continue;
    }
    const auto due = events_in_key_range(watched.keys, changes_by_revision_[now]);
    const bool received = next != end && next->revision == now;
    if (!received && !due.empty() && now <= watched.target_revision)
      throw_refutation(label + " missed revision " + std::to_string(now) + ": " + text_of(due),
                       {watched.line_number});
    if (!received)
      continue;
    if (!(sorted_by_key(next->events) == due))
      throw_refutation(label + " was told " + text_of(next->events) + " of revision "
                         + std::to_string(now) + ", and it changed " + text_of(due),
                       {watched.line_number, next->line_number});
    ++next;
  }
  if (next != end)
    throw_refutation(label + " heard of revision " + std::to_string(next->revision)
                       + " again, or too late",
                     {watched.line_number, next->line_number});
}

} // namespace

verdict check(const txn_history& recorded) {
  verdict out;
  try {
    replay_checker all{recorded};
    out.revisions = all.last_revision();
    all.run();
    out.gaps = all.unacknowledged_write_count();
  } catch (refutation& failure) {
    out.result = decision::not_linearizable;
    out.reason = std::move(failure.reason);
    out.lines = std::move(failure.lines);
  } catch (ambiguous_writer_error& failure) {
    out.result = decision::undecided;
    out.reason = std::move(failure.reason);
  }
  return out;
}

} // namespace quorate::history
