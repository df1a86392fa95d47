#include "tests/sim/job_checks.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/violation.hpp"

#include <algorithm>

namespace quorate::sim {

std::string job_checks::value_of(const std::string& name) {
  return "of " + name.substr(0, name.find('@')); // Turns have that of their schedule.
}

void job_checks::begins(const std::string& process, const jobs::queue_worker::started_job& what) {
  const auto claim = log_.store().find(what.claim, what.token);
  require(claim && claim->created == what.token && claim->value.view() == process,
          "a job begins once it is claimed", what.name, "process", process, "token",
          what.token.value);
  require(what.value == value_of(what.name), "a job begins with its value", what.name, what.value);
  auto& tokens = tokens_[what.name];
  tokens.insert(what.token);
  situations_.hit(tokens.size() == 1 ? situation::job_begun : situation::job_begun_again);
  if (what.name.find('@') != std::string::npos)
    situations_.hit(situation::job_of_a_turn);
}

void job_checks::follow() {
  const auto& store = log_.store();
  for (; seen_ < store.events().size(); ++seen_) {
    const auto& x = store.events()[seen_];
    const auto now = store.find(x.key, x.at);
    judge_.note(x.key, x.at, store.find(x.key, revision{x.at.value - 1}),
                now ? &now->value : nullptr);
  }
  for (const auto& fault : judge_.faults())
    require(false, "a job is added once, and stays until it is recorded under its claim", fault);
}

std::size_t job_checks::left() const {
  const jobs::queue_keys keys{queue_name};
  const auto& all = log_.store().now();
  return static_cast<std::size_t>(std::count_if(
    all.begin(), all.end(), [jobs = keys.all(), claims = keys.claims()](const auto& each) {
      return kv::in(jobs, each.first) || kv::in(claims, each.first);
    }));
}

} // namespace quorate::sim
