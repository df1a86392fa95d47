// Sends the outcome of a job to the durable entity that has asked for the job (ADR 46).
//
// The asker writes the key `_quorate/1/entities/SET/asked/QUEUE/NAME` in the transaction that adds
// the job. A worker's role can't change that key. The leader replaces the key by a message in an
// inbox of the same set: together with the job's outcome or, if a client has ended the job, in its
// next entry. The asker cancels a running job by writing the key again.
//
// Thread safety: not thread-safe. Complexity: O(log asked jobs) per changed key.
#pragma once

#include "runtime/kv/store.hpp"
#include "runtime/queues/agenda.hpp"
#include "runtime/queues/transitions.hpp"

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

namespace quorate::queues {

/// The leader's index of one queue's asked jobs.
class job_replies {
public:
  void on_asked_key_changed(const parsed_key& key, const kv::key_version& now);
  void on_job_changed(const std::string& name);

  /// Returns the asker of the job that was added at the revision `created`.
  std::optional<job_asker> find_asker(const kv::store& store, const std::string& name,
                                      revision created) const;

  bool is_check_due(std::uint64_t wall_ms) const noexcept {
    return check_times_.has_due_entry(wall_ms);
  }
  /// Checks the job that is due first. Adds its reply to `batch` if the job has ended, or its
  /// removal if the job is cancelled and isn't running.
  void check_next(const kv::store& store, const job_write_context& context, txn_builder& batch);

  /// Returns the names of the jobs that their askers have cancelled while they were running.
  const std::set<std::string>& cancelled_jobs() const noexcept {
    return cancelled_;
  }
  bool empty() const noexcept {
    return asked_.empty();
  }

private:
  /// Each job's name with its asker's key. A job has one such key, unless a key is forged.
  using asked_set = std::set<std::pair<std::string, std::string>>;

  std::pair<asked_set::const_iterator, asked_set::const_iterator> keys_of(
    const std::string& name) const;

  asked_set asked_;
  std::set<std::string> cancelled_;
  agenda check_times_;
};

} // namespace quorate::queues
