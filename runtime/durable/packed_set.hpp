// An ordered set of small elements, stored in sorted blocks. It needs little more memory than its
// elements, where `std::set` needs 32 more bytes for each.
//
// Thread safety: not thread-safe. Complexity: O(log size) comparisons per operation. A change also
// moves up to one block, and occasionally the list of blocks.
#pragma once

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <utility>
#include <vector>

namespace quorate::durable {

/// `KeyOf` returns an element's key, which must not change while the element is in the set.
template <class Element, class KeyOf>
class packed_set {
public:
  std::size_t size() const noexcept {
    return size_;
  }
  /// Returns null if the set is empty. Like `lower_bound`'s, the result is valid until a change.
  const Element* first() const noexcept {
    return blocks_.empty() ? nullptr : &blocks_.front().front();
  }
  /// Returns the first element whose key isn't less than `key`, or null.
  template <class Key>
  const Element* lower_bound(const Key& key) const {
    const auto index = block_index_of(key);
    return index == blocks_.size() ? nullptr : &blocks_[index][position_in(blocks_[index], key)];
  }

  /// The set must not have the element's key.
  void insert(Element added) {
    const auto key = KeyOf{}(added);
    auto index = block_index_of(key);
    if (blocks_.empty())
      blocks_.emplace_back();
    index = std::min(index, blocks_.size() - 1);
    auto& block = blocks_[index];
    if (block.size() == block.capacity())
      block.reserve(block.size() + growth);
    block.insert(at(block, position_in(block, key)), std::move(added));
    ++size_;
    if (block.size() < block_size_max)
      return;
    const auto middle = at(block, block.size() / 2);
    block_type upper{std::make_move_iterator(middle), std::make_move_iterator(block.end())};
    block.erase(middle, block.end());
    block.shrink_to_fit();
    blocks_.insert(at(blocks_, index + 1), std::move(upper));
  }

  /// Removes and returns the element with that key, which must exist.
  template <class Key>
  Element extract(const Key& key) {
    const auto index = block_index_of(key);
    auto& block = blocks_[index];
    const auto found = at(block, position_in(block, key));
    auto out = std::move(*found);
    block.erase(found);
    --size_;
    if (block.empty())
      blocks_.erase(at(blocks_, index));
    else if (block.capacity() > block.size() + 2 * growth)
      block.shrink_to_fit();
    return out;
  }

private:
  using block_type = std::vector<Element>;

  static constexpr std::size_t block_size_max = 512;
  static constexpr std::size_t growth = 16;

  template <class Vector>
  static auto at(Vector& items, std::size_t index) {
    return items.begin() + static_cast<std::ptrdiff_t>(index);
  }
  template <class Key>
  std::size_t block_index_of(const Key& key) const {
    const auto is_before = [&](const block_type& x) { return KeyOf{}(x.back()) < key; };
    return static_cast<std::size_t>(std::partition_point(blocks_.begin(), blocks_.end(), is_before)
                                    - blocks_.begin());
  }
  template <class Key>
  static std::size_t position_in(const block_type& block, const Key& key) {
    const auto is_before = [&](const Element& x) { return KeyOf{}(x) < key; };
    return static_cast<std::size_t>(std::partition_point(block.begin(), block.end(), is_before)
                                    - block.begin());
  }

  std::vector<block_type> blocks_; ///< None is empty.
  std::size_t size_ = 0;
};

} // namespace quorate::durable
