#include "runtime/base/succession.hpp"

#include "runtime/base/hash.hpp"

namespace quorate::base {

namespace {

/// Marks the op ids of restorations, "restore" as bytes: an operator's are drawn.
constexpr std::uint64_t restoration_mark = 0x00726573'746f7265ULL;

} // namespace

fingerprint successor_of(const fingerprint& old, std::uint64_t drawn) {
  hasher sum;
  for (const auto x : {old.high, old.low, drawn})
    sum.add(x);
  return {drawn, sum.value() | 1}; // Never none.
}

bool is_recovered_from(const fingerprint& now, const fingerprint& old) {
  return now && old && now == successor_of(old, now.high);
}

op_id restoration_of(std::uint64_t backup) {
  return {restoration_mark, backup};
}

std::uint64_t backup_in(const op_id& operation) {
  return operation.high == restoration_mark ? operation.low : 0;
}

fingerprint restored_from(std::uint64_t backup, std::uint64_t drawn) {
  hasher sum;
  for (const auto x : {restoration_mark, backup, drawn})
    sum.add(x);
  return {drawn, sum.value() | 1}; // Never none.
}

bool began_with(const fingerprint& cluster, std::uint64_t backup) {
  return cluster && cluster == restored_from(backup, cluster.high);
}

error two_clusters(const std::string& name, const fingerprint& own, const fingerprint& other) {
  return make_error(
    errc::foreign_cluster,
    "Both clusters are named " + name + ", but their fingerprints are " + to_string(own) + " and "
      + to_string(other)
      + ": they were bootstrapped or restored separately. Keep one cluster, and start the other "
        "cluster's nodes on empty storage, with the kept cluster's addresses as seeds.");
}

} // namespace quorate::base
