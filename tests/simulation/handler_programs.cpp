#include "tests/simulation/handler_programs.hpp"

#include <algorithm>
#include <bitset>
#include <limits>
#include <stdexcept>

namespace handler_programs {

namespace {

constexpr auto round_length = slots_per_round * slot_length;
constexpr int retention_slots = 50;
static_assert(round_length == std::chrono::minutes{1}, "Cron reminders are due in slot zero.");

/// Returns the time until the slot comes up in this round or the next.
std::chrono::milliseconds delay_until(const entity& self, int slot) {
  const auto in_round = (self.now() - start_of(slot % slots_per_round - slots_per_round))
                        % round_length;
  return std::chrono::ceil<std::chrono::milliseconds>(round_length - in_round);
}

std::string other_than(const std::string& key) {
  return key == "a" ? "b" : "a";
}

/// The cancellation of a new job would race with its claim.
bool may_cancel(entity& self) {
  return self->job_slot != slot_at(self.now());
}

void record(entity& self, const std::string& event) {
  self->text += std::to_string(slot_at(self.now())) + ": " + event + " from " + self.sender_set()
                + '/' + self.sender() + ' ' + self.idempotency_key() + self.question_name()
                + " open " + std::to_string(self.open_questions()) + " rows "
                + std::to_string(self[notes].size()) + (self.exists() ? "\n" : " (new)\n");
  self->changed_slot = slot_at(self.now());
  self.log(self.key() + ' ' + std::to_string(self->changed_slot) + ' ' + without_ids(event + '\n'));
}

quorate::result<echo> on_await_change(const entity& self, const await_change& awaited) {
  if (self->changed_slot >= awaited.slot)
    return echo{"changed", 1.0 * self->changed_slot};
  if (slot_at(self.now()) >= awaited.last_slot)
    return echo{"unchanged"};
  return self.wait_until(start_of(awaited.last_slot));
}

auto reply_recorder(const std::string& label) {
  return [label](entity& self, const invoke& asked, const quorate::result<echo>& outcome) {
    record(self, label + std::to_string(asked.routine) + ' ' + describe(outcome));
  };
}

class generator {
public:
  explicit generator(const std::function<int(int)>& below) : below_(below) {
    // nop
  }

  program run() && {
    out_.options.attempts_max = 1 + below_(2);
    out_.options.first_backoff = round_length;
    out_.options.idempotency_retention = retention_slots * slot_length;
    out_.options.shards.count = 1 + below_(4);
    out_.reads_questions = below_(2) == 0;
    out_.takes_late_replies = below_(2) == 0;
    used_slots_.set(0);
    while (used_slots_.count() < slots_per_round * 2 / 3) {
      now_ = take_slot(now_ + (below_(30) == 0 ? 2 * retention_slots : below_(5)));
      out_.steps.push_back(next_step());
      out_.steps.back().slot = now_;
    }
    return std::move(out_);
  }

private:
  using action = std::function<void(entity&)>;

  int take_slot(int earliest) {
    while (used_slots_[earliest % slots_per_round])
      ++earliest;
    used_slots_.set(earliest % slots_per_round);
    return earliest;
  }

  int timer_slot() {
    return take_slot(now_ + below_(60));
  }

  step next_step() {
    const std::string key = below_(2) == 0 ? "a" : "b";
    const int choice = below_(23);
    if (choice >= 20) {
      const auto kind = choice == 20 ? step::kind::waiting_request : step::kind::waiting_question;
      return {kind, 0, key, 0, {}, {now_ + below_(20), timer_slot()}};
    }
    if (choice < 7 && !answers_.empty()) // Often repeats an answer, or precedes its question.
      return answers_[answers_.size() - 1 - below_(std::min<int>(answers_.size(), 5))];
    if (choice < 10)
      return keyed_request(key);
    if (choice == 10) {
      const invoke tick{add_routine(key, 0)};
      out_.routines.push_back(
        {{[tick](entity& self) { self.set_periodic_reminder("r0", round_length, tick); }}});
      return {step::kind::request, 0, key, tick.routine + 1};
    }
    return {choice < 13 ? step::kind::deliver : step::kind::request, 0, key, add_routine(key, 2)};
  }

  /// Repeats a request at most once, and not while its stored reply may be expiring.
  step keyed_request(const std::string& key) {
    if (!repeatable_.empty() && below_(5) < 2) {
      auto repeated = std::move(repeatable_.back());
      repeatable_.pop_back();
      if (below_(4) == 0)
        repeated.routine = add_routine(repeated.key, 0);
      if (const int age = now_ - repeated.slot;
          age < retention_slots || age > retention_slots * 3 / 2)
        return repeated;
    }
    return repeatable_.emplace_back(
      step{step::kind::request, now_, key, add_routine(key, 0), "id" + std::to_string(now_)});
  }

  int add_routine(const std::string& key, int depth, int plain_percent = 80) {
    routine added;
    for (int left = depth == 0 ? 0 : 1 + below_(3); left > 0; --left)
      added.actions.push_back(next_action(key, depth - 1));
    if (below_(100) >= plain_percent)
      added.end = static_cast<ending>(1 + below_(static_cast<int>(ending::foreign_exception)));
    added.recovery_slot = now_ + below_(2 * slots_per_round);
    out_.routines.push_back(std::move(added));
    return static_cast<int>(out_.routines.size()) - 1;
  }

  action next_action(const std::string& key, int depth) {
    const auto name = 'r' + std::to_string(below_(3));
    switch (below_(28)) {
    case 0:
    case 1:
      return [sent = invoke{add_routine(other_than(key), depth)}](entity& self) {
        self.send(subjects[other_than(self.key())], sent);
      };
    case 2:
    case 3:
      return [name, slot = timer_slot(), due = invoke{add_routine(key, depth)}](entity& self) {
        self.set_reminder(name, delay_until(self, slot), due);
      };
    case 4:
      return [name](entity& self) { self.cancel_reminder(name); };
    case 5:
      return [slot = timer_slot()](entity& self) { self.erase_after(delay_until(self, slot)); };
    case 6:
      return
        [erases = below_(2) == 0](entity& self) { erases ? self.erase() : self.cancel_erase(); };
    case 7:
      return [](entity& self) { self.passivate(); };
    case 8:
      return [name](entity& self) { self.enqueue("unserved", name, ""); };
    case 9:
      return [sent = add_outside_routine(key)](entity& self) { self.enqueue(chores, sent); };
    case 10:
    case 11:
      return [name](entity& self) {
        if (may_cancel(self) && self.cancel_question(name))
          record(self, "cancelled " + name);
      };
    case 12:
    case 13:
    case 14:
      return [row = below_(8)](entity& self) { self[notes].put(row, {self.key(), 1.0 * row}); };
    case 15:
    case 16:
      return [row = below_(8), is_range = below_(2) == 0](entity& self) {
        record(self, std::to_string(is_range ? self[notes].erase_before(row)
                                             : self[notes].after(row, 3).size()));
      };
    case 17:
      return [name, due = invoke{add_routine(key, 0, 100)}](entity& self) {
        self.set_cron_reminder(name, "* * * * *", due);
      };
    default:
      return next_question(key, depth);
    }
  }

  invoke add_outside_routine(const std::string& key) {
    answers_.push_back({step::kind::answer, 0, key, add_routine(key, 0, 30)});
    return {answers_.back().routine};
  }

  action next_question(const std::string& key, int depth) {
    const int receiver = below_(3);
    const auto asked = receiver == 0 ? invoke{add_routine(other_than(key), depth)}
                                     : add_outside_routine(key);
    const auto name = below_(2) == 0 ? "" : 'r' + std::to_string(below_(3));
    return [receiver, asked, name, timeout_slot = below_(3) == 0 ? timer_slot() : 0](entity& self) {
      auto options = quorate::named(may_cancel(self) ? name : "");
      if (timeout_slot != 0)
        options = options.timeout(delay_until(self, timeout_slot));
      if (receiver == 0)
        return self.ask(subjects[other_than(self.key())], asked, options);
      if (receiver == 1)
        return self.ask(peers[std::to_string(asked.routine)], asked, options);
      self.ask(chores, asked, options);
      self->job_slot = slot_at(self.now());
    };
  }

  const std::function<int(int)>& below_;
  program out_;
  int now_ = 50; ///< The cluster has started by then.
  std::bitset<slots_per_round> used_slots_;
  std::vector<step> answers_;
  std::vector<step> repeatable_;
};

} // namespace

quorate::result<echo> routine::finish() const {
  switch (end) {
  case ending::reply:
    return echo{"plain", 0.1};
  case ending::binary_reply:
    return echo{"\x89PNG\xff"};
  case ending::infinite_reply:
    return echo{"", std::numeric_limits<double>::infinity()};
  case ending::refusal:
    return quorate::refuse("declined");
  case ending::error:
    return quorate::error{quorate::errc::unreachable, "outage"};
  case ending::exception:
    throw std::runtime_error{"broken"};
  default:
    throw ending{end};
  }
}

quorate::durable_behavior<journal> program::behavior() const {
  quorate::durable_behavior<journal> out;
  out
    .on<invoke>([this](entity& self, const invoke& message) {
      const auto& invoked = routines.at(message.routine);
      record(self, "routine " + std::to_string(message.routine));
      for (const auto& action : invoked.actions)
        action(self);
      return slot_at(self.now()) < invoked.recovery_slot ? invoked.finish() : routine{}.finish();
    })
    .on<touch>([](entity&, const touch&) {})
    .on_read<await_change>(on_await_change)
    .use(notes);
  if (reads_questions)
    out.on_reply<invoke>(reply_recorder("reply to "));
  else
    out.on_reply<invoke>(
      [](entity& self, const quorate::result<echo>& x) { record(self, describe(x)); });
  if (takes_late_replies)
    out.on_late_reply<invoke>(reply_recorder("late reply to "));
  return out;
}

program generate(const std::function<int(int)>& below) {
  return generator{below}.run();
}

std::chrono::system_clock::time_point start_of(int slot) {
  return std::chrono::system_clock::from_time_t(1'893'456'000) + slot * slot_length;
}

int slot_at(std::chrono::system_clock::time_point time) {
  return static_cast<int>((time - start_of(0)) / slot_length);
}

std::string describe(const quorate::result<echo>& outcome) {
  return outcome ? outcome->text + ' ' + std::to_string(outcome->number)
                 : to_string(outcome.error());
}

std::string without_ids(std::string text) {
  for (const std::string_view lead : {"invoke/", "message 0", "question/", "reply within "}) {
    for (auto start = text.find(lead); start != std::string::npos; start = text.find(lead, start)) {
      start += lead.size();
      text.erase(start, text.find_first_of(" '\n", start) - start);
    }
  }
  return text;
}

} // namespace handler_programs
