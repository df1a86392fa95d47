// Whether a comparison holds of one key.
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

inline bool comparison_holds(const comparison& condition, const content& current) {
  switch (condition.what) {
  case compared::value:
    return current && relation_holds(condition.how, current.value.view(), condition.value.view());
  case compared::version:
    return relation_holds(condition.how, current.version, condition.number);
  case compared::created:
    return relation_holds(condition.how, current.created.value, condition.number);
  case compared::modified:
    return relation_holds(condition.how, current.modified.value, condition.number);
  case compared::lease:
    return relation_holds(condition.how, current.lease.value, condition.number);
  }
  return false;
}

} // namespace quorate::kv
