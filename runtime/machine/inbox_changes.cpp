#include "runtime/machine/inbox_changes.hpp"

#include "runtime/base/work_meter.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/machine/memory.hpp"

#include <variant>

namespace quorate::machine {

namespace {

constexpr std::string_view inbox_folder = "/inbox/";
constexpr std::string_view dead_letter_folder = "/dead/";
constexpr std::string_view hold_folder = "/held/";
constexpr std::string_view reply_folder = "/reply/";

/// Returns the escaped name of the key's set, or nullopt if the key isn't in a set's `folder`.
std::optional<std::string_view> entity_set_of(std::string_view key,
                                              std::string_view folder) noexcept {
  if (key.substr(0, kv::entity_keys.size()) != kv::entity_keys)
    return std::nullopt;
  key.remove_prefix(kv::entity_keys.size());
  const auto set = key.substr(0, key.find('/'));
  return key.substr(set.size(), folder.size()) == folder ? std::optional{set} : std::nullopt;
}

std::int64_t message_memory_bytes(std::string_view key, std::size_t value_bytes) noexcept {
  return static_cast<std::int64_t>(estimate_memory(1, key.size() + value_bytes));
}

/// Returns only the sampled messages if the budget doesn't suffice to count all.
backlog estimate_backlog(const kv::store& store, std::string_view set, std::string_view folder,
                         base::work_budget& budget) {
  constexpr std::size_t sample_budget_divisor = 256;
  const auto inboxes = kv::prefix_range(std::string{kv::entity_keys}.append(set).append(folder));
  backlog out{kv::unescape_name(set).value_or(std::string{set})};
  auto sample = budget.slice(sample_budget_divisor);
  auto [message, end] = store.live_entries_in(inboxes);
  for (; message != end && !sample.is_spent(); ++message, ++out.messages) {
    out.memory_bytes += estimate_memory(1, message->first.size()
                                             + message->second.current.value.size());
    base::charge(sample, 1);
  }
  budget.spend(sample.spent());
  if (message == end || out.messages == 0)
    return out;
  const auto mean_bytes = out.memory_bytes / out.messages;
  out.messages = store.count_live_keys(inboxes, budget).value_or(out.messages);
  out.memory_bytes = out.messages * mean_bytes;
  return out;
}

} // namespace

bool is_inbox_key(std::string_view key) noexcept {
  return entity_set_of(key, inbox_folder).has_value();
}

bool is_stored_reply_key(std::string_view key) noexcept {
  return entity_set_of(key, reply_folder).has_value();
}

std::optional<backlog> find_stored_replies(const kv::store& store,
                                           const std::vector<const kv::txn_step*>& steps,
                                           base::work_budget& budget) {
  for (const auto* step : steps)
    if (const auto* put = std::get_if<kv::put_step>(step))
      if (const auto set = entity_set_of(put->key, reply_folder))
        return estimate_backlog(store, *set, reply_folder, budget);
  return std::nullopt;
}

inbox_changes::inbox_changes(const kv::store& store,
                             const std::vector<const kv::txn_step*>& steps) {
  std::set<std::string_view> erased; // A transaction may delete a key more than once.
  for (const auto* step : steps) {
    if (const auto* erasure = std::get_if<kv::erase_step>(step)) {
      if (kv::is_single_key(erasure->keys))
        erased.insert(erasure->keys.from);
    } else if (const auto* put = std::get_if<kv::put_step>(step)) {
      const auto set = entity_set_of(put->key, inbox_folder);
      if (set && store.find_content(put->key) != nullptr) {
        ++handled_messages_;
      } else if (set) {
        receiving_sets_.insert(*set);
        ++added_messages_;
        notices_ += put->key.substr(put->key.rfind('/') + 1) == kv::erasure_notice_id ? 1 : 0;
        added_bytes_ += message_memory_bytes(put->key, put->value.size());
      } else if (entity_set_of(put->key, dead_letter_folder)) {
        ++dead_letters_;
      }
    }
  }
  for (const auto key : erased) {
    const auto* content = store.find_content(key);
    if (content != nullptr && is_inbox_key(key)) {
      ++handled_messages_;
      --added_messages_;
      added_bytes_ -= message_memory_bytes(key, content->value.size());
    } else if (content != nullptr && entity_set_of(key, dead_letter_folder)) {
      --added_messages_;
    } else if (entity_set_of(key, hold_folder)) {
      ++dead_letters_;
    }
  }
}

std::optional<backlog> inbox_changes::find_backlog(const kv::store& store, std::uint64_t bytes_min,
                                                   base::work_budget& budget) const {
  for (const auto set : receiving_sets_)
    if (auto found = estimate_backlog(store, set, inbox_folder, budget);
        found.messages != 0 && found.memory_bytes >= bytes_min)
      return found;
  return std::nullopt;
}

} // namespace quorate::machine
