#include "runtime/schema/element_matching.hpp"

#include <algorithm>
#include <map>

namespace quorate::durable {

namespace {

/// The indexes of the elements with one identity.
struct identity_group {
  std::vector<std::size_t> before;
  std::vector<std::size_t> after;
};
using identity_groups = std::map<std::string_view, identity_group>;

struct indexed_identity {
  std::size_t index;
  const identity_group* group;
};

/// Returns the elements whose identity occurs both before and after the change.
std::vector<indexed_identity> common_elements(const std::vector<container_element>& elements,
                                              const identity_groups& groups) {
  std::vector<indexed_identity> out;
  for (std::size_t i = 0; i < elements.size(); ++i)
    if (const auto& group = groups.at(elements[i].identity);
        !group.before.empty() && !group.after.empty())
      out.push_back({i, &group});
  return out;
}

/// If `part` is a subsequence of `whole`, calls `on_match` with both indexes of each element that
/// has only one possible position: its earliest position is also its latest.
template <class OnMatch>
void match_subsequence(const std::vector<indexed_identity>& part,
                       const std::vector<indexed_identity>& whole, OnMatch on_match) {
  std::vector<std::size_t> earliest;
  for (std::size_t i = 0; i < whole.size() && earliest.size() < part.size(); ++i)
    if (whole[i].group == part[earliest.size()].group)
      earliest.push_back(i);
  if (earliest.size() < part.size())
    return;
  for (auto i = whole.size(); i-- > 0 && !earliest.empty();) {
    const auto& last = part[earliest.size() - 1];
    if (whole[i].group != last.group)
      continue;
    if (earliest.back() == i)
      on_match(last.index, whole[i].index);
    earliest.pop_back();
  }
}

} // namespace

std::vector<std::optional<std::size_t>> match_elements(const std::vector<container_element>& before,
                                                       const std::vector<container_element>& after,
                                                       bool is_ordered) {
  identity_groups groups;
  for (std::size_t i = 0; i < before.size(); ++i)
    groups[before[i].identity].before.push_back(i);
  for (std::size_t i = 0; i < after.size(); ++i)
    groups[after[i].identity].after.push_back(i);
  std::vector<std::optional<std::size_t>> out(after.size());
  std::vector<bool> is_matched(before.size());
  const auto match = [&](std::size_t from, std::size_t to) {
    out[to] = from;
    is_matched[from] = true;
  };
  if (is_ordered) {
    const auto old_order = common_elements(before, groups);
    const auto new_order = common_elements(after, groups);
    if (old_order.size() <= new_order.size())
      match_subsequence(old_order, new_order, match);
    else
      match_subsequence(new_order, old_order,
                        [&](std::size_t to, std::size_t from) { match(from, to); });
  }
  for (auto& entry : groups) {
    auto& from = entry.second.before;
    auto& to = entry.second.after;
    const auto has_target = [&](std::size_t i) -> bool { return is_matched[i]; };
    const auto has_source = [&](std::size_t i) { return out[i].has_value(); };
    from.erase(std::remove_if(from.begin(), from.end(), has_target), from.end());
    to.erase(std::remove_if(to.begin(), to.end(), has_source), to.end());
    const bool are_equal = std::all_of(from.begin(), from.end(), [&](std::size_t i) {
      return before[i].bytes == before[from.front()].bytes;
    });
    if ((are_equal && to.size() <= from.size()) || (!is_ordered && to.size() >= from.size()))
      for (std::size_t i = 0; i < std::min(from.size(), to.size()); ++i)
        match(from[i], to[i]);
  }
  return out;
}

} // namespace quorate::durable
