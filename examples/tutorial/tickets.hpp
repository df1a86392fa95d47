// The entity of docs/tutorial.md: a concert whose seats are held, and then bought or freed.
#pragma once

#include <quorate/durable.hpp>

#include <chrono>
#include <cstdint>
#include <map>
#include <string>

struct concert {
  int available = 0;
  std::map<std::string, int> held{}; // Seats, by customer.
  QUORATE_SCHEMA("concert", 1, available, held)
};

struct offer {
  using reply = concert;
  std::uint16_t seats = 0;
  QUORATE_SCHEMA("offer", 1, seats)
  QUORATE_REQUIRED(seats)
};
struct hold {
  using reply = concert;
  std::string customer{};
  std::uint16_t seats = 1;
  QUORATE_SCHEMA("hold", 1, customer, seats)
  QUORATE_REQUIRED(customer)
};
struct buy {
  using reply = concert;
  std::string customer{};
  QUORATE_SCHEMA("buy", 1, customer)
  QUORATE_REQUIRED(customer)
};
struct expire {
  std::string customer{};
  QUORATE_SCHEMA("expire", 1, customer)
};

inline constexpr quorate::entity_set<concert, offer, hold, buy> concerts{"concerts"};
using concert_entity = quorate::durable_entity<concert>;

inline concert on_offer(concert_entity& self, const offer& request) {
  self->available += request.seats;
  return self.state();
}

inline quorate::result<concert> on_hold(concert_entity& self, const hold& request) {
  if (request.seats > self->available)
    return quorate::refuse("sold_out");
  self->available -= request.seats;
  self->held[request.customer] += request.seats;
  self.set_reminder("hold/" + request.customer, std::chrono::minutes{10}, expire{request.customer});
  return self.state();
}

inline quorate::result<concert> on_buy(concert_entity& self, const buy& request) {
  if (self->held.erase(request.customer) == 0)
    return quorate::refuse("nothing_held");
  self.cancel_reminder("hold/" + request.customer);
  return self.state();
}

inline void on_expire(concert_entity& self, const expire& reminder) {
  self->available += self->held[reminder.customer];
  self->held.erase(reminder.customer);
}

inline quorate::durable_behavior<concert> concert_behavior() {
  return quorate::durable_behavior<concert>{}
    .on<offer>(on_offer)
    .on<hold>(on_hold)
    .on<buy>(on_buy)
    .on<expire>(on_expire)
    .expose<offer, hold, buy>();
}
