// Serves the callers, reminders and inboxes of the ledger's releases 0.4.0 and 0.5.0, which have
// one message for all operations.
#pragma once

#include "examples/ledger/account.hpp"

namespace ledger {

enum class action { show, deposit, transfer, reserve, capture, release };

struct order {
  using reply = account;
  action kind = action::show;
  std::uint32_t amount = 0;
  std::string name{}; ///< The other account of a transfer, or the name of a reservation.
  std::chrono::milliseconds expires_in{};
  QUORATE_SCHEMA("order", 1, kind, amount, name, expires_in)
};

/// An order's messages and reminders are orders too, so they are also delivered after a rollback.
inline quorate::result<account> on_order(account_entity& self, const order& request) {
  constexpr quorate::entity_set<account, order> receivers{accounts.name};
  const auto& [kind, amount, name, expires_in] = request;
  if (kind != action::show
      && (name.size() > 4'096 || (kind == action::reserve && expires_in.count() <= 0)))
    return quorate::refuse("The name is too long, or the reservation has no expiry.");
  switch (kind) {
  case action::show:
    return self.state();
  case action::deposit:
    return credit(self, amount, name);
  case action::transfer:
    self.send(receivers[name], order{action::deposit, amount, self.key()});
    return debit(self, amount, name);
  case action::reserve:
    return start_reservation(self, {amount, name, expires_in}, order{action::release, 0, name});
  case action::capture:
    return on_capture(self, {name});
  case action::release:
    return on_release(self, {name});
  }
  return quorate::refuse("The order's kind is unknown.");
}

inline quorate::durable_behavior<account> with_released_orders(
  quorate::durable_behavior<account> behavior) {
  return behavior.on<order>(on_order).expose<order>();
}

} // namespace ledger
