#include "runtime/durable/parked_questions.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <utility>

namespace quorate::durable {

namespace {

std::size_t memory_of(const std::string& key, const parked_questions::question& x) {
  constexpr std::size_t index_bytes = 200;
  return sizeof(x) + index_bytes + 2 * key.size() + x.content.message.size()
         + x.content.header.size();
}

kv::txn_step put_withdrawal(const set_keys& keys, const std::string& receiver,
                            std::string_view inbox_id) {
  const auto message = seal(
    {kv::envelope_kind::withdrawal, {}, {}, {}, shared_bytes::copy_of(inbox_id)});
  return txns::put(keys.key(folder::inbox, receiver, withdrawal_id(inbox_id)),
                   write_record(message));
}

} // namespace

parked_questions::question& parked_questions::add(const std::string& key, delivery content,
                                                  std::uint64_t order) {
  const auto [entry, is_new] = questions_.try_emplace(key);
  auto& added = entry->second;
  if (is_new) {
    added.age = {is_erasure_notice(key) ? sharding::never : content.open().period_ms, order};
    added.content = std::move(content);
    bytes_ += memory_of(key, added);
  }
  return added;
}

void parked_questions::load(const kv::record& stored) {
  // A shared value would keep a whole network buffer alive.
  auto content = read_delivery(shared_bytes::copy_of(stored.value.view()));
  if (mutated(mutant::durable_question_not_woken))
    return park(stored.key, std::move(content), 0, sharding::never);
  auto& added = add(stored.key, std::move(content), 0);
  added.stored_at = stored.create_revision;
  due_.emplace(added.age, stored.key);
}

void parked_questions::park(const std::string& key, delivery content, std::uint64_t order,
                            std::uint64_t until_ms, const std::string& line) {
  auto& added = add(key, std::move(content), order);
  added.stored_at = {};
  due_.erase({added.age, key});
  if (added.line != line)
    leave_line(key, added);
  if (!line.empty()) {
    added.line = line;
    auto& members = lines_[line];
    if (const auto position = members.emplace(added.age, key).first; position != members.begin())
      return void(sleeping_.erase(key));
  }
  sleeping_[key] = until_ms;
}

void parked_questions::leave_line(const std::string& key, question& leaving) {
  const auto line = lines_.find(std::exchange(leaving.line, {}));
  if (line == lines_.end())
    return;
  auto& members = line->second;
  const bool was_first = members.begin()->second == key;
  members.erase({leaving.age, key});
  if (members.empty()) {
    lines_.erase(line);
  } else if (was_first && !mutated(mutant::durable_line_stalls)) {
    sleeping_.erase(members.begin()->second);
    due_.insert(*members.begin());
  }
}

void parked_questions::erase(const std::string& key) {
  const auto erased = questions_.extract(key);
  if (!erased)
    return;
  leave_line(key, erased.mapped());
  bytes_ -= memory_of(key, erased.mapped());
  due_.erase({erased.mapped().age, key});
  sleeping_.erase(key);
}

void parked_questions::wake(std::uint64_t now_ms) {
  for (auto next = sleeping_.begin(); next != sleeping_.end();)
    if (next->second <= now_ms) {
      due_.emplace(questions_.at(next->first).age, next->first);
      next = sleeping_.erase(next);
    } else {
      ++next;
    }
}

const parked_questions::question* parked_questions::find(const std::string& key) const {
  const auto found = questions_.find(key);
  return found != questions_.end() ? &found->second : nullptr;
}

bool parked_questions::has_erasure_notice() const {
  return !questions_.empty() && is_erasure_notice(questions_.rbegin()->first);
}

std::uint64_t parked_questions::due_ms() const {
  if (!due_.empty())
    return 0;
  auto out = sharding::never;
  for (const auto& [key, until_ms] : sleeping_)
    out = std::min(out, until_ms);
  return out;
}

// -- withdrawals ----------------------------------------------------------------------------------

delivery erasure_notice() {
  return seal({kv::envelope_kind::withdrawal});
}

kv::txn_block withdraw_if_parked(const question_record& closed) {
  const set_keys keys{closed.receiver_set};
  return {{txns::key_exists(keys.key(folder::inbox, closed.receiver, parked_id(closed.inbox_id)))},
          {put_withdrawal(keys, closed.receiver, closed.inbox_id)},
          {}};
}

kv::txn_block withdraw_if_closed(const kv::envelope& question, const std::string& receiver_set,
                                 const std::string& receiver, std::string_view inbox_id) {
  const auto record = set_keys{question.sender_set}.key(folder::open, question.sender,
                                                        question.question_id);
  const std::string closed_prefix{record_format, '\1'};
  return {
    {{kv::single_key(record), kv::compare_target::value, kv::relation::greater, 0, closed_prefix}},
    {put_withdrawal(set_keys{receiver_set}, receiver, inbox_id)},
    {}};
}

} // namespace quorate::durable
