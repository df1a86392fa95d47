// A ledger's account as a durable entity: deposits, transfers, and reservations that expire.
#pragma once

#include <quorate/durable.hpp>

#include <map>

namespace ledger {

struct account {
  std::uint64_t entry = 0, balance = 0; // `entry` numbers the account's bookings.
  std::map<std::string, std::uint32_t> reserved{};
  QUORATE_SCHEMA("account", 1, entry, balance, reserved)
};

enum class action { show, deposit, transfer, reserve, capture, release };
struct order {
  using reply = account;
  action kind = action::show;
  std::uint32_t amount = 0;
  std::string name{}; // The other account of a transfer, or the name of a reservation.
  std::chrono::milliseconds expires_in{};
  QUORATE_SCHEMA("order", 1, kind, amount, name, expires_in)
};

inline constexpr quorate::entity_set<account, order> accounts{"accounts"};

/// One call is one transaction, so an error discards everything that precedes it.
inline quorate::result<account> book(quorate::durable_entity<account>& self, const order& request) {
  auto& state = self.state();
  auto [kind, amount, name, expires_in] = request;
  const auto before = state.balance;
  if (kind == action::show)
    return state;
  if (name.size() > 4'096 || (kind == action::reserve && expires_in.count() <= 0))
    return quorate::refuse("The name is too long, or the reservation has no expiry.");
  if (kind == action::transfer) {
    self.send(accounts[name], order{action::deposit, amount, self.key()});
  } else if (kind == action::reserve) {
    if (!state.reserved.emplace(name, amount).second)
      return quorate::refuse("The reservation already exists.");
    self.set_reminder(name, expires_in, order{action::release, 0, name});
  } else if (kind == action::capture || kind == action::release) {
    const auto reservation = state.reserved.extract(name);
    if (!reservation)
      return quorate::refuse("The reservation doesn't exist, or has expired.");
    amount = kind == action::release ? reservation.mapped() : 0;
    self.cancel_reminder(name);
  }
  const bool is_debit = kind == action::transfer || kind == action::reserve;
  if (is_debit && amount > before)
    return quorate::refuse("The balance is too low.");
  state.balance = is_debit ? before - amount : before + amount;
  self.enqueue("journal", self.key() + '/' + std::to_string(++state.entry),
               std::to_string(state.balance) + ' ' + self.idempotency_key() + ' ' + name);
  return state;
}

} // namespace ledger
