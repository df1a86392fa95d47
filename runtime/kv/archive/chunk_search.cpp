#include "runtime/kv/archive/chunk_search.hpp"

#include <algorithm>
#include <iterator>
#include <utility>

namespace quorate::kv {

void chunk_search::want(const history_position& which) {
  if (wanted_.insert(which).second)
    queue_.push_back(which);
}

void chunk_search::on(chunk_read from_disk) {
  const auto& name = from_disk.name;
  reading_.erase(name.to);
  auto read = chunk::read(from_disk.content);
  if (!read || read->name().cluster != cluster_ || !(read->name().from == name.from)
      || !(read->name().to == name.to))
    return own_.drop(name);
  const auto answered = [&](const request& each) {
    if (name.has(each.from))
      results_.to_members.push_back({each.by, chunk_reply{each.from, from_disk.content}});
    return name.has(each.from);
  };
  requests_.erase(std::remove_if(requests_.begin(), requests_.end(), answered), requests_.end());
  take(std::move(read).value());
}

void chunk_search::on(node_id from, const chunk_request& asked, std::uint64_t now_ms) {
  if (requests_.size() < requests_max)
    requests_.push_back({from, asked.from, now_ms + patience_ms_});
}

void chunk_search::on(node_id from, chunk_reply said) {
  const auto asked = searches_.find(said.from);
  if (asked == searches_.end())
    return;
  auto read = chunk::read(std::move(said.content));
  if (read && read->name().cluster == cluster_ && read->name().has(said.from)) {
    helpful_ = from;
    take(std::move(read).value());
  } else if (asked->second.awaited == from) {
    asked->second.until_ms = 0;
  }
}

void chunk_search::take(chunk found) {
  const auto& name = found.name();
  wanted_.erase(wanted_.lower_bound(name.from), wanted_.lower_bound(name.to));
  searches_.erase(searches_.lower_bound(name.from), searches_.lower_bound(name.to));
  results_.found.push_back(std::make_shared<const chunk>(std::move(found)));
}

/// Whether this node's own disk has it, and is asked, or will have it.
bool chunk_search::is_on_its_way(const history_position& which) {
  const auto* name = own_.find(which);
  if (name != nullptr && reading_.size() < searches_max && reading_.insert(name->to).second)
    own_.read(*name);
  return name != nullptr || own_.is_ahead(which);
}

/// False: all were asked.
bool chunk_search::ask_next(const history_position& which, search& state,
                            const std::vector<node_id>& others, std::uint64_t now_ms) {
  node_id next{};
  for (const auto each : others)
    if (state.asked.count(each) == 0 && (!next || each == helpful_))
      next = each;
  if (!next)
    return false;
  state.asked.insert(next);
  state.awaited = next;
  state.until_ms = now_ms + patience_ms_;
  results_.to_members.push_back({next, chunk_request{which}});
  return true;
}

void chunk_search::advance(const std::vector<node_id>& others, std::uint64_t now_ms) {
  const auto is_over = [&](const request& each) {
    if (now_ms >= each.until_ms)
      return true;
    if (is_on_its_way(each.from))
      return false;
    results_.to_members.push_back({each.by, chunk_reply{each.from, {}}});
    return true;
  };
  requests_.erase(std::remove_if(requests_.begin(), requests_.end(), is_over), requests_.end());
  for (; !queue_.empty() && searches_.size() < searches_max; queue_.pop_front())
    if (wanted_.count(queue_.front()) != 0)
      searches_.try_emplace(queue_.front());
  for (auto next = searches_.begin(); next != searches_.end();) {
    auto& [which, state] = *next;
    if (now_ms < state.until_ms || is_on_its_way(which) || ask_next(which, state, others, now_ms)) {
      ++next;
      continue;
    }
    results_.lacking.push_back(which);
    wanted_.erase(which);
    next = searches_.erase(next);
  }
}

chunk_search::results chunk_search::take_results() {
  return std::exchange(results_, {});
}

} // namespace quorate::kv
