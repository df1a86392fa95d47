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

void print_report_line(const std::string& text) {
  std::fputs((text + '\n').c_str(), stdout);
  std::fflush(stdout);
}

queue_witness::queue_witness(std::string queue)
  : jobs_("_quorate/1/jobs/" + queue + '/'),
    claims_("_quorate/1/claims/" + queue + '/') {
  // nop
}

/// The range also covers unrelated keys between the two prefixes.
quorate::key_range queue_witness::keys() const {
  return {claims_, quorate::prefix(jobs_).to};
}

void queue_witness::on_update(const quorate::watch_update& update) {
  for (const auto& each : update.events)
    record_event(each);
  if (!update.complete)
    return;
  check_write();
  for (const auto& each : std::exchange(faults_, {}))
    print_report_line("wrong: " + each + ", at revision " + std::to_string(update.at.value));
  for (const auto& [name, token] : current_write_.done)
    print_report_line("done " + name);
  current_write_ = {};
}

void queue_witness::record_event(const quorate::key_event& event) {
  const auto& key = event.now.key;
  const auto name = last_part(key);
  if (begins_with(key, claims_)) {
    if (event.erased && event.before && !begins_with(key, claims_ + "busy/"))
      current_write_.claims_ended[name] = std::to_string(event.before->created.value);
  } else if (!begins_with(key, jobs_)) {
    return;
  } else if (begins_with(key, jobs_ + "done/")) {
    if (event.erased) // Results expire after ten minutes.
      return;
    current_write_.done[name] = event.now.value.substr(0, event.now.value.find(' '));
    if (!ever_done_.insert(name).second)
      faults_.push_back(name + " is done once more");
  } else if (key.find("/waiting/") != std::string::npos) {
    if (event.erased)
      current_write_.removed.insert(name);
    else if (event.now.version == 1 && !ever_added_.insert(name).second)
      faults_.push_back(name + " is added once more");
  } else if (begins_with(key, jobs_ + "failed/")) {
    faults_.push_back(name + " is put aside");
  }
}

void queue_witness::check_write() {
  for (const auto& [name, token] : current_write_.done) {
    const auto claim = current_write_.claims_ended.find(name);
    if (claim == current_write_.claims_ended.end() || claim->second != token)
      faults_.push_back(
        name + " is recorded under the token " + token + ", and its claim is "
        + (claim != current_write_.claims_ended.end() ? claim->second : "another one"));
    if (current_write_.removed.count(name) == 0)
      faults_.push_back(name + " is done, and still waits");
  }
  for (const auto& name : current_write_.removed)
    if (current_write_.done.count(name) == 0)
      faults_.push_back(name + " is taken out without a result");
}
