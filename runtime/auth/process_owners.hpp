// Records which user created each presence entry. All services share one list of processes and
// choose their own process names, so key-range permissions can't separate them.
//
// The owners are replicated like the store. An owner is recorded with the key's creation revision,
// so the record becomes invalid when the key is deleted. Entries of nodes and operators have no
// owner.
//
// Thread safety: not thread-safe. Complexity: O(log entries); every 64th new entry, O(entries * log
// keys).
#pragma once

#include "messages/txn.hpp"
#include "runtime/base/decoder.hpp"
#include "runtime/base/encoder.hpp"
#include "runtime/kv/store.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate::auth {

class process_owners {
public:
  /// Returns whether the presence entry is free to be claimed, because its key is absent or has no
  /// lease.
  static bool is_entry_vacant(const kv::store& store, const std::string& key);
  /// Returns the keys that the transaction may put, in any branch, and that are currently vacant
  /// presence entries. Call this before applying the transaction.
  static std::vector<std::string> find_entries_claimed_by_txn(const kv::store& store,
                                                              const kv::txn& transaction);

  /// Makes `user` the owner of `key`, unless the entry is still vacant. Call this after applying a
  /// transaction, for each key that `find_entries_claimed_by_txn` returned.
  void record_owner(const kv::store& store, const std::string& key, const std::string& user);
  bool is_owner(const kv::store& store, const std::string& key, const std::string& user) const;

  bool empty() const noexcept {
    return owners_.empty();
  }
  /// Returns a hash of all records in O(1).
  std::uint64_t state_hash() const noexcept {
    return hash_sum_;
  }
  void save(base::encoder& out) const;
  /// Returns false if the input is invalid; `in` then holds the error.
  bool load(base::decoder& in);

private:
  struct owner {
    std::string user;
    revision create_revision{};
  };

  static std::uint64_t hash_of(const std::string& key, const owner& entry);
  void check_invariants() const;
  void set_owner(const std::string& key, owner entry);
  void remove_owners_of_deleted_keys(const kv::store& store);

  std::map<std::string, owner> owners_;
  std::uint64_t hash_sum_ = 0; ///< Sum of the entries' hashes, modulo 2^64.
};

} // namespace quorate::auth
