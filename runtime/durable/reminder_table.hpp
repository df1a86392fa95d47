// The reminders of an active entity, the earliest first.
//
// Each staged change keeps its own version of the table until it is committed. So the reminders are
// in immutable pages, which the versions share.
//
// Thread safety: a constant table is thread-safe. Complexity: O(pages + page size) for a copy, a
// lookup or a change.
#pragma once

#include "runtime/durable/records.hpp"

#include <bitset>
#include <cstddef>
#include <iterator>
#include <memory>
#include <string_view>
#include <utility>
#include <vector>

namespace quorate::durable {

class reminder_table {
  static constexpr std::size_t name_filter_bits = 512;

  struct page {
    reminder_list reminders;             ///< Never empty.
    std::bitset<name_filter_bits> names; ///< Has the bit of each reminder's name.
  };
  using page_list = std::vector<std::shared_ptr<const page>>;

public:
  class iterator {
  public:
    using difference_type = std::ptrdiff_t;
    using value_type = delivery;

    iterator() = default;
    explicit iterator(page_list::const_iterator first) : page_(first) {
      // nop
    }

    const delivery& operator*() const noexcept {
      return (*page_)->reminders[index_];
    }
    iterator& operator++() noexcept {
      if (++index_ == (*page_)->reminders.size())
        *this = iterator{std::next(page_)};
      return *this;
    }
    iterator operator++(int) noexcept {
      return std::exchange(*this, ++iterator{*this});
    }
    bool operator==(const iterator&) const = default;

  private:
    page_list::const_iterator page_;
    std::size_t index_ = 0;
  };

  reminder_table() = default;
  explicit reminder_table(reminder_list sorted);

  /// Adds a reminder after those that are due no later. The table must not have its name.
  void insert(const delivery& added);
  /// Gives the table's reminder of the same name and time another content.
  void update(const delivery& changed);
  /// Returns whether the table has had that reminder.
  bool erase(std::string_view name);

  /// Returns null for an unknown name. Any change invalidates the pointer.
  const delivery* find(std::string_view name) const;
  iterator begin() const noexcept {
    return iterator{pages_.begin()};
  }
  iterator end() const noexcept {
    return iterator{pages_.end()};
  }
  reminder_list to_list() const;

  bool empty() const noexcept {
    return size_ == 0;
  }
  std::size_t size() const noexcept {
    return size_;
  }
  bool has_failing() const noexcept {
    return failing_count_ != 0;
  }
  /// Returns the size that `write_entity_record` yields.
  std::size_t record_bytes(const row_status& rows) const;
  /// Estimates the memory.
  std::size_t memory_bytes() const noexcept {
    return size_ * sizeof(delivery) + encoded_bytes_;
  }
  /// Estimates the memory that this version doesn't share with the version before that many
  /// changes.
  std::size_t unshared_bytes(std::size_t change_count) const noexcept;

private:
  /// A page, and an index in that page.
  using position = std::pair<std::size_t, std::size_t>;

  static std::size_t bit_of(std::string_view name) noexcept;
  static std::shared_ptr<const page> make_page(reminder_list reminders);
  /// The page is `pages_.size()` for an unknown name.
  position locate(std::string_view name) const;
  void replace_page(std::size_t number, reminder_list reminders);
  void count(const delivery& added);
  void uncount(const delivery& removed);

  page_list pages_;
  std::size_t size_ = 0;
  std::size_t failing_count_ = 0;
  std::size_t encoded_bytes_ = 0;
};

/// An entity's reminders, which its running handler and its staged changes share. Never null.
using shared_reminders = std::shared_ptr<const reminder_table>;

shared_reminders share_reminders(reminder_table table);

} // namespace quorate::durable
