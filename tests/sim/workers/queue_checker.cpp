#include "tests/sim/workers/queue_checker.hpp"

#include "runtime/queues/records.hpp"

namespace quorate::sim {

void queue_checker::record_event(const std::string& key, revision at,
                                 const std::optional<kv::record>& before, const shared_bytes* now) {
  if (at != revision_)
    check_revision();
  revision_ = at;
  const auto parsed = queues::parse_key(key);
  if (!parsed)
    return;
  const auto& name = parsed->name;
  using queues::key_kind;
  if (parsed->kind == key_kind::claim && now == nullptr)
    changes_.claims_ended[name] = before.value().create_revision;
  else if (parsed->kind == key_kind::done && now != nullptr)
    changes_.done[name] = now->view().substr(0, now->view().find(' '));
  else if (parsed->kind == key_kind::failed && now != nullptr)
    changes_.dead_lettered.insert(name);
  else if (parsed->kind == key_kind::schedule && before && now != nullptr)
    changes_.occurrences.push_back(queues::scheduled_job_name(
      name, queues::parse_schedule_record(before->value.view()).value().due_ms));
  else if (parsed->kind == key_kind::waiting && now == nullptr)
    changes_.removed.insert(name);
  else if (parsed->kind == key_kind::waiting && !before)
    changes_.added.insert(name);
}

const std::vector<std::string>& queue_checker::faults() {
  check_revision();
  return faults_;
}

void queue_checker::check_revision() {
  for (const auto& [name, token] : changes_.done) {
    const auto claim = changes_.claims_ended.find(name);
    if (claim == changes_.claims_ended.end() || std::to_string(claim->second.value) != token)
      fail(name, "is recorded under the token " + token + ", which isn't that of its claim");
    if (changes_.removed.count(name) == 0)
      fail(name, "is done, and was removed before or still waits");
    if (!done_.insert(name).second)
      fail(name, "is done twice");
  }
  for (const auto& name : changes_.removed)
    if (changes_.done.count(name) + changes_.dead_lettered.count(name) != 1)
      fail(name, "is removed without exactly one outcome");
  for (const auto& name : changes_.added)
    if (!added_.insert(name).second)
      fail(name, "is added twice");
  for (const auto& name : changes_.occurrences)
    if (changes_.added.count(name) == 0)
      fail(name, "isn't added when its schedule advances");
  changes_ = {};
}

void queue_checker::fail(const std::string& name, const std::string& fault) {
  faults_.push_back(name + ' ' + fault + ", at revision " + std::to_string(revision_.value));
}

} // namespace quorate::sim
