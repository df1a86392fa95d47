#include "service/http/connection_table.hpp"

#include <algorithm>
#include <iterator>
#include <vector>

namespace quorate::web {

namespace {

using clock = std::chrono::steady_clock;

/// A TLS handshake may be evicted after this time, which allows for three intercontinental round
/// trips and a slow client.
constexpr std::chrono::seconds handshake_time_max{2};
/// Requests count as long-lived after this time. Most take milliseconds, or seconds during an
/// election.
constexpr std::chrono::seconds short_request_time_max{5};
/// A stopping server keeps a connection for this long after its accept or its last response,
/// because the client may be sending a request, which closing would fail.
constexpr std::chrono::milliseconds drain_idle_time{500};
/// How long a stopping server waits for the rest of a request.
constexpr std::chrono::seconds drain_read_time{5};

bool is_drain_over(connection_state state, clock::duration in_state, clock::duration stopping) {
  if (state <= connection_state::idle)
    return in_state >= drain_idle_time;
  return state <= connection_state::handshaking && stopping >= drain_read_time;
}

} // namespace

void connection_table::add(const std::shared_ptr<connection_base>& connection) {
  auto& list = connections_in_state(connection->state_);
  connection->list_position_ = list.insert(list.end(), connection);
  connection->state_entered_at_ = clock::now();
  connection->is_in_table_ = true;
  ++size_;
  reserve_slots(size_, long_lived_count());
}

void connection_table::set_state(connection_base& connection, connection_state state) {
  const auto before = connection.state_;
  if (before != state)
    connection.state_entered_at_ = clock::now();
  if (connection.is_in_table_)
    connections_in_state(state).splice(connections_in_state(state).end(),
                                       connections_in_state(before), connection.list_position_);
  connection.state_ = state;
  const bool changes_slots = (before == connection_state::long_lived)
                             != (state == connection_state::long_lived);
  if (connection.is_in_table_ && changes_slots)
    reserve_slots(size_, long_lived_count());
}

void connection_table::remove(connection_base& connection) {
  if (!connection.is_in_table_)
    return;
  connection.is_in_table_ = false;
  --size_;
  const auto alive = *connection.list_position_; // The table may hold the last reference.
  connections_in_state(connection.state_).erase(connection.list_position_);
  reserve_slots(size_, long_lived_count());
}

/// Reserves slots for the given numbers of connections. Returns false if too few are available.
bool connection_table::reserve_slots(std::size_t total, std::size_t kept_open) {
  const auto others = total - kept_open;
  return connection_slots_.take_shared(kept_open + others
                                       - std::min(others, connection_slots_.own()));
}

bool connection_table::has_capacity() {
  return size_ < connections_max_ && reserve_slots(size_ + 1, long_lived_count());
}

bool connection_table::try_reserve_long_lived_slot(connection_base& connection) {
  const auto reserved = connections_max_ / 8;
  if (connection.state_ == connection_state::long_lived)
    return true;
  if (long_lived_count() + reserved >= connections_max_
      || !reserve_slots(size_, long_lived_count() + 1))
    return false;
  set_state(connection, connection_state::long_lived);
  return true;
}

bool connection_table::read_input_and_recheck_state(connection_base& connection,
                                                    connection_state state) {
  // A request may have arrived, but still be unread because of a burst of new connections.
  if (state <= connection_state::reading)
    connection.read_available();
  return connection.state_ == state;
}

bool connection_table::evict_one(connection_state last) {
  for (const auto state :
       {connection_state::closing, connection_state::idle, connection_state::reading,
        connection_state::handshaking, connection_state::writing})
    while (state <= last && !connections_in_state(state).empty()) {
      const auto oldest = connections_in_state(state).front();
      if (state == connection_state::handshaking
          && clock::now() - oldest->state_entered_at_ < handshake_time_max)
        break;
      if (!read_input_and_recheck_state(*oldest, state))
        continue;
      oldest->close();
      return true;
    }
  return false;
}

void connection_table::enforce_limits() {
  std::vector<std::shared_ptr<connection_base>> handled_for_long;
  for (const auto& connection : connections_in_state(connection_state::handling))
    if (clock::now() - connection->state_entered_at_ >= short_request_time_max)
      handled_for_long.push_back(connection);
  for (const auto& connection : handled_for_long)
    if (!try_reserve_long_lived_slot(*connection))
      connection->close();
  const auto surplus = connection_slots_.surplus();
  for (auto n = surplus.idle; n > 0 && size_ - long_lived_count() > connection_slots_.own(); --n)
    if (!evict_one(connection_state::idle))
      break;
  for (auto n = surplus.any; n > 0 && long_lived_count() > 0; --n) {
    // Close the newest long-lived connection, because older connections have more state to lose.
    const auto newest = connections_in_state(connection_state::long_lived).back();
    newest->close();
  }
}

std::size_t connection_table::close_stalled(const stall_cutoffs& cutoffs) {
  std::vector<std::shared_ptr<connection_base>> stalled;
  for (const auto& list : connections_by_state_)
    for (const auto& connection : list)
      if (connection->is_stalled(cutoffs))
        stalled.push_back(connection);
  for (const auto& connection : stalled)
    connection->close();
  return stalled.size();
}

std::vector<std::shared_ptr<connection_base>> connection_table::connections_to_drain() const {
  std::vector<std::shared_ptr<connection_base>> out;
  for (const auto& list : connections_by_state_)
    std::copy_if(list.begin(), list.end(), std::back_inserter(out),
                 [](const auto& x) { return x->needs_drain(); });
  return out;
}

bool connection_table::drain(clock::time_point stopping_since) {
  const auto now = clock::now();
  for (const auto& connection : connections_to_drain())
    if (is_drain_over(connection->state_, now - connection->state_entered_at_, now - stopping_since)
        && read_input_and_recheck_state(*connection, connection->state_))
      connection->close();
  return connections_to_drain().empty();
}

void connection_table::abort_requests() {
  for (const auto& connection : connections_to_drain())
    connection->abort_request();
}

void connection_table::close_all() {
  for (auto& list : connections_by_state_)
    while (!list.empty()) {
      const auto first = list.front();
      first->close();
    }
}

} // namespace quorate::web
