// Evaluates a transaction's comparison against one key.
//
// Thread safety: free functions without shared state.
#pragma once

#include "messages/txn.hpp"
#include "runtime/kv/history.hpp"

namespace quorate::kv {

template <class T>
bool relation_holds(relation wanted, const T& a, const T& b) {
  switch (wanted) {
  case relation::equal:
    return a == b;
  case relation::unequal:
    return a != b;
  case relation::less:
    return a < b;
  case relation::greater:
    return a > b;
  }
  return false;
}

inline bool comparison_holds(const comparison& condition, const key_version& current) {
  switch (condition.target) {
  case compare_target::value:
    return current && relation_holds(condition.op, current.value.view(), condition.value.view());
  case compare_target::version:
    return relation_holds(condition.op, current.version, condition.numeric_operand);
  case compare_target::created:
    return relation_holds(condition.op, current.create_revision.value, condition.numeric_operand);
  case compare_target::modified:
    return relation_holds(condition.op, current.mod_revision.value, condition.numeric_operand);
  case compare_target::lease:
    return relation_holds(condition.op, current.lease.value, condition.numeric_operand);
  }
  return false;
}

} // namespace quorate::kv
