// Stands in for the other sets and the queues of a `testing::durable_set`: records what they
// receive, and writes the replies that a host or the leader would write.
//
// Thread safety: not thread-safe.
#pragma once

#include "quorate/testing/durable_set.hpp"
#include "actors/durable/test_store.hpp"
#include "runtime/base/random.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/kv/envelope.hpp"

#include <string>
#include <vector>

namespace quorate::api {

class test_peers {
public:
  test_peers(const std::string& set, test_store& store) : set_(set), keys_(set), store_(store) {
    // nop
  }

  /// Records the messages and jobs among the keys that a transaction has created.
  void receive(const std::vector<kv::record>& created);
  /// Adds a message to the inbox of the entity `key`.
  void send(const std::string& key, kv::envelope message);
  /// Implements `durable_set::reply`. A successful `outcome` is a tagged value.
  result<void> reply(const std::string& key, const testing::durable_set_base::message_type& type,
                     const result<std::string>& outcome, const std::string& sender);

  std::vector<testing::sent_message<std::string>> messages;
  std::vector<testing::sent_message<std::string>> jobs;
  std::vector<kv::envelope> replies; ///< To entities of other sets.

private:
  struct question {
    std::string store_key; ///< The key in the receiver's inbox, or the job's `asked_key`.
    std::string asker;
    kv::envelope reply; ///< Lacks only the outcome.
  };

  void receive_jobs(const std::vector<kv::record>& created);
  void receive_messages(const std::vector<kv::record>& created);
  bool is_open(const question& asked) const;
  std::vector<question>::iterator find_question(const std::string& key, const std::string& tag,
                                                const std::string& sender);
  void end_job(const question& asked, const result<std::string>& outcome);

  const std::string set_;
  const durable::set_keys keys_;
  test_store& store_;
  base::random rng_{1};
  std::vector<question> unanswered_; ///< Oldest first.
};

} // namespace quorate::api
