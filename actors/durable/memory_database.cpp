#include "quorate/testing/memory_database.hpp"

#include "actors/client/lease_signals.hpp"
#include "runtime/durable/database/entity_database.hpp"
#include "runtime/durable/sql/memory_items.hpp"

#include <mutex>

namespace quorate::testing {

class memory_database::state final : public entity_database {
public:
  result<durable::sql::item_reply> execute(const std::string& set,
                                           const durable::sql::item_request& request) override {
    const auto now_ms = actors::unix_time_ms();
    const std::lock_guard guard{mutex};
    return is_available ? result<durable::sql::item_reply>{sets[set].execute(request, now_ms)}
                        : unavailable();
  }
  result<std::vector<std::string>> list_sets() override {
    std::vector<std::string> out;
    const std::lock_guard guard{mutex};
    for (const auto& [name, stored] : sets)
      if (!stored.positions.empty())
        out.push_back(name);
    return is_available ? result<std::vector<std::string>>{std::move(out)} : unavailable();
  }

  std::mutex mutex; ///< Guards the members below.
  bool is_available = true;
  std::map<std::string, durable::sql::memory_items> sets;

private:
  static error unavailable() {
    return make_error(errc::database_unavailable, "The database in memory is set unavailable.");
  }
};

memory_database::memory_database() : state_(std::make_shared<state>()) {
  // nop
}

std::shared_ptr<entity_database> memory_database::handle() const {
  return state_;
}

void memory_database::set_available(bool is_available) {
  const std::lock_guard guard{state_->mutex};
  state_->is_available = is_available;
}

std::map<std::string, std::string> memory_database::states(const std::string& set) const {
  std::map<std::string, std::string> out;
  const std::lock_guard guard{state_->mutex};
  for (const auto& [key, item] : state_->sets[set].items)
    if (key.kind == durable::sql::item_kind::state)
      out.emplace(key.entity, item.json);
  return out;
}

memory_database memory_database::dump() const {
  memory_database out;
  const std::lock_guard guard{state_->mutex};
  out.state_->sets = state_->sets;
  return out;
}

void memory_database::restore(const memory_database& source) {
  auto copy = source.dump();
  const std::lock_guard guard{state_->mutex};
  state_->sets = std::move(copy.state_->sets);
}

} // namespace quorate::testing
