#include "web/connection_table.hpp"

#include <algorithm>
#include <vector>

namespace quorate::web {

namespace {

using clock = std::chrono::steady_clock;

/// Allows for three intercontinental round trips and a slow client.
constexpr std::chrono::seconds handshake_time_max{2};
/// Requests count as long-lived after this time. Most take milliseconds, or seconds during an
/// election.
constexpr std::chrono::seconds short_request_time_max{5};

} // namespace

void connection_table::add(const std::shared_ptr<connection_base>& connection) {
  auto& list = list_of(connection->state_);
  connection->position_ = list.insert(list.end(), connection);
  connection->state_since_ = clock::now();
  connection->is_listed_ = true;
  ++size_;
  reserve_slots(size_, kept_open_count());
}

void connection_table::set_state(connection_base& connection, connection_state state) {
  const auto before = connection.state_;
  if (before != state)
    connection.state_since_ = clock::now();
  if (connection.is_listed_)
    list_of(state).splice(list_of(state).end(), list_of(before), connection.position_);
  connection.state_ = state;
  const bool changes_slots = (before == connection_state::kept_open)
                             != (state == connection_state::kept_open);
  if (connection.is_listed_ && changes_slots)
    reserve_slots(size_, kept_open_count());
}

void connection_table::remove(connection_base& connection) {
  if (!connection.is_listed_)
    return;
  connection.is_listed_ = false;
  --size_;
  const auto alive = *connection.position_; // The table may hold the last reference.
  list_of(connection.state_).erase(connection.position_);
  reserve_slots(size_, kept_open_count());
}

/// Reserves slots for the given numbers of connections. Returns false if too few are available.
bool connection_table::reserve_slots(std::size_t total, std::size_t kept_open) {
  const auto others = total - kept_open;
  return slots_.take_shared(kept_open + others - std::min(others, slots_.own()));
}

bool connection_table::has_capacity() {
  return size_ < connections_max_ && reserve_slots(size_ + 1, kept_open_count());
}

bool connection_table::try_keep_open(connection_base& connection) {
  const auto reserved = connections_max_ / 8;
  if (connection.state_ == connection_state::kept_open)
    return true;
  if (kept_open_count() + reserved >= connections_max_
      || !reserve_slots(size_, kept_open_count() + 1))
    return false;
  set_state(connection, connection_state::kept_open);
  return true;
}

bool connection_table::remains_in_state(connection_base& connection, connection_state state) {
  // A request may have arrived, but still be unread because of a burst of new connections.
  if (state <= connection_state::reading)
    connection.read_available();
  return connection.state_ == state;
}

bool connection_table::evict_one(connection_state last) {
  for (const auto state :
       {connection_state::closing, connection_state::idle, connection_state::reading,
        connection_state::handshaking, connection_state::writing})
    while (state <= last && !list_of(state).empty()) {
      const auto oldest = list_of(state).front();
      if (state == connection_state::handshaking
          && clock::now() - oldest->state_since_ < handshake_time_max)
        break;
      if (!remains_in_state(*oldest, state))
        continue;
      oldest->close();
      return true;
    }
  return false;
}

void connection_table::enforce_limits() {
  std::vector<std::shared_ptr<connection_base>> handled_for_long;
  for (const auto& connection : list_of(connection_state::handling))
    if (clock::now() - connection->state_since_ >= short_request_time_max)
      handled_for_long.push_back(connection);
  for (const auto& connection : handled_for_long)
    if (!try_keep_open(*connection))
      connection->close();
  const auto surplus = slots_.surplus();
  for (auto n = surplus.idle; n > 0 && size_ - kept_open_count() > slots_.own(); --n)
    if (!evict_one(connection_state::idle))
      break;
  for (auto n = surplus.any; n > 0 && kept_open_count() > 0; --n) {
    // Older connections have more state to lose.
    const auto newest = list_of(connection_state::kept_open).back();
    newest->close();
  }
}

void connection_table::close_all() {
  for (auto& list : lists_)
    while (!list.empty()) {
      const auto first = list.front();
      first->close();
    }
}

} // namespace quorate::web
