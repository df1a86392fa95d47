// Which request made which revision, as far as answers and what was seen say so.
#pragma once

#include "tests/history/replay/account.hpp"

#include <cstdint>
#include <string>
#include <unordered_map>
#include <vector>

namespace quorate::history {

/// The first revision: the empty store's.
constexpr std::uint64_t empty_store_revision = 1;

/// `line 7 (txn of client 2, revision 9)`.
std::string describe_request(const request& req);

/// Throws a `refutation` of that text, with the lines.
[[noreturn]] void refute(const std::string& reason, std::vector<std::uint32_t> lines);

class writers {
public:
  /// Throws a `refutation` where two things that were seen exclude each other.
  explicit writers(const txn_history& recorded);

  std::uint64_t last = empty_store_revision; ///< The highest revision that anybody saw.
  std::vector<std::uint32_t> by_revision;    ///< By revision; `nothing`: it isn't known yet.
  /// By revision: what was answered at it, and isn't its writer for sure.
  std::vector<std::vector<std::uint32_t>> reported_by;
  std::vector<std::uint32_t> unobserved_writes; ///< Of unknown outcome, and no value of theirs was
                                                ///< seen.
  /// By revision: what the watches told of it.
  std::unordered_map<std::uint64_t, std::vector<std::pair<const watch*, const notification*>>>
    notifications_at;

private:
  void find_last_revision();
  void index_values();
  void observe_all();
  void observe(const entry& observed, std::uint32_t line);
  void set_writer(std::uint64_t revision, std::uint32_t writer);

  const txn_history& history_;
  std::unordered_map<std::string, std::uint32_t> writer_by_value_;
  std::vector<std::uint64_t> seen_at_; ///< By request: the revision of its values.
};

} // namespace quorate::history
