#include "actors/durable/memory_account.hpp"

#include "actors/process/simulation_hooks.hpp"
#include "platform/process_memory.hpp"
#include "runtime/durable/memory_budget.hpp"

#include <algorithm>
#include <cstddef>
#include <mutex>
#include <optional>
#include <vector>

namespace quorate::api {

namespace {

constexpr std::uint64_t budget_interval_ms = 100;
constexpr std::uint64_t idle_budget_interval_ms = 1'000;

/// The latest reports of all accounts in the process.
class memory_ledger {
public:
  /// Is never destroyed, because a host may outlive the static objects.
  static memory_ledger& instance() {
    static auto& out = *new memory_ledger;
    return out;
  }

  bool has_limit() const noexcept {
    return limit_bytes_.has_value();
  }

  /// Returns the account's share, or nothing if the measurement has failed.
  std::optional<std::uint64_t> report(const memory_account* account, std::uint64_t used) {
    const auto resident_bytes = platform::resident_memory_bytes();
    const std::lock_guard guard{mutex_};
    const auto index = index_of(account);
    if (index == accounts_.size()) {
      accounts_.push_back(account);
      uses_.emplace_back();
    }
    uses_[index] = used;
    if (!resident_bytes)
      return std::nullopt;
    return durable::memory_shares({*limit_bytes_, *resident_bytes}, uses_)[index];
  }

  void remove(const memory_account* account) {
    const std::lock_guard guard{mutex_};
    if (const auto index = index_of(account); index != accounts_.size()) {
      accounts_.erase(accounts_.begin() + static_cast<std::ptrdiff_t>(index));
      uses_.erase(uses_.begin() + static_cast<std::ptrdiff_t>(index));
    }
  }

private:
  std::size_t index_of(const memory_account* account) const {
    return static_cast<std::size_t>(std::find(accounts_.begin(), accounts_.end(), account)
                                    - accounts_.begin());
  }

  const std::optional<std::uint64_t> limit_bytes_ = platform::process_memory_limit_bytes();
  std::mutex mutex_; ///< Guards the members below, which have the same order.
  std::vector<const memory_account*> accounts_;
  std::vector<std::uint64_t> uses_;
};

} // namespace

memory_account::memory_account()
  : is_enabled_(active_simulation == nullptr && memory_ledger::instance().has_limit()) {
  // nop
}

memory_account::~memory_account() {
  if (is_enabled_)
    memory_ledger::instance().remove(this);
}

void memory_account::update(durable::engine& engine) {
  if (!is_enabled_ || engine.now().steady_ms < next_update_ms_)
    return;
  next_update_ms_ = engine.now().steady_ms + budget_interval_ms;
  const auto used = engine.entity_bytes();
  has_reported_entities_ = used != 0;
  if (const auto share = memory_ledger::instance().report(this, used))
    engine.set_memory_share(static_cast<std::size_t>(std::min<std::uint64_t>(*share, SIZE_MAX)));
}

/// An idle set must shrink when the store or another set grows.
std::uint64_t memory_account::due_ms(const durable::engine& engine) const noexcept {
  return is_enabled_ && (has_reported_entities_ || engine.entity_bytes() != 0)
           ? next_update_ms_ + idle_budget_interval_ms
           : durable::never;
}

} // namespace quorate::api
