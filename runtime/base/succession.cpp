#include "runtime/base/succession.hpp"

#include "runtime/base/hash.hpp"

namespace quorate::base {

namespace {

/// "restore" in ASCII. Distinguishes a restore's op id from the random ids of operator requests.
constexpr std::uint64_t restoration_mark = 0x00726573'746f7265ULL;

} // namespace

fingerprint successor_of(const fingerprint& old, std::uint64_t random_bits) {
  hasher sum;
  for (const auto x : {old.high, old.low, random_bits})
    sum.add(x);
  return {random_bits, sum.value() | 1}; // Never zero, which means "no cluster".
}

bool is_recovered_from(const fingerprint& current, const fingerprint& old) {
  return current && old && current == successor_of(old, current.high);
}

op_id restore_op_id(std::uint64_t backup) {
  return {restoration_mark, backup};
}

std::uint64_t backup_hash_of(const op_id& operation) {
  return operation.high == restoration_mark ? operation.low : 0;
}

fingerprint restored_fingerprint(std::uint64_t backup, std::uint64_t random_bits) {
  hasher sum;
  for (const auto x : {restoration_mark, backup, random_bits})
    sum.add(x);
  return {random_bits, sum.value() | 1}; // Never zero, which means "no cluster".
}

bool is_restored_from(const fingerprint& cluster, std::uint64_t backup) {
  return cluster && cluster == restored_fingerprint(backup, cluster.high);
}

error duplicate_cluster_error(const std::string& name, const fingerprint& local,
                              const fingerprint& other) {
  return make_error(
    errc::foreign_cluster,
    "Both clusters are named " + name + ", but their fingerprints are " + to_string(local) + " and "
      + to_string(other)
      + ": they were bootstrapped or restored separately. Keep one cluster, and start the other "
        "cluster's nodes on empty storage, with the kept cluster's addresses as seeds.");
}

} // namespace quorate::base
