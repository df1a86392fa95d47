// An order saga: reserve the stock, charge the card, and undo both if anything fails or times out.
#pragma once

#include <quorate/durable.hpp>

#include <map>

namespace saga {

using items = std::map<std::string, std::uint16_t>;
enum class phase { unknown, reserving, paying, confirmed, declined, sold_out, cancelled, expired };

// clang-format off
struct order { phase status{}; items wanted{}; int cents = 0, unreserved = 0; std::string receipt{}; QUORATE_SCHEMA("order", 1, status, wanted, cents, unreserved, receipt) };
struct stock { int available = 0, sold = 0; items held{}; QUORATE_SCHEMA("stock", 1, available, sold, held) };
struct place { items wanted{}; int cents = 0, timeout_ms = 60'000; QUORATE_SCHEMA("place", 1, wanted, cents, timeout_ms) };
struct show { using reply = order; QUORATE_SCHEMA("show", 1) };
struct cancel { using reply = phase; QUORATE_SCHEMA("cancel", 1) };
struct expire { QUORATE_SCHEMA("expire", 1) };
struct restock { using reply = stock; std::uint16_t count = 0; QUORATE_SCHEMA("restock", 1, count) };
struct reserve { std::uint16_t count = 0; QUORATE_SCHEMA("reserve", 1, count) };
struct settle { bool is_sold = false; QUORATE_SCHEMA("settle", 1, is_sold) };
struct charge { using reply = std::string; std::string order{}; int cents = 0; QUORATE_SCHEMA("charge", 1, order, cents) };
struct refund { std::string order{}; QUORATE_SCHEMA("refund", 1, order) };
// clang-format on

inline constexpr quorate::entity_set<order, place, show, cancel> orders{"orders"};
inline constexpr quorate::entity_set<stock, restock, reserve, settle> stocks{"stock"};
inline constexpr quorate::job_queue<charge, refund> payments{"payments"};

inline phase finish(quorate::durable_entity<order>& self, phase status) {
  if (self->status != phase::reserving && self->status != phase::paying)
    return self->status;
  if (self->status == phase::paying && status != phase::confirmed)
    self.enqueue(payments, refund{self.key()}); // Even a failed attempt may have charged the card.
  for (const auto& [sku, count] : self->wanted)
    self.send(stocks[sku], settle{status == phase::confirmed});
  self.cancel_reminder("timeout");
  self.erase_after(std::chrono::hours{30 * 24});
  return self->status = status;
}

inline quorate::durable_behavior<order> order_behavior() {
  return quorate::durable_behavior<order>{}
    .on<place>([](auto& self, const place& x) -> quorate::result<void> {
      if (self.exists() || x.wanted.empty() || x.wanted.size() > 100 || x.cents <= 0)
        return quorate::refuse(self.exists() ? "already_placed" : "invalid_order");
      self.state() = {phase::reserving, x.wanted, x.cents, static_cast<int>(x.wanted.size())};
      for (const auto& [sku, count] : x.wanted)
        self.ask(stocks[sku], reserve{count});
      self.set_reminder("timeout", std::chrono::milliseconds{x.timeout_ms}, expire{});
      return {};
    })
    .on_reply<reserve>([](auto& self, const quorate::result<void>& held) {
      if (!held) {
        finish(self, phase::sold_out);
      } else if (self->status == phase::reserving && --self->unreserved == 0) {
        self->status = phase::paying;
        self.ask(payments, charge{self.key(), self->cents});
      }
    })
    .on_reply<charge>([](auto& self, const quorate::result<std::string>& receipt) {
      if (finish(self, receipt ? phase::confirmed : phase::declined) == phase::confirmed && receipt)
        self->receipt = *receipt;
    })
    .on<show>([](auto& self, const show&) { return self.state(); })
    .on<cancel>([](auto& self, const cancel&) { return finish(self, phase::cancelled); })
    .on<expire>([](auto& self, const expire&) { finish(self, phase::expired); })
    .expose<place, show, cancel>();
}

inline quorate::durable_behavior<stock> stock_behavior() {
  return quorate::durable_behavior<stock>{}
    .on<restock>([](auto& self, const restock& x) {
      self->available += x.count;
      return self.state();
    })
    .on<reserve>([](auto& self, const reserve& x) -> quorate::result<void> {
      if (x.count > self->available)
        return quorate::refuse("sold_out");
      self->available -= self->held[self.sender()] = x.count;
      return {};
    })
    .on<settle>([](auto& self, const settle& x) {
      if (const auto hold = self->held.extract(self.sender()))
        (x.is_sold ? self->sold : self->available) += hold.mapped();
    })
    .expose<restock>();
}

} // namespace saga
