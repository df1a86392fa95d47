// The store with history as one would write it without a thought for speed: the whole content after
// each revision.
#pragma once

#include "messages/store.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <cstdint>
#include <iterator>
#include <map>
#include <string>
#include <utility>
#include <vector>

namespace quorate::kv {

inline bool operator==(const record& a, const record& b) {
  return a.key == b.key && a.value == b.value && a.created == b.created && a.modified == b.modified
         && a.version == b.version && a.lease == b.lease;
}

/// Every revision is a copy of everything.
class naive_store {
public:
  using table = std::map<std::string, record>;

  naive_store() : at_{{}, {}} { // Revision 1 is the empty store.
    // nop
  }

  std::uint64_t current() const {
    return at_.size() - 1;
  }
  const table& at(std::uint64_t revision) const {
    return at_[revision == 0 ? current() : revision];
  }

  /// What is written together: one revision, if anything changes.
  class change {
  public:
    explicit change(naive_store& of) : of_(of), now_(of.at(0)) {
      // nop
    }
    void put(const std::string& key, const std::string& value, std::uint64_t lease = 0) {
      auto& x = now_[key];
      const revision next{of_.current() + 1};
      x.created = x.version == 0 ? next : x.created;
      x.key = key;
      x.value = value;
      x.modified = next;
      ++x.version;
      x.lease = lease_id{lease};
      changed_ = true;
    }
    void erase(const key_range& keys) {
      for (auto it = now_.begin(); it != now_.end();) {
        const bool goes = in_range(keys, it->first);
        changed_ |= goes;
        it = goes ? now_.erase(it) : std::next(it);
      }
    }
    const table& now() const {
      return now_;
    }
    ~change() {
      if (changed_)
        of_.at_.push_back(std::move(now_));
    }
    change(const change&) = delete;
    change& operator=(const change&) = delete;

  private:
    naive_store& of_;
    table now_;
    bool changed_ = false;
  };

private:
  std::vector<table> at_; ///< By revision.
};

/// The records that a query has to find, without limits on bytes.
inline std::vector<record> found_in(const naive_store::table& in_table, const range_query& what) {
  std::vector<record> out;
  for (const auto& [key, x] : in_table)
    if (in_range(what.keys, key) && x.modified >= what.modified_min
        && (!what.modified_max || x.modified <= what.modified_max) && x.created >= what.created_min
        && (!what.created_max || x.created <= what.created_max))
      out.push_back(x);
  const auto before = [&](const record& a, const record& b) {
    switch (what.sort_by) {
    case ordering::version:
      return a.version < b.version;
    case ordering::created:
      return a.created < b.created;
    case ordering::modified:
      return a.modified < b.modified;
    case ordering::value:
      return a.value.view() < b.value.view();
    case ordering::key:
      break;
    }
    return a.key < b.key;
  };
  std::stable_sort(out.begin(), out.end(), [&](const record& a, const record& b) {
    return what.descending ? before(b, a) : before(a, b);
  });
  if (what.limit != 0 && what.limit < out.size())
    out.resize(what.limit);
  for (auto& x : out)
    if (what.keys_only)
      x.value = {};
  return out;
}

} // namespace quorate::kv
