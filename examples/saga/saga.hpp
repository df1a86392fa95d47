// An order saga: reserve the stock, charge the card, and undo both if anything fails or times out.
//
//   unknown --place--> reserving --all reserved--> paying --receipt--> confirmed
//
// Each handler call is one transaction, so a step and the change of the phase happen together. An
// order that ends in any other phase compensates for the steps that it has started; see `finish`.
#pragma once

#include <quorate/durable.hpp>

#include <algorithm>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>

namespace saga {

// -- states ---------------------------------------------------------------------------------------

using items = std::map<std::string, std::uint16_t>;

enum class phase {
  unknown,   ///< No order has this key.
  reserving, ///< Waits for a reply from the stock of each article.
  paying,    ///< Holds all articles, and waits for the payment worker.
  confirmed, ///< Paid; the articles are sold. This phase and the following phases are final.
  declined,  ///< The card was refused, or the charge has failed.
  sold_out,  ///< An article wasn't available.
  cancelled, ///< The customer has cancelled before the confirmation.
  expired,   ///< The order's timeout has passed before the confirmation.
  failed,    ///< A reservation has failed for a technical reason.
};

struct order {
  phase status{};
  items wanted{}; ///< Counts, by article.
  int cents = 0;
  int unreserved = 0; ///< The articles whose reservations are outstanding.
  std::string receipt{};
  /// The idempotency key at the payment provider. It is unique even if the order's key is reused.
  std::string payment{};
  QUORATE_SCHEMA("order", 1, status, wanted, cents, unreserved, receipt, payment)
};

/// A call writes the whole state, but only the rows that it changes. So each open order has a row.
struct reservation {
  std::uint16_t count = 0;
  QUORATE_SCHEMA("reservation", 1, count)
};
inline constexpr quorate::table<std::string, reservation> reservations{"reservations"}; // By order.
inline constexpr std::size_t order_key_bytes_max = 500; ///< Such a key always fits a row's key.

/// A build with only version 1 would overlook the rows. It can't read version 2, so its messages
/// wait for a newer owner.
struct stock {
  int available = 0;
  int sold = 0;
  items held{}; ///< The reservations that version 1 has left open. Nothing is added here.
  QUORATE_SCHEMA("stock", 2, available, sold, held)
};
/// Also the reply to `restock`, because a message keeps its reply type.
struct stock_v1 {
  int available = 0;
  int sold = 0;
  items held{};
  QUORATE_SCHEMA("stock", 1, available, sold, held)
};

// -- messages and jobs ----------------------------------------------------------------------------

struct place {
  items wanted{};
  int cents = 0;
  int timeout_ms = 60'000;
  QUORATE_SCHEMA("place", 1, wanted, cents, timeout_ms)
};
struct show {
  using reply = order;
  QUORATE_SCHEMA("show", 1)
};
/// Like `show`, but waits until the order is final.
struct outcome {
  using reply = order;
  QUORATE_SCHEMA("outcome", 1)
};
/// A stream of the order's phases, whose numbers are the cursors.
struct progress {
  using reply = quorate::event_list<phase>;
  std::uint64_t cursor = 0;
  QUORATE_SCHEMA("progress", 1, cursor)
};
struct cancel {
  using reply = phase;
  QUORATE_SCHEMA("cancel", 1)
};
struct expire {
  QUORATE_SCHEMA("expire", 1)
};

struct restock {
  using reply = stock_v1;
  std::uint16_t count = 0;
  QUORATE_SCHEMA("restock", 1, count)
};
struct reserve {
  std::uint16_t count = 0;
  QUORATE_SCHEMA("reserve", 1, count)
};
/// Sells or releases what the sender has reserved.
struct settle {
  bool is_sold = false;
  QUORATE_SCHEMA("settle", 1, is_sold)
};

struct charge {
  using reply = std::string; ///< The receipt.
  std::string order{};
  int cents = 0;
  std::string payment{};
  QUORATE_SCHEMA("charge", 1, order, cents, payment)
};
/// Undoes a charge, or prevents it if it comes later.
struct refund {
  std::string order{};
  std::string payment{};
  QUORATE_SCHEMA("refund", 1, order, payment)
};

inline constexpr quorate::entity_set<order, place, show, outcome, progress, cancel> orders{
  "orders"};
inline constexpr quorate::entity_set<stock, restock, reserve, settle> stocks{"stock"};
inline constexpr quorate::job_queue<charge, refund> payments{"payments"};

// -- orders ---------------------------------------------------------------------------------------

using order_entity = quorate::durable_entity<order>;

inline bool is_final(phase status) {
  return status >= phase::confirmed;
}

/// A refusal has had no effect. After any other error, a step may have had its effect.
template <class T>
bool is_refusal(const quorate::result<T>& reply) {
  return !reply && reply.error().code == quorate::errc::refused;
}

/// Enters a final phase, and sells or releases the articles. Messages between two entities keep
/// their order, so `settle` also undoes a reservation whose reply is outstanding.
inline void finish(order_entity& self, phase status) {
  self->status = status;
  for (const auto& [article, count] : self->wanted)
    self.send(stocks[article], settle{status == phase::confirmed});
  self.cancel_reminder("timeout");
  self.erase_after(std::chrono::hours{30 * 24});
}

/// Charges go first. Otherwise the refunds of expired orders would make further orders expire.
inline void enqueue_refund(order_entity& self, const refund& job) {
  quorate::job_options options;
  options.priority = -1;
  self.enqueue(payments, job, options);
}

/// Gives up an unfinished order. A charge that has started may have succeeded, so it is refunded.
inline void abandon(order_entity& self, phase status) {
  if (is_final(self->status))
    return;
  if (self->status == phase::paying) {
    self.cancel_question("charge");
    enqueue_refund(self, {self.key(), self->payment});
  }
  finish(self, status);
}

inline bool is_valid(const place& request) {
  const auto& wanted = request.wanted;
  const auto is_item = [](const auto& item) { return !item.first.empty() && item.second > 0; };
  return request.cents > 0 && !wanted.empty() && wanted.size() <= 100
         && std::all_of(wanted.begin(), wanted.end(), is_item);
}

/// Step 1: reserves all articles concurrently. One reminder limits the time of all steps.
inline quorate::result<void> on_place(order_entity& self, const place& request) {
  if (self.exists())
    return quorate::refuse(self->wanted.empty() ? "cancelled" : "already_placed");
  if (!is_valid(request) || self.key().size() > order_key_bytes_max)
    return quorate::refuse("invalid_order");
  self->status = phase::reserving;
  self->wanted = request.wanted;
  self->cents = request.cents;
  self->unreserved = static_cast<int>(request.wanted.size());
  for (const auto& [article, count] : request.wanted)
    self.ask(stocks[article], reserve{count});
  self.set_reminder("timeout", std::chrono::milliseconds{request.timeout_ms}, expire{});
  return {};
}

/// Step 2: charges the card after the last reservation.
inline void on_reserved(order_entity& self, const quorate::result<void>& held) {
  if (self->status != phase::reserving)
    return;
  if (!held)
    return abandon(self, is_refusal(held) ? phase::sold_out : phase::failed);
  if (--self->unreserved > 0)
    return;
  self->status = phase::paying;
  self->payment = self.key() + '@' + std::to_string(self.now().time_since_epoch().count());
  self.ask(payments, charge{self.key(), self->cents, self->payment}, quorate::named("charge"));
}

/// Step 3: confirms the order, or declines it.
inline void on_charged(order_entity& self, const quorate::result<std::string>& receipt) {
  if (self->status == phase::confirmed) // A restored job has repeated the charge.
    return;
  if (self->status != phase::paying) { // An earlier release has left the question open.
    enqueue_refund(self, {self.key(), self->payment});
  } else if (receipt) {
    self->receipt = *receipt;
    finish(self, phase::confirmed);
  } else if (is_refusal(receipt)) {
    finish(self, phase::declined);
  } else {
    abandon(self, phase::declined);
  }
}

/// An operator has removed the order. The next order of that key takes its reservation over.
inline void on_late_reservation(order_entity&, const reserve&, const quorate::result<void>&) {
  // nop
}

/// Refunds the charge of an order that an operator has removed; its key may belong to a new order
/// by now. An abandoned order has refunded its own payment.
inline void on_late_charge(order_entity& self, const charge& asked,
                           const quorate::result<std::string>& receipt) {
  if (asked.payment != self->payment && !is_refusal(receipt))
    enqueue_refund(self, {asked.order, asked.payment});
}

/// Also stores the cancellation of an unknown order, because it may have overtaken `place`.
inline phase on_cancel(order_entity& self, const cancel&) {
  abandon(self, phase::cancelled);
  return self->status;
}

inline void on_expire(order_entity& self, const expire&) {
  abandon(self, phase::expired);
}

inline order on_show(const order_entity& self, const show&) {
  return self.state();
}

inline quorate::result<order> on_outcome(const order_entity& self, const outcome&) {
  if (!is_final(self->status))
    return self.wait();
  return self.state();
}

inline quorate::result<progress::reply> on_progress(const order_entity& self,
                                                    const progress& request) {
  if (const auto number = static_cast<std::uint64_t>(self->status); number > request.cursor)
    return progress::reply{{number, self->status}};
  if (!is_final(self->status))
    return self.wait();
  return progress::reply{}; // Ends the stream.
}

inline quorate::durable_behavior<order> order_behavior() {
  return quorate::durable_behavior<order>{}
    .on<place>(on_place)
    .on_reply<reserve>(on_reserved)
    .on_late_reply<reserve>(on_late_reservation)
    .on_reply<charge>(on_charged)
    .on_late_reply<charge>(on_late_charge)
    .on_read<show>(on_show)
    .on_read<outcome>(on_outcome)
    .stream<progress>(on_progress)
    .on<cancel>(on_cancel)
    .on<expire>(on_expire)
    .expose<place, show, outcome, cancel>();
}

// -- stock ----------------------------------------------------------------------------------------

using stock_entity = quorate::durable_entity<stock>;

inline stock_v1 on_restock(stock_entity& self, const restock& delivery) {
  self->available += delivery.count;
  return {self->available, self->sold, self->held};
}

/// Removes the sender's reservation, and returns its count, or zero.
inline int take_reservation(stock_entity& self) {
  if (const auto old = self->held.extract(self.sender()))
    return old.mapped();
  const auto row = self[reservations].get(self.sender());
  self[reservations].erase(self.sender());
  return row ? row->count : 0;
}

inline quorate::result<void> on_reserve(stock_entity& self, const reserve& request) {
  if (self.sender().size() > order_key_bytes_max) // A failing `put` would hold up all orders.
    return quorate::refuse("invalid_order");
  self->available += take_reservation(self); // A removed order of the same key may have left one.
  if (request.count > self->available)
    return quorate::refuse("sold_out"); // A refusal discards the changes above.
  self[reservations].put(self.sender(), reservation{request.count});
  self->available -= request.count;
  return {};
}

inline void on_settle(stock_entity& self, const settle& request) {
  if (!self.exists()) // Nobody has stocked the article.
    return;
  const int count = take_reservation(self); // Zero if the reservation was refused.
  if (request.is_sold)
    self->sold += count;
  else
    self->available += count;
}

inline quorate::durable_behavior<stock> stock_behavior() {
  return quorate::durable_behavior<stock>{}
    .use(reservations)
    .upgrade_from<stock_v1>([](const stock_v1& x) {
      return stock{x.available, x.sold, x.held};
    })
    .on<restock>(on_restock)
    .on<reserve>(on_reserve)
    .on<settle>(on_settle)
    .expose<restock>();
}

} // namespace saga
