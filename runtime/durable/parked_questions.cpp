#include "runtime/durable/parked_questions.hpp"

#include "runtime/base/mutants.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

std::size_t memory_of(const std::string& key, const parked_questions::question& x) {
  constexpr std::size_t index_bytes = 200;
  return sizeof(x) + index_bytes + 2 * key.size() + x.content.message.size()
         + x.content.notes.size();
}

kv::txn_step put_withdrawal(const set_keys& keys, const std::string& receiver,
                            std::string_view inbox_id) {
  const auto message = seal(
    {kv::envelope_kind::withdrawal, {}, {}, {}, shared_bytes::copy_of(inbox_id)});
  return txns::put(keys.key(folder::inbox, receiver, withdrawal_id(inbox_id)),
                   write_record(message));
}

} // namespace

void parked_questions::add(const std::string& key, question added) {
  bytes_ += memory_of(key, added);
  questions_.emplace(key, std::move(added));
}

void parked_questions::load(const kv::record& stored) {
  // A shared value would keep a whole network buffer alive.
  auto content = read_delivery(shared_bytes::copy_of(stored.value.view()));
  if (mutated(mutant::durable_question_not_woken))
    return park(stored.key, std::move(content), sharding::never);
  add(stored.key, {std::move(content), stored.create_revision, first_round});
  due_.emplace(first_round, stored.key);
}

void parked_questions::park(const std::string& key, delivery content, std::uint64_t until_ms) {
  erase(key);
  add(key, {std::move(content)});
  sleeping_.emplace(key, until_ms);
}

void parked_questions::erase(const std::string& key) {
  const auto erased = questions_.extract(key);
  if (!erased)
    return;
  bytes_ -= memory_of(key, erased.mapped());
  due_.erase({erased.mapped().round, key});
  sleeping_.erase(key);
}

void parked_questions::wake(std::uint64_t now_ms) {
  ++last_round_;
  for (auto next = sleeping_.begin(); next != sleeping_.end();)
    if (next->second <= now_ms) {
      questions_.at(next->first).round = last_round_;
      due_.emplace(last_round_, next->first);
      next = sleeping_.erase(next);
    } else {
      ++next;
    }
}

const parked_questions::question* parked_questions::find(const std::string& key) const {
  const auto found = questions_.find(key);
  return found != questions_.end() ? &found->second : nullptr;
}

const std::string* parked_questions::first_due(std::uint64_t round_max) const {
  return !due_.empty() && due_.begin()->first <= round_max ? &due_.begin()->second : nullptr;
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
