#include "quorate/testing/memory_database.hpp"

#include "actors/client/lease_signals.hpp"
#include "runtime/durable/database/memory_tables.hpp"
#include "runtime/durable/sql/memory_items.hpp"

#include <mutex>

namespace quorate::testing {

class memory_database::state final : public entity_database {
public:
  result<durable::database_reply> execute(const std::string& set,
                                          const durable::database_request& request) override {
    return execute_in<durable::database_reply>(sets, set, request);
  }
  result<durable::sql::item_reply> execute(const std::string& set,
                                           const durable::sql::item_request& request) override {
    return execute_in<durable::sql::item_reply>(sql_sets, set, request);
  }

  std::mutex mutex; ///< Guards the members below.
  bool is_available = true;
  std::map<std::string, durable::memory_tables> sets;
  std::map<std::string, durable::sql::memory_items> sql_sets;

private:
  template <class Reply, class Sets, class Request>
  result<Reply> execute_in(Sets& tables, const std::string& set, const Request& request) {
    const auto now_ms = actors::unix_time_ms();
    const std::lock_guard guard{mutex};
    if (!is_available)
      return make_error(errc::database_unavailable, "The database in memory is set unavailable.");
    return tables[set].execute(request, now_ms);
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
  for (const auto& [key, row] : state_->sets[set].states.rows)
    if (!row.state.empty())
      out.emplace(key, row.json);
  for (const auto& [key, item] : state_->sql_sets[set].items)
    if (key.kind == durable::sql::item_kind::state)
      out.emplace(key.entity, item.json);
  return out;
}

memory_database memory_database::dump() const {
  memory_database out;
  const std::lock_guard guard{state_->mutex};
  out.state_->sets = state_->sets;
  out.state_->sql_sets = state_->sql_sets;
  return out;
}

void memory_database::restore(const memory_database& source) {
  auto copy = source.dump();
  const std::lock_guard guard{state_->mutex};
  state_->sets = std::move(copy.state_->sets);
  state_->sql_sets = std::move(copy.state_->sql_sets);
}

} // namespace quorate::testing
