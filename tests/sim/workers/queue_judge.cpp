#include "tests/sim/workers/queue_judge.hpp"

#include "runtime/queues/records.hpp"

namespace quorate::sim {

void queue_judge::note(const std::string& key, revision at, const std::optional<kv::record>& before,
                       const shared_bytes* now) {
  if (at != at_)
    judge();
  at_ = at;
  const auto parsed = queues::parse_key(key);
  if (!parsed)
    return;
  const auto& name = parsed->name;
  using queues::key_kind;
  if (parsed->kind == key_kind::claim && now == nullptr)
    now_.claims_ended[name] = before.value().created;
  else if (parsed->kind == key_kind::done && now != nullptr)
    now_.done[name] = now->view().substr(0, now->view().find(' '));
  else if (parsed->kind == key_kind::failed && now != nullptr)
    now_.dead_lettered.insert(name);
  else if (parsed->kind == key_kind::schedule && before && now != nullptr)
    now_.occurrences.push_back(
      queues::occurrence_name(name, queues::read_schedule(before->value.view()).value().due_ms));
  else if (parsed->kind == key_kind::waiting && now == nullptr)
    now_.removed.insert(name);
  else if (parsed->kind == key_kind::waiting && !before)
    now_.added.insert(name);
}

const std::vector<std::string>& queue_judge::faults() {
  judge();
  return faults_;
}

void queue_judge::judge() {
  for (const auto& [name, token] : now_.done) {
    const auto claim = now_.claims_ended.find(name);
    if (claim == now_.claims_ended.end() || std::to_string(claim->second.value) != token)
      fail(name, "is recorded under the token " + token + ", which isn't that of its claim");
    if (now_.removed.count(name) == 0)
      fail(name, "is done, and was removed before or still waits");
    if (!done_.insert(name).second)
      fail(name, "is done twice");
  }
  for (const auto& name : now_.removed)
    if (now_.done.count(name) + now_.dead_lettered.count(name) != 1)
      fail(name, "is removed without exactly one outcome");
  for (const auto& name : now_.added)
    if (!added_.insert(name).second)
      fail(name, "is added twice");
  for (const auto& name : now_.occurrences)
    if (now_.added.count(name) == 0)
      fail(name, "isn't added when its schedule advances");
  now_ = {};
}

void queue_judge::fail(const std::string& name, const std::string& fault) {
  faults_.push_back(name + ' ' + fault + ", at revision " + std::to_string(at_.value));
}

} // namespace quorate::sim
