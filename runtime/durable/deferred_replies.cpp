#include "runtime/durable/deferred_replies.hpp"

#include <ranges>
#include <utility>

namespace quorate::durable {

namespace {

std::size_t deferred_size(const std::string& id, const deferred_reply& x) {
  constexpr std::size_t node_bytes = 256;
  return sizeof(x) + node_bytes + 3 * id.size() + x.tag.size() + 2 * x.idempotency_key.size()
         + x.caller.size() + x.question.size();
}

} // namespace

void deferred_replies::load(const std::string& id, deferred_reply stored) {
  bytes_ += deferred_size(id, stored);
  if (!stored.idempotency_key.empty())
    request_ids_[stored.idempotency_key] = id;
  if (!question_counts_.contains(id))
    abandoned_.insert(id);
  by_id_[id] = std::make_shared<const deferred_reply>(std::move(stored));
}

void deferred_replies::count_question(const std::string& id, bool is_added) {
  if (is_added) {
    ++question_counts_[id];
    abandoned_.erase(id);
  } else if (--question_counts_.at(id) == 0) {
    question_counts_.erase(id);
    if (by_id_.contains(id))
      abandoned_.insert(id);
  }
}

void deferred_replies::forget_questions() {
  question_counts_.clear();
  abandoned_.insert_range(by_id_ | std::views::keys);
}

void deferred_replies::add(const std::string& prefix, const std::string& id, deferred_reply added,
                           change_set& changes) {
  changes.writes.push_back({prefix + kv::escape_name(id), write_deferred_reply(added)});
  load(id, std::move(added));
}

deferred_replies::shared_reply deferred_replies::take(const std::string& prefix,
                                                      const std::string& id, change_set& changes) {
  const auto taken = by_id_.extract(id); // `id` may refer to an element that is erased below.
  const auto& [own_id, out] = std::tie(taken.key(), taken.mapped());
  changes.writes.push_back({prefix + kv::escape_name(own_id), {}});
  bytes_ -= deferred_size(own_id, *out);
  request_ids_.erase(out->idempotency_key);
  abandoned_.erase(own_id);
  return out;
}

deferred_replies::shared_reply deferred_replies::find(const std::string& id) const {
  const auto found = by_id_.find(id);
  return found != by_id_.end() ? found->second : nullptr;
}

const std::string* deferred_replies::find_request(const std::string& idempotency_key) const {
  const auto found = request_ids_.find(idempotency_key);
  return found != request_ids_.end() ? &found->second : nullptr;
}

} // namespace quorate::durable
