// A ledger's account as a durable entity: deposits, transfers, and reservations that expire.
//
// Each handler call is one transaction. So a refusal discards everything that the handler has done
// before, including its messages and reminders.
#pragma once

#include <quorate/durable.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

namespace ledger {

struct account {
  std::uint64_t entry = 0;                         ///< The number of the last booking.
  std::uint64_t balance = 0;                       ///< Excludes the reserved amounts.
  std::map<std::string, std::uint32_t> reserved{}; ///< Amounts, by the reservation's name.
  QUORATE_SCHEMA("account", 1, entry, balance, reserved)
};

// -- messages -------------------------------------------------------------------------------------

struct show {
  using reply = account;
  QUORATE_SCHEMA("show", 1)
};
struct deposit {
  using reply = account;
  std::uint32_t amount = 0;
  QUORATE_SCHEMA("deposit", 1, amount)
  QUORATE_REQUIRED(amount)
};
struct transfer {
  using reply = account;
  std::uint32_t amount = 0;
  std::string to{};
  QUORATE_SCHEMA("transfer", 1, amount, to)
  QUORATE_REQUIRED(amount, to)
};
/// Sets an amount aside until it is captured or released, or expires.
struct reserve {
  using reply = account;
  std::uint32_t amount = 0;
  std::string name{};
  std::chrono::milliseconds expires_in{};
  QUORATE_SCHEMA("reserve", 1, amount, name, expires_in)
  QUORATE_REQUIRED(amount, name, expires_in)
};
/// Spends a reserved amount.
struct capture {
  using reply = account;
  std::string name{};
  QUORATE_SCHEMA("capture", 1, name)
  QUORATE_REQUIRED(name)
};
/// Returns a reserved amount to the balance.
struct release {
  using reply = account;
  std::string name{};
  QUORATE_SCHEMA("release", 1, name)
  QUORATE_REQUIRED(name)
};

inline constexpr quorate::entity_set<account, show, deposit, transfer, reserve, capture, release>
  accounts{"accounts"};

// -- bookings -------------------------------------------------------------------------------------

using account_entity = quorate::durable_entity<account>;

/// Adds a job with the booking's journal entry. `subject` is the other account or the reservation.
inline account record_booking(account_entity& self, const std::string& subject) {
  ++self->entry;
  self.enqueue("journal", self.key() + '/' + std::to_string(self->entry),
               std::to_string(self->balance) + ' ' + self.idempotency_key() + ' ' + subject);
  return self.state();
}

inline account credit(account_entity& self, std::uint32_t amount, const std::string& subject) {
  self->balance += amount;
  return record_booking(self, subject);
}

inline quorate::result<account> debit(account_entity& self, std::uint32_t amount,
                                      const std::string& subject) {
  if (amount > self->balance)
    return quorate::refuse("The balance is too low.");
  self->balance -= amount;
  return record_booking(self, subject);
}

/// Returns the amount that was reserved.
inline quorate::result<std::uint32_t> end_reservation(account_entity& self,
                                                      const std::string& name) {
  const auto reservation = self->reserved.extract(name);
  if (!reservation)
    return quorate::refuse("The reservation doesn't exist, or has expired.");
  self.cancel_reminder(name);
  return reservation.mapped();
}

// -- handlers -------------------------------------------------------------------------------------

inline account on_show(const account_entity& self, const show&) {
  return self.state();
}

/// The sender is the paying account of a transfer, and empty otherwise.
inline account on_deposit(account_entity& self, const deposit& request) {
  return credit(self, request.amount, self.sender());
}

/// The message is committed with the debit and delivered exactly once, so no money is lost.
inline quorate::result<account> on_transfer(account_entity& self, const transfer& request) {
  if (request.to.empty())
    return quorate::refuse("The transfer has no receiver.");
  self.send(accounts[request.to], deposit{request.amount});
  return debit(self, request.amount, request.to);
}

/// The account receives `on_expiry`, unless the reservation ends before.
template <class Message>
quorate::result<account> start_reservation(account_entity& self, const reserve& request,
                                           const Message& on_expiry) {
  if (request.expires_in.count() <= 0)
    return quorate::refuse("The reservation has no expiry.");
  if (!self->reserved.emplace(request.name, request.amount).second)
    return quorate::refuse("The reservation already exists.");
  self.set_reminder(request.name, request.expires_in, on_expiry);
  return debit(self, request.amount, request.name);
}

inline quorate::result<account> on_reserve(account_entity& self, const reserve& request) {
  return start_reservation(self, request, release{request.name});
}

inline quorate::result<account> on_capture(account_entity& self, const capture& request) {
  if (const auto amount = end_reservation(self, request.name); !amount)
    return amount.error();
  return record_booking(self, request.name);
}

inline quorate::result<account> on_release(account_entity& self, const release& request) {
  const auto amount = end_reservation(self, request.name);
  if (!amount)
    return amount.error();
  return credit(self, *amount, request.name);
}

inline quorate::durable_behavior<account> account_behavior() {
  return quorate::durable_behavior<account>{}
    .on_read<show>(on_show)
    .on<deposit>(on_deposit)
    .on<transfer>(on_transfer)
    .on<reserve>(on_reserve)
    .on<capture>(on_capture)
    .on<release>(on_release)
    .expose<show, deposit, transfer, reserve, capture, release>();
}

} // namespace ledger
