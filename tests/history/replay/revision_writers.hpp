// Determines which request produced each revision, from replies and observed values.
#pragma once

#include "tests/history/replay/txn_history.hpp"

#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

namespace quorate::history {

constexpr std::uint64_t empty_store_revision = 1;

/// Formats a request like `line 7 (txn of client 2, revision 9)`.
std::string describe_request(const request& req);

/// Throws a `refutation` with the reason and the offending line numbers.
[[noreturn]] void throw_refutation(const std::string& reason, std::vector<std::uint32_t> lines);

class revision_writers {
public:
  /// Throws a `refutation` if two observations contradict each other.
  explicit revision_writers(const txn_history& recorded);

  std::uint64_t last_revision = empty_store_revision; ///< The highest observed revision.
  /// The index of the request that produced each revision; `nothing` if not yet known.
  std::vector<std::uint32_t> writer_by_revision;
  /// For each revision, the requests that reported it but are not known to have produced it.
  std::vector<std::vector<std::uint32_t>> requests_by_reply_revision;
  /// Writes with an unknown outcome whose values were never observed.
  std::vector<std::uint32_t> unobserved_writes;
  /// The watch notifications for each revision.
  std::unordered_map<std::uint64_t, std::vector<std::pair<const watch*, const watch_notification*>>>
    notifications_by_revision;

private:
  void find_last_revision();
  void index_writers_by_value();
  void record_observed_values();
  void record_observed_value(const entry& observed, std::uint32_t line);
  void set_writer(std::uint64_t revision, std::uint32_t writer);

  const txn_history& history_;
  std::unordered_map<std::string, std::uint32_t> writer_by_value_;
  /// For each request, the revision at which its written values were observed; zero if they never
  /// were.
  std::vector<std::uint64_t> observed_revision_by_request_;
};

} // namespace quorate::history
