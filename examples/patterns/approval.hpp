// A person approves or rejects an expense, and a deadline decides if that person doesn't.
#pragma once

#include <quorate/durable.hpp>

#include <chrono>
#include <string>

namespace approval {

enum class verdict { open, approved, rejected, expired };

struct expense {
  verdict status{};
  quorate::timestamp deadline{};
  std::string approver{};
  QUORATE_SCHEMA("expense", 1, status, deadline, approver)
};

struct submit {
  quorate::timestamp deadline{};
  std::string approver{};
  QUORATE_SCHEMA("submit", 1, deadline, approver)
  QUORATE_REQUIRED(deadline, approver)
};
struct decide {
  verdict status{};
  QUORATE_SCHEMA("decide", 1, status)
};
struct await_verdict {
  using reply = verdict;
  QUORATE_SCHEMA("await_verdict", 1)
};
/// A job that mails the approver.
struct notify {
  std::string expense{};
  QUORATE_SCHEMA("notify", 1, expense)
};
struct expire {
  QUORATE_SCHEMA("expire", 1)
};
struct nudge {
  QUORATE_SCHEMA("nudge", 1)
};

inline constexpr quorate::entity_set<expense, submit, decide, await_verdict> expenses{"expenses"};
inline constexpr quorate::job_queue<notify> mails{"mails"};

using entity = quorate::durable_entity<expense>;

inline quorate::result<void> on_submit(entity& self, const submit& request) {
  if (self.exists())
    return quorate::refuse("already_submitted");
  if (self.caller().empty() || request.approver.empty() || request.approver == self.caller())
    return quorate::refuse("needs_two_people");
  self->approver = request.approver;
  self->deadline = request.deadline;
  self.enqueue(mails, notify{self.key()});
  self.set_cron_reminder("nudge", "0 9 * * MON-FRI", nudge{});
  self.set_reminder("deadline", request.deadline, expire{});
  return {};
}

inline void close(entity& self, verdict outcome) {
  self->status = outcome;
  self.cancel_reminder("nudge");
  self.cancel_reminder("deadline");
  self.log("decided");
}

inline quorate::result<void> on_decide(entity& self, const decide& decision) {
  if (self->status != verdict::open || self.now() >= self->deadline)
    return quorate::refuse("not_open");
  if (self.caller() != self->approver)
    return quorate::refuse("not_the_approver");
  if (decision.status != verdict::approved && decision.status != verdict::rejected)
    return quorate::refuse("invalid_verdict");
  close(self, decision.status);
  return {};
}

inline quorate::result<verdict> on_await_verdict(const entity& self, const await_verdict&) {
  if (self->status == verdict::open)
    return self.wait();
  return self->status;
}

inline quorate::durable_behavior<expense> behavior() {
  return quorate::durable_behavior<expense>{}
    .on<submit>(on_submit)
    .on<decide>(on_decide)
    .on<expire>([](entity& self, const expire&) { close(self, verdict::expired); })
    .on<nudge>([](entity& self, const nudge&) { self.enqueue(mails, notify{self.key()}); })
    .on_read<await_verdict>(on_await_verdict);
}

} // namespace approval
