// Parks the requests and questions whose handlers wait, wakes them, and ends their waits (ADR 51).
//
// A change wakes all waiters of its entity. They run in one order, by `waiter_age`, and before
// everything that hasn't waited. Woken requests are at the front of the mailbox, and woken
// questions are due in `parked_questions`.
//
// A handler may put its waiter in a *line*. A change then wakes only the line's oldest request and
// its oldest question. When such a waiter leaves the line, the next is woken.
//
// | A wait ends by                                      | A request gets | A question gets |
// |-----------------------------------------------------|----------------|-----------------|
// | A timeout, a stop, a lost caller, or a hand-off     | `not_ready`    |                 |
// | The asker's timeout, cancellation or erasure        |                | `key_absent`    |
// | The erasure or removal of the entity                | `key_absent`   | `key_absent`    |
//
// Thread safety: not thread-safe. Complexity: O(log waiters) per waiter that is parked or woken.
#pragma once

#include "runtime/durable/mailboxes.hpp"
#include "runtime/durable/outbox.hpp"
#include "runtime/durable/waiting_requests.hpp"

#include <cstddef>
#include <cstdint>
#include <functional>
#include <list>
#include <string>

namespace quorate::durable {

class waiters {
public:
  struct settings {
    const std::string& set;
    std::size_t count_max = 0; ///< The requests, and likewise the questions, of one entity.
    std::size_t request_bytes_max = 0;
  };
  /// The methods of `engine` with these names.
  struct callbacks {
    std::function<activation*(const address&)> find; ///< Returns null unless the entity is active.
    std::function<activation&(const address&)> activate;
    std::function<void(activation&)> advance;
    std::function<void(activation&, change_set)> stage;
  };

  /// All references must outlive this object.
  waiters(settings options, const delivery_clock& clock, mailboxes& tasks, outbox& messages,
          effects& output, callbacks host);

  // -- The first task of the mailbox, which these methods may remove.

  /// `seen` is the newest revision whose removals the request can't have waited for.
  void park_request(activation& entity, const handler_result& outcome, revision seen,
                    bool is_draining);
  void park_question(activation& entity, const handler_result& outcome);
  /// Ends the task's wait, or the waits that the task withdraws, if that is due. Returns false if
  /// the task needs its handler. A request must have no stored reply.
  bool settle_request(activation& entity);
  bool settle_delivery(activation& entity);
  /// Returns whether the first request has been woken, and is older than the question, if any.
  static bool is_request_next(const activation& entity,
                              const parked_questions::due_question* question);

  // -- Changes of an entity. The caller advances an entity that it passes.

  /// Adds the `erasure_notice` to a handler's erasure, if any question has to be ended.
  void add_erasure_notice(activation& entity, change_set& changes);
  /// Wakes the first request of a line, if it is stale, and is the next request to run. Must
  /// precede each choice of the entity's next task.
  void advance_lines(activation& entity);
  /// Follows the staging of a task with changes. `is_visible`: a handler can see them.
  void on_staged(activation& entity, const task& staged, bool is_visible);
  /// Follows the return of the staged requests to the mailbox.
  void on_rolled_back(activation& entity);
  void on_edited(const address& location);
  void on_removed(const address& location, revision removal);

  // -- Callers and time.

  void stop(const address& location, const waiter_id& waiter);
  /// Returns false unless the call is an attempt to wait.
  bool cancel(const address& location, call_id call);
  void end_all(std::uint32_t shard);
  /// Ends or wakes the requests whose time has come.
  void resume_due();

  const waiting_requests& sleeping() const noexcept {
    return sleeping_;
  }
  std::uint64_t refused_total() const noexcept {
    return refused_total_;
  }

private:
  static error too_many_error(const char* limit);
  static error erased_error();
  static std::uint64_t rerun_ms(const activation& entity, const handler_result& outcome);

  void resume(activation& entity, std::list<task> woken);
  void end(const address& location, task request);
  void end_first(activation& entity, error reason);
  void end_sleeping_attempts(const address& location, const std::string& idempotency_key);
  template <class Predicate>
  bool end_admitted(const address& location, Predicate is_selected);

  // -- waiters_questions.cpp
  void fail_question(activation& entity, const std::string& inbox_key, const delivery& question,
                     const error& reason, change_set& changes);

  const settings options_;
  const set_keys keys_;
  const delivery_clock& clock_;
  mailboxes& mailboxes_;
  outbox& outbox_;
  effects& effects_;
  const callbacks host_;
  waiting_requests sleeping_;
  std::uint64_t last_order_ = 0;
  std::uint64_t refused_total_ = 0;
};

} // namespace quorate::durable
