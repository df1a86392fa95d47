#include "tests/queues/queue_witness.hpp"

#include <cstdio>
#include <utility>

namespace {

std::string last_part(const std::string& key) {
  return key.substr(key.rfind('/') + 1);
}

bool begins_with(const std::string& text, const std::string& with) {
  return text.compare(0, with.size(), with) == 0;
}

} // namespace

void say_line(const std::string& text) {
  std::fputs((text + '\n').c_str(), stdout);
  std::fflush(stdout);
}

queue_witness::queue_witness(std::string queue)
  : jobs_("_quorate/1/jobs/" + queue + '/'),
    claims_("_quorate/1/claims/" + queue + '/') {
  // nop
}

/// Keys of others lie between them.
quorate::key_range queue_witness::keys() const {
  return {claims_, quorate::prefix(jobs_).to};
}

void queue_witness::see(const quorate::watch_update& x) {
  for (const auto& each : x.events)
    note(each);
  if (!x.complete)
    return;
  judge();
  for (const auto& each : std::exchange(faults_, {}))
    say_line("wrong: " + each + ", at revision " + std::to_string(x.at.value));
  for (const auto& [name, token] : now_.done)
    say_line("done " + name);
  now_ = {};
}

void queue_witness::note(const quorate::key_event& x) {
  const auto& key = x.now.key;
  const auto name = last_part(key);
  if (begins_with(key, claims_)) {
    if (x.erased && x.before && !begins_with(key, claims_ + "busy/"))
      now_.claims_ended[name] = std::to_string(x.before->created.value);
  } else if (!begins_with(key, jobs_)) {
    return;
  } else if (begins_with(key, jobs_ + "done/")) {
    if (x.erased) // After ten minutes.
      return;
    now_.done[name] = x.now.value.substr(0, x.now.value.find(' '));
    if (!ever_done_.insert(name).second)
      faults_.push_back(name + " is done once more");
  } else if (key.find("/waiting/") != std::string::npos) {
    if (x.erased)
      now_.taken_out.insert(name);
    else if (x.now.version == 1 && !ever_added_.insert(name).second)
      faults_.push_back(name + " is added once more");
  } else if (begins_with(key, jobs_ + "failed/")) {
    faults_.push_back(name + " is put aside");
  }
}

void queue_witness::judge() {
  for (const auto& [name, token] : now_.done) {
    const auto claim = now_.claims_ended.find(name);
    if (claim == now_.claims_ended.end() || claim->second != token)
      faults_.push_back(name + " is recorded under the token " + token + ", and its claim is "
                        + (claim != now_.claims_ended.end() ? claim->second : "another one"));
    if (now_.taken_out.count(name) == 0)
      faults_.push_back(name + " is done, and still waits");
  }
  for (const auto& name : now_.taken_out)
    if (now_.done.count(name) == 0)
      faults_.push_back(name + " is taken out without a result");
}
