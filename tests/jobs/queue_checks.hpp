// What a store's history says of a queue: whatever happened to its processes, no job may have been
// lost on the way, none recorded twice or under an old claim, and no turn of a schedule left out.
//
// The results of jobs have to be the tokens that they were done under. Schedules have to make up
// for all turns, and keep their rule.
#pragma once

#include "runtime/jobs/keys.hpp"
#include "runtime/kv/store.hpp"

#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::jobs {

class queue_judge {
public:
  explicit queue_judge(std::string_view queue) : keys_(queue) {
    // nop
  }

  /// The next event of the store. `now` null: the key was erased.
  void note(const std::string& key, revision at, const std::optional<kv::record>& before,
            const shared_bytes* now);
  /// Everything that is wrong so far, a sentence each. All events of a revision are noted.
  const std::vector<std::string>& faults();

private:
  /// What one write has changed, by the names of jobs.
  struct changed_jobs {
    std::set<std::string> added;
    std::set<std::string> taken_out;
    std::map<std::string, std::string> done; ///< With the token that they were done under.
    std::map<std::string, revision> claims_ended;
    /// Of schedules that have moved on from there.
    std::vector<std::pair<std::string, std::uint64_t>> turns;
  };

  void judge();
  void fail(const std::string& name, const std::string& how);

  const queue_keys keys_;
  const kv::key_range has_done_ = keys_.all_done();
  const kv::key_range has_failed_ = keys_.all_failed();
  const kv::key_range has_jobs_ = keys_.all();
  const kv::key_range has_claims_ = keys_.claims();
  revision at_{};
  changed_jobs now_;
  std::set<std::string> added_;
  std::set<std::string> done_;
  std::vector<std::string> faults_;
};

/// Of a store that has its whole history. O(events).
std::vector<std::string> faults_in(const kv::store& x, std::string_view queue);

} // namespace quorate::jobs
