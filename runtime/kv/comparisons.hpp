// Whether a comparison holds of one key.
//
// Thread safety: free functions without shared state.
#pragma once

#include "messages/txn.hpp"
#include "runtime/kv/history.hpp"

namespace quorate::kv {

template <class T>
bool related(relation wanted, const T& a, const T& b) {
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

inline bool holds_of(const comparison& condition, const content& has) {
  switch (condition.what) {
  case compared::value:
    return has && related(condition.how, has.value.view(), condition.value.view());
  case compared::version:
    return related(condition.how, has.version, condition.number);
  case compared::created:
    return related(condition.how, has.created.value, condition.number);
  case compared::modified:
    return related(condition.how, has.modified.value, condition.number);
  case compared::lease:
    return related(condition.how, has.lease.value, condition.number);
  }
  return false;
}

} // namespace quorate::kv
