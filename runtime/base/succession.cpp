#include "runtime/base/succession.hpp"

#include "runtime/base/hash.hpp"

namespace quorate::base {

namespace {

/// "restore" in ASCII. Distinguishes a restore's op id from the random ids of operator requests.
constexpr std::uint64_t restore_op_id_tag = 0x00726573'746f7265ULL;

} // namespace

fingerprint successor_fingerprint(const fingerprint& old, std::uint64_t random_bits) {
  hasher sum;
  for (const auto x : {old.high, old.low, random_bits})
    sum.add(x);
  return {random_bits, sum.value() | 1}; // Never zero, which means "no cluster".
}

bool is_recovered_from(const fingerprint& current, const fingerprint& old) {
  return current && old && current == successor_fingerprint(old, current.high);
}

op_id restore_op_id(std::uint64_t backup) {
  return {restore_op_id_tag, backup};
}

std::uint64_t backup_hash_of(const op_id& operation) {
  return operation.high == restore_op_id_tag ? operation.low : 0;
}

fingerprint restored_fingerprint(std::uint64_t backup, std::uint64_t random_bits) {
  hasher sum;
  for (const auto x : {restore_op_id_tag, backup, random_bits})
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
