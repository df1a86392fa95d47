#include "runtime/recover/comparison.hpp"

#include "runtime/base/check.hpp"

#include <algorithm>
#include <cstddef>
#include <string_view>
#include <tuple>
#include <utility>

namespace quorate::recover {

namespace {

constexpr std::string_view voter_state_label = "member/voter";

bool is_usable(const survivor& x) noexcept {
  return x.unusable.code == errc::none;
}

/// Returns true if the disk records a cluster id. A disk without a cluster id can't be compared
/// with other disks.
bool has_cluster_id(const survivor& x) noexcept {
  return static_cast<bool>(x.cluster);
}

void append_identity_conflicts(const survivor& a, const survivor& b,
                               std::vector<std::string>& objections) {
  const auto both = a.directory + " and " + b.directory;
  if (a.cluster != b.cluster) {
    objections.push_back(both + " are of two clusters, with the fingerprints "
                         + to_string(a.cluster) + " and " + to_string(b.cluster) + '.');
    return;
  }
  if (a.storage == b.storage)
    objections.push_back(both + " are copies of one storage, " + to_string(a.storage)
                         + ": keep the copy that was used last.");
  else if (a.id == b.id)
    objections.push_back(both + " are two storages of one node, " + to_string(a.id)
                         + ": only one of them was ever registered with that id.");
}

bool has_majority(const std::vector<named_node>& voters, const report& findings) {
  const auto left = std::count_if(
    voters.begin(), voters.end(), [&findings](const named_node& voter) {
      return std::any_of(findings.survivors.begin(), findings.survivors.end(),
                         [&voter](const survivor& x) { return is_usable(x) && x.id == voter.id; });
    });
  return static_cast<std::size_t>(left) > voters.size() / 2;
}

} // namespace

bool has_newer_log(const survivor& a, const survivor& b) noexcept {
  const bool a_votes = a.position == voter_state_label;
  const bool b_votes = b.position == voter_state_label;
  return std::tie(b.last_term, b.last, b_votes, b.commit, a.id)
         < std::tie(a.last_term, a.last, a_votes, a.commit, b.id);
}

report compare_survivors(std::vector<survivor> survivors) {
  report out;
  out.survivors = std::move(survivors);
  const auto& disks = out.survivors;
  for (std::size_t i = 0; i < disks.size(); ++i)
    for (std::size_t k = i + 1; k < disks.size(); ++k)
      if (has_cluster_id(disks[i]) && has_cluster_id(disks[k]))
        append_identity_conflicts(disks[i], disks[k], out.objections);
  if (!out.objections.empty())
    return out;
  for (std::size_t i = 0; i < disks.size(); ++i)
    if (is_usable(disks[i]) && (!out.newest || has_newer_log(disks[i], disks[*out.newest])))
      out.newest = i;
  // A directory that only needs more memory must not lose against an older directory.
  for (const auto& each : disks)
    if (out.newest && each.unusable.code == errc::memory_full
        && has_newer_log(each, disks[*out.newest]))
      out.newest.reset();
  return out;
}

bool has_surviving_majority(const report& findings) {
  QUORATE_CHECK(findings.newest.has_value());
  const auto& newest = findings.survivors[*findings.newest];
  return has_majority(newest.voters, findings)
         && (newest.outgoing.empty() || has_majority(newest.outgoing, findings));
}

} // namespace quorate::recover
