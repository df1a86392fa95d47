// Stands in for the other sets and the queues of a `testing::durable_testbed`: records what
// they receive, and writes the replies that a host or the leader would write.
//
// Thread safety: not thread-safe.
#pragma once

#include "quorate/testing/durable_testbed.hpp"
#include "actors/durable/test_workers.hpp"
#include "runtime/base/random.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/kv/envelope.hpp"

#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::api {

class test_peers {
public:
  using address = std::pair<std::string, std::string>; ///< An entity's set and key.

  /// The references must outlive this object. `sets` are the hosted sets.
  test_peers(const std::set<std::string>& sets, const test_workers& workers, test_store& store)
    : sets_(sets),
      workers_(workers),
      store_(store) {
    // nop
  }

  /// Records the messages and jobs among the keys that a transaction has created.
  void receive(const std::vector<kv::record>& created);
  /// Adds a message to the inbox of an entity.
  void send(std::string_view set, const std::string& key, kv::envelope message);
  /// Implements `durable_testbed::reply`. A successful `outcome` is a tagged value.
  result<void> reply(const address& asker, const detail::request_type& type,
                     const result<std::string>& outcome, const std::string& sender);

  std::vector<testing::sent_message<std::string>> messages;
  std::vector<testing::sent_message<std::string>> jobs;
  std::vector<kv::envelope> replies; ///< To entities of other sets.

private:
  struct question {
    std::string store_key; ///< The key in the receiver's inbox, or the job's `asked_key`.
    address asker;
    kv::envelope reply; ///< Lacks only the outcome.
  };

  void receive_jobs(const std::vector<kv::record>& created);
  void receive_messages(const std::vector<kv::record>& created);
  bool is_open(const question& asked) const;
  std::vector<question>::iterator find_question(const address& asker, const std::string& tag,
                                                const std::string& sender);
  void end_job(const question& asked, const result<std::string>& outcome);

  const std::set<std::string>& sets_;
  const test_workers& workers_;
  test_store& store_;
  base::random rng_{1};
  std::vector<question> unanswered_; ///< Oldest first.
};

} // namespace quorate::api
