#include "tests/jobs/queue_checks.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/records.hpp"

namespace quorate::jobs {

void queue_judge::note(const std::string& key, revision at, const std::optional<kv::record>& before,
                       const shared_bytes* now) {
  if (at != at_)
    judge();
  at_ = at;
  const auto name = queue_keys::name_in(key).value_or("");
  if (kv::in(has_claims_, key)) {
    if (now == nullptr)
      now_.claims_ended[name] = before.value().created;
  } else if (kv::in(has_done_, key)) {
    if (now != nullptr)
      now_.done[name] = now->view();
  } else if (kv::in(has_failed_, key)) {
    fail(name, "is put aside");
  } else if (kv::in(has_jobs_, key) && queue_keys::is_timer(key)) {
    const auto timer = before && now != nullptr ? read_timer(before->value.view()) : std::nullopt;
    if (timer)
      now_.turns.emplace_back(name, timer->due_ms);
  } else if (kv::in(has_jobs_, key)) {
    if (now == nullptr)
      now_.taken_out.insert(name);
    else if (!before)
      now_.added.insert(name);
  }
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
    if (now_.taken_out.count(name) == 0)
      fail(name, "is done, and was taken out before or still waits");
    if (!done_.insert(name).second)
      fail(name, "is done once more");
  }
  for (const auto& name : now_.taken_out)
    if (now_.done.count(name) == 0)
      fail(name, "is taken out without a result");
  for (const auto& name : now_.added)
    if (!added_.insert(name).second)
      fail(name, "is added once more");
  for (const auto& [timer, due_ms] : now_.turns)
    if (const auto name = job_of_turn(timer, due_ms); now_.added.count(name) == 0)
      fail(name, "isn't added when its schedule moves on");
  now_ = {};
}

void queue_judge::fail(const std::string& name, const std::string& how) {
  faults_.push_back(name + ' ' + how + ", at revision " + std::to_string(at_.value));
}

std::vector<std::string> faults_in(const kv::store& x, std::string_view queue) {
  queue_judge judge{queue};
  const auto& events = x.events();
  for (auto next = events.first(); next != events.end(); ++next) {
    const auto& event = events.at(next);
    const auto& key = event.key->first;
    const auto now = events.after(next).value.bytes();
    judge.note(key, event.at,
               event.before ? std::optional{kv::record_of(key, event.before)} : std::nullopt,
               event.erased ? nullptr : &now);
  }
  return judge.faults();
}

} // namespace quorate::jobs
