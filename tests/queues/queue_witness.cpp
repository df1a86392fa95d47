#include "tests/queues/queue_witness.hpp"

#include <cstdio>
#include <utility>

namespace {

std::string last_path_segment(const std::string& key) {
  return key.substr(key.rfind('/') + 1);
}

bool begins_with(const std::string& text, const std::string& with) {
  return text.compare(0, with.size(), with) == 0;
}

} // namespace

void print_report_line(const std::string& text) {
  std::fputs((text + '\n').c_str(), stdout);
  static_cast<void>(std::fflush(stdout));
}

queue_witness::queue_witness(const std::string& queue)
  : jobs_prefix_("_quorate/1/jobs/" + queue + '/'),
    claims_prefix_("_quorate/1/claims/" + queue + '/') {
  // nop
}

/// The range also covers unrelated keys between the two prefixes.
quorate::key_range queue_witness::keys() const {
  return {claims_prefix_, quorate::prefix(jobs_prefix_).to};
}

void queue_witness::on_update(const quorate::watch_update& update) {
  for (const auto& each : update.events)
    record_event(each);
  if (!update.complete)
    return;
  check_write();
  for (const auto& each : std::exchange(violations_, {}))
    print_report_line("wrong: " + each + ", at revision " + std::to_string(update.at.value));
  for (const auto& [name, token] : current_write_.result_token_by_job)
    print_report_line("done " + name);
  current_write_ = {};
}

void queue_witness::record_event(const quorate::key_event& event) {
  const auto& key = event.now.key;
  const auto name = last_path_segment(key);
  if (begins_with(key, claims_prefix_)) {
    if (event.erased && event.before && !begins_with(key, claims_prefix_ + "busy/"))
      current_write_.released_claim_tokens[name] = std::to_string(event.before->created.value);
  } else if (!begins_with(key, jobs_prefix_)) {
    return;
  } else if (begins_with(key, jobs_prefix_ + "done/")) {
    if (event.erased) // Results expire after ten minutes.
      return;
    current_write_.result_token_by_job[name] = event.now.value.substr(0, event.now.value.find(' '));
    if (!all_completed_jobs_.insert(name).second)
      violations_.push_back(name + " is done once more");
  } else if (key.find("/waiting/") != std::string::npos) {
    if (event.erased)
      current_write_.removed_jobs.insert(name);
    else if (event.now.version == 1 && !all_added_jobs_.insert(name).second)
      violations_.push_back(name + " is added once more");
  } else if (begins_with(key, jobs_prefix_ + "failed/")) {
    violations_.push_back(name + " is put aside");
  }
}

void queue_witness::check_write() {
  for (const auto& [name, token] : current_write_.result_token_by_job) {
    const auto claim = current_write_.released_claim_tokens.find(name);
    if (claim == current_write_.released_claim_tokens.end() || claim->second != token)
      violations_.push_back(
        name + " is recorded under the token " + token + ", and its claim is "
        + (claim != current_write_.released_claim_tokens.end() ? claim->second : "another one"));
    if (current_write_.removed_jobs.count(name) == 0)
      violations_.push_back(name + " is done, and still waits");
  }
  for (const auto& name : current_write_.removed_jobs)
    if (current_write_.result_token_by_job.count(name) == 0)
      violations_.push_back(name + " is taken out without a result");
}
