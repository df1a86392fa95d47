#include "runtime/client/list_budget.hpp"

namespace quorate::client_side {

bool list_budget::add_page(list_id id, std::size_t bytes) {
  if (unlimited_id_ == 0)
    unlimited_id_ = id;
  if (id == unlimited_id_)
    return true;
  const bool is_next = waiting_.empty() || bytes_of_.count(id) != 0;
  if (is_next && used_bytes_ + bytes <= capacity_bytes_) {
    bytes_of_[id] += bytes;
    used_bytes_ += bytes;
    return true;
  }
  stop_running(id);
  waiting_.insert(id);
  return false;
}

std::vector<list_budget::list_id> list_budget::finish(list_id id, bool has_timed_out) {
  stop_running(id);
  std::vector<list_id> restarted;
  while (!waiting_.empty() && (has_timed_out || restarted.empty())) {
    restarted.push_back(*waiting_.begin());
    bytes_of_.emplace(restarted.back(), 0);
    waiting_.erase(waiting_.begin());
  }
  if (id == unlimited_id_) {
    unlimited_id_ = bytes_of_.empty() ? 0 : bytes_of_.begin()->first;
    stop_running(unlimited_id_);
  }
  return restarted;
}

void list_budget::stop_running(list_id id) {
  if (const auto found = bytes_of_.find(id); found != bytes_of_.end()) {
    used_bytes_ -= found->second;
    bytes_of_.erase(found);
  }
}

} // namespace quorate::client_side
