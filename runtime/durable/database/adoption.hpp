// Decides what becomes of an entity's keys in the store, when the database has a newer state of
// that entity.
//
// Keys that would act on the newer state are replaced or deleted. Keys that hold data are kept,
// because the database has no copy of them, and are counted, because they are older than the state.
//
// Thread safety: functions without shared state.
#pragma once

#include "quorate/durable/database.hpp"
#include "runtime/durable/database/row_value.hpp"
#include "runtime/durable/keys.hpp"

#include <cstdint>
#include <map>
#include <string>
#include <vector>

namespace quorate::durable {

struct stored_entity {
  std::string key;
  shared_bytes state{}; ///< The value of the state's key; empty if the key is absent.
  shared_bytes record{};
  bool has_asker = false;
  std::map<folder, std::uint64_t> key_counts{}; ///< Only for the folders in which it has keys.
  revision read_at{};

  std::uint64_t count(folder kind) const {
    const auto found = key_counts.find(kind);
    return found != key_counts.end() ? found->second : 0;
  }
};

/// The writes for one entity, in their order. An adoption that is interrupted between them plans
/// the rest again.
struct entity_adoption {
  std::vector<kv::key_range> erased_first{}; ///< These may need several transactions.
  std::vector<kv::txn_step> steps{};         ///< These must share a transaction.
  bool erases_rows = false;                  ///< No handler sees the rows after the `steps`.
};

/// Adds the entity's losses to `counts`.
entity_adoption plan_adoption(const set_keys& keys, const stored_entity& stored,
                              const row_value& newer, adoption_report& counts);

/// Describes the losses in sentences. `tables` are those that the set has recorded.
std::string describe_losses(const adoption_report& counts, const std::vector<std::string>& tables);

} // namespace quorate::durable
