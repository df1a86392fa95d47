// A simple reference model of the store, which keeps a full copy of the content per revision.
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
  return a.key == b.key && a.value == b.value && a.create_revision == b.create_revision
         && a.mod_revision == b.mod_revision && a.version == b.version && a.lease == b.lease;
}

class naive_store {
public:
  using records_by_key = std::map<std::string, record>;

  naive_store() : records_by_revision_{{}, {}} { // Revision 1 is the empty store.
    // nop
  }

  std::uint64_t current_revision() const {
    return records_by_revision_.size() - 1;
  }
  const records_by_key& at_revision(std::uint64_t revision) const {
    return records_by_revision_[revision == 0 ? current_revision() : revision];
  }

  /// Groups writes. On destruction, commits them as one revision if anything changed.
  class scoped_transaction {
  public:
    explicit scoped_transaction(naive_store& model)
      : store_(model),
        content_(model.at_revision(0)) {
      // nop
    }
    void put(const std::string& key, const std::string& value, std::uint64_t lease = 0) {
      auto& item = content_[key];
      const revision next{store_.current_revision() + 1};
      item.create_revision = item.version == 0 ? next : item.create_revision;
      item.key = key;
      item.value = value;
      item.mod_revision = next;
      ++item.version;
      item.lease = lease_id{lease};
      changed_ = true;
    }
    void erase(const key_range& keys) {
      for (auto it = content_.begin(); it != content_.end();) {
        const bool matches = in_range(keys, it->first);
        changed_ |= matches;
        it = matches ? content_.erase(it) : std::next(it);
      }
    }
    const records_by_key& content() const {
      return content_;
    }
    ~scoped_transaction() {
      if (changed_)
        store_.records_by_revision_.push_back(std::move(content_));
    }
    scoped_transaction(const scoped_transaction&) = delete;
    scoped_transaction& operator=(const scoped_transaction&) = delete;

  private:
    naive_store& store_;
    records_by_key content_;
    bool changed_ = false;
  };

private:
  std::vector<records_by_key> records_by_revision_; ///< Indexed by revision.
};

/// Returns the expected records for a query, ignoring size limits.
inline std::vector<record> expected_records(const naive_store::records_by_key& in_table,
                                            const range_query& query) {
  std::vector<record> out;
  for (const auto& [key, x] : in_table)
    if (in_range(query.keys, key) && x.mod_revision >= query.min_mod_revision
        && (!query.max_mod_revision || x.mod_revision <= query.max_mod_revision)
        && x.create_revision >= query.min_create_revision
        && (!query.max_create_revision || x.create_revision <= query.max_create_revision))
      out.push_back(x);
  const auto before = [&](const record& a, const record& b) {
    switch (query.sort_by) {
    case sort_target::version:
      return a.version < b.version;
    case sort_target::created:
      return a.create_revision < b.create_revision;
    case sort_target::modified:
      return a.mod_revision < b.mod_revision;
    case sort_target::value:
      return a.value.view() < b.value.view();
    case sort_target::key:
      break;
    }
    return a.key < b.key;
  };
  std::stable_sort(out.begin(), out.end(), [&](const record& a, const record& b) {
    return query.descending ? before(b, a) : before(a, b);
  });
  if (query.limit != 0 && query.limit < out.size())
    out.resize(query.limit);
  for (auto& x : out)
    if (query.keys_only)
      x.value = {};
  return out;
}

} // namespace quorate::kv
