// A process's part in a queue: it claims jobs of the shards that it holds, has them done, and
// records what came of them.
//
//   waiting -> claimed -> (its user works) -> done, or failed, or waiting again
//
// A claim is a key on the process's lease, so it goes with the process, and the job waits again.
// What is recorded needs the claim that it was done under: so each job is done once, as far as
// records tell, though its work may have been begun twice. Every step follows from what the store
// has, never from an answer alone: one that is lost changes nothing but the time.
//
// Whoever has jobs and no free hands says so, and processes without jobs claim some of them, too.
//
// Thread safety: none; one owner. Complexity: O(log jobs) an event.
#pragma once

#include "quorate/result.hpp"
#include "quorate/types.hpp"
#include "runtime/base/random.hpp"
#include "runtime/client/range_copies.hpp"
#include "runtime/jobs/keys.hpp"
#include "runtime/jobs/schedule_rule.hpp"
#include "runtime/work/keys.hpp"
#include "runtime/work/request.hpp"

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <utility>
#include <vector>

namespace quorate::jobs {

struct worker_options {
  std::string queue;
  std::string process;
  std::size_t at_a_time = 1;
  std::uint32_t attempts_max = 10; ///< Then the job is put aside.
  std::uint64_t first_pause_ms = 1'000;
  std::uint64_t longest_pause_ms = 600'000;
  std::uint64_t kept_ms = 600'000;        ///< How long the names of jobs that were done are known.
  zone_source zones;                      ///< For schedules.
  std::uint32_t shards = shards_of_queue; ///< The simulator has fewer.
};

/// Names a job's work under one claim.
using work_id = strong<struct work_id_tag, std::uint64_t>;

class queue_worker {
public:
  queue_worker(worker_options how, base::random rng);

  // -- its process --------------------------------------------------------------------------------

  /// None: the process has lost its lease, and all claims with it.
  void on_lease(lease_id lease, std::uint64_t now_ms);
  /// From now on it claims jobs of that shard. `token`: since when the process holds it.
  void begin(std::uint32_t shard, revision token);
  /// Jobs that it has claimed stay its own.
  void end(std::uint32_t shard);
  /// It claims nothing more.
  void drain() noexcept {
    drains_ = true;
  }
  /// Everything that it has claimed is recorded.
  bool is_drained() const noexcept {
    return drains_ && working_.empty() && results_.empty() && unclear_.empty() && !exchange_;
  }

  // -- its user -----------------------------------------------------------------------------------

  /// What its worker has made of a job: an error, or what is to be recorded.
  void finished(work_id which, result<std::string> outcome);

  // -- the cluster --------------------------------------------------------------------------------

  using request_id = strong<struct job_request_tag, std::uint64_t>;
  void answered(request_id which, work::answer what, std::uint64_t now_ms);
  void on_news(kv::watch_id which, client_side::watch_news what);

  // -- effects ------------------------------------------------------------------------------------

  struct started_job {
    work_id id{};
    revision token{}; ///< Since when it is claimed: later claims of the same job are higher.
    std::string name;
    std::string value;
    std::uint32_t attempts = 0; ///< Before this one.
    std::string claim;          ///< The key.
  };
  struct effects {
    std::vector<std::pair<request_id, work::request>> requests;
    std::vector<kv::watch_begin> begun;
    std::vector<kv::watch_id> ended;
    std::vector<started_job> started;
    std::vector<work_id> lost; ///< Somebody else may do them now, or nobody is to.
  };
  /// `wall_ms`: since 1970, by this machine's clock, which says what is due.
  effects take_effects(std::uint64_t now_ms, std::uint64_t wall_ms);
  /// When to call it again if nothing happens: by `now_ms`, and by `wall_ms`.
  std::uint64_t due_ms() const;
  std::uint64_t due_wall_ms() const;

private:
  enum class copied { jobs, claims, busy };
  using copy_name = std::pair<std::uint32_t, copied>;

  struct job {
    std::uint32_t shard = 0;
    std::int32_t priority = 0;
    std::uint64_t due_ms = 0;
    revision created{};
    revision modified{};
  };
  struct known_claim {
    revision since{};
    lease_id by{};
  };
  struct timer {
    std::uint32_t shard = 0;
    revision modified{};
    timer_record what;
    std::optional<schedule_rule> rule; ///< None: nobody here understands it.
    bool takes_all = false;            ///< Turns that were missed, and not only the last.
  };
  struct turn {
    std::string of;
    timer_record next;
  };
  /// The first one of all is the next.
  using place = std::tuple<std::int64_t, revision, std::string>;

  struct claimed_job {
    revision token{};
    std::string name;
    std::uint32_t shard = 0;
    job_record what;
    bool is_lost = false;
  };
  struct result_of_job {
    claimed_job of;
    result<std::string> outcome;
  };
  /// A transaction that is under way.
  struct exchange {
    std::vector<result_of_job> recorded;
    std::vector<std::string> released;
    std::vector<turn> turns;
    std::vector<std::pair<std::string, job>> claimed;
    std::optional<std::string> said_busy;
    lease_id by{};
  };
  /// Names of finished jobs hang on a lease that nobody keeps alive, so nobody has to erase them.
  struct markers {
    lease_id lease{};
    std::size_t count = 0;
    std::uint64_t until_ms = 0; ///< Afterwards there is another one.
  };

  void on_change(copy_name of, const client_side::range_copies<copy_name>::changes& news);
  void on_waiting(std::uint32_t shard, const std::string& name,
                  const std::optional<kv::record>& now);
  void on_timer(std::uint32_t shard, const std::string& name, const std::optional<kv::record>& now);
  void on_busy();
  void take_out(const std::string& name);
  void forget(const std::string& key);
  void sort_in(const std::string& name);
  void give_up(const std::string& name);
  void settle(std::uint32_t shard);
  void wake_delayed(std::uint64_t wall_ms);
  std::optional<kv::txn> next_exchange(std::uint64_t wall_ms);
  bool wants_markers(std::uint64_t now_ms) const;
  kv::txn_block record_of(const result_of_job& x, std::uint64_t wall_ms);
  kv::txn_block claim_of(const std::string& name, const job& x) const;
  void add_turn(const std::string& name, const timer& x, std::uint64_t wall_ms, exchange& asked,
                kv::txn& to);
  std::string busy_shards(std::uint64_t wall_ms);
  void visit_shards();
  std::size_t free_hands() const noexcept {
    return how_.at_a_time - std::min(how_.at_a_time, working_.size());
  }
  void on_exchanged(exchange asked, const kv::change_result& done);
  void on_claimed(const std::string& name, const job& x, const kv::block_done& done, revision at);
  void start(const std::string& name, const job& x, revision token);
  bool works_on(const std::string& name, revision token) const;
  void lose(work_id which, claimed_job& x);
  request_id next_id() {
    return request_id{++last_id_};
  }

  const worker_options how_;
  const queue_keys keys_;
  const work::shard_keys shards_;
  base::random rng_;
  lease_id lease_{};
  bool drains_ = false;
  std::map<std::uint32_t, revision> held_;
  client_side::range_copies<copy_name> copies_;
  work::request_pace reads_;
  std::map<request_id, copy_name> reading_;

  std::map<std::string, job> jobs_;           ///< Of held shards.
  std::map<std::string, known_claim> claims_; ///< Likewise, of whomever.
  std::set<std::string> own_;                 ///< Jobs that this process claims, does or records.
  /// What it has recorded and the copies don't show yet, by shard.
  std::map<std::uint32_t, std::set<std::pair<revision, std::string>>> settling_;
  std::set<place> ready_;
  std::set<std::pair<std::uint64_t, std::string>> delayed_;

  std::map<std::string, timer> timers_;
  std::set<std::pair<std::uint64_t, std::string>> turns_; ///< By their time.

  std::set<std::uint32_t> visited_; ///< Shards of others that have no free hands.
  std::set<std::uint32_t> offered_; ///< Those that there are.
  std::string said_busy_;           ///< As the store has it.
  std::uint64_t full_since_ms_ = 0; ///< Jobs wait here, and nobody is free; 0: that isn't so.

  std::map<work_id, claimed_job> working_; ///< Until its user is done with them.
  std::vector<result_of_job> results_;
  /// Jobs that it may have claimed: whether it has, it wasn't told. With their shard.
  std::map<std::string, std::uint32_t> unclear_;
  work::request_pace pace_;
  std::optional<std::pair<request_id, exchange>> exchange_;
  markers markers_;
  std::optional<request_id> grant_;
  std::vector<started_job> started_;
  std::uint64_t started_ms_ = 0; ///< When the last ones were.
  /// Jobs have just begun. Many end at once, and are recorded together with those that did before.
  bool may_end_soon_ = false;
  std::vector<work_id> lost_;
  std::uint64_t wall_ms_ = 0; ///< As it was last told.
  std::uint64_t last_id_ = 0;
};

} // namespace quorate::jobs
