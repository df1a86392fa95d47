#include "simulation/kernel/scheduler.hpp"

#include "simulation/kernel/kernel.hpp"
#include "simulation/kernel/real_function.hpp"
#include "simulation/kernel/signals.hpp"

#include <unistd.h>

#include <cerrno>
#include <climits>
#include <cstring>

namespace quorate::simulated {

namespace {

/// Timeouts expire up to this much late, as with Linux's default timer slack.
constexpr nanos timer_slack = 50us;
/// After this many calls without an idle moment, the ready threads are assumed to poll.
constexpr std::uint64_t busy_calls = 2'000;
/// Above Linux's largest process id, so that no real process has a simulated id.
constexpr pid_t first_process_id = 5'000'000;

void wait_for_turn(thread& self) {
  while (QUORATE_REAL(sem_wait)(&self.may_run) != 0) {
    // A signal interrupted the wait.
  }
}

} // namespace

scheduler::scheduler(run_record& record, std::uint64_t seed, host& test_host, nanos time_limit)
  : record_(record),
    random_(seed, random_use::scheduling),
    time_limit_(time_limit) {
  if (::pthread_key_create(&exit_key_, on_thread_exit) != 0)
    record_.fail(failure_kind::usage, "The process has no thread-specific key left.");
  locals_.load(add_process(test_host));
  running_ = &add_thread(test_host);
  running_->handle = ::pthread_self();
  running_->real_id = ::gettid();
  record_.running_process.assign(test_host.name);
}

// -- timers ---------------------------------------------------------------------------------------

timer_id scheduler::call_at(nanos due, std::function<void()> action) {
  const timer_id timer{due, ++timers_created_};
  if (due < forever)
    timers_.emplace(timer, std::move(action));
  return timer;
}

void scheduler::call_when_idle(const std::function<void()>& action) {
  bool has_run = false;
  call_at(now(), [this, &action, &has_run, caller = running_] {
    if (caller->is_killed)
      return;
    action();
    has_run = true;
    wake(&has_run);
  });
  while (!has_run)
    wait(&has_run);
}

void scheduler::fire_next_timer() {
  if (timers_.empty())
    record_.fail(failure_kind::hang, "Deadlock: all threads wait, and none has a timeout.");
  const auto timer = timers_.extract(timers_.begin());
  if (timer.key().first > now()) {
    record_.now = std::min(timer.key().first, time_limit_);
    record_.progress.fetch_add(1, std::memory_order_relaxed);
  }
  if (now() >= time_limit_)
    record_.fail(failure_kind::hang, "The scenario didn't return within "
                                       + seconds_text(time_limit_)
                                       + " of virtual time (simulation_options::time_limit).");
  calls_since_idle_ = 0;
  timer.mapped()();
}

// -- waiting --------------------------------------------------------------------------------------

void scheduler::switch_threads() {
  const int saved_errno = errno;
  auto& self = *running_;
  if (ready_.empty())
    ready_.swap(yielding_);
  while (ready_.empty())
    fire_next_timer();
  std::swap(ready_[random_.below(ready_.size())], ready_.back());
  running_ = ready_.back();
  ready_.pop_back();
  record_.add_to_fingerprint(running_->id ^ (static_cast<std::uint64_t>(now().count()) << 16));
  if (running_ != &self) {
    record_.running_process.assign(running_->owner->name);
    locals_.load(*running_->owner->process);
    QUORATE_REAL(sem_post)(&running_->may_run);
    wait_for_turn(self);
  }
  errno = saved_errno;
}

bool scheduler::wait(const void* channel, nanos deadline) {
  auto& self = *running_;
  self.has_timed_out = false;
  if (deliverable_signals(self) == 0) {
    self.channel = channel;
    waiters_[channel].push_back(&self);
    self.timeout = call_at(std::max(deadline, now()) + random_.between(1us, timer_slack),
                           [this, &self] {
                             self.has_timed_out = true;
                             make_ready(self);
                           });
    switch_threads();
  }
  const bool is_woken = !self.has_timed_out; // A signal handler may wait too.
  self.last_wait = deliver_signals();
  return is_woken;
}

void scheduler::wait_for_threads(const void* channel, const thread_filter& blockers) {
  auto& self = *running_;
  self.waits_for = &blockers;
  if (waits_for_itself(self))
    os().report_deadlock("A thread waits for a lock or a join that depends on the thread itself.");
  wait(channel);
  self.waits_for = nullptr;
}

bool scheduler::waits_for_itself(const thread& waiter) const {
  std::vector<const thread*> reached{&waiter};
  for (std::size_t i = 0; i < reached.size(); ++i)
    for (const auto& next : threads_) {
      if (next.waits_for == nullptr || next.is_killed || !(*reached[i]->waits_for)(next))
        continue;
      if (&next == &waiter)
        return true;
      if (std::count(reached.begin(), reached.end(), &next) == 0)
        reached.push_back(&next);
    }
  return false;
}

void scheduler::sleep(nanos duration) {
  for (const auto deadline = now() + duration; wait(&deadline, deadline);) {
    // A signal interrupted the wait.
  }
}

void scheduler::interrupt(thread& target) {
  if (target.channel != nullptr)
    make_ready(target);
}

int scheduler::wake(const void* channel, int count) {
  int woken = 0;
  for (; woken < count; ++woken) {
    const auto found = waiters_.find(channel);
    if (found == waiters_.end())
      break;
    make_ready(*random_.pick(found->second));
  }
  return woken;
}

void scheduler::stop_waiting(thread& waiter) {
  const auto found = waiters_.find(std::exchange(waiter.channel, nullptr));
  if (found == waiters_.end())
    return;
  cancel(waiter.timeout);
  auto& queue = found->second;
  queue.erase(std::find(queue.begin(), queue.end(), &waiter));
  if (queue.empty())
    waiters_.erase(found);
}

void scheduler::make_ready(thread& waiter) {
  stop_waiting(waiter);
  waiter.is_suspended = waiter.owner->paused_until > now();
  if (!waiter.is_suspended)
    ready_.push_back(&waiter);
}

void scheduler::preempt() {
  charge_call();
  // Services refer to the scenario's variables, so they must not run while those are destroyed.
  if (running_ == &threads_.front() || !random_.one_in(16))
    return;
  if (running_->locks_held == 0 && random_.one_in(16))
    return sleep(random_.between(0ms, 2ms));
  ready_.push_back(running_);
  switch_threads();
}

void scheduler::yield_sometimes() {
  if (running_ == &threads_.front() || ready_.empty() || !random_.one_in(8))
    return;
  yielding_.push_back(running_);
  switch_threads();
}

nanos scheduler::draw_spurious_wakeup() {
  return random_.one_in(32) ? now() + random_.between(0ms, 5ms) : forever;
}

void scheduler::charge_call() {
  record_.now += 20ns;
  // A thread that sleeps can be hit by a fault, so let it leave its critical section first.
  if (++calls_since_idle_ > (running_->locks_held == 0 ? busy_calls : 50 * busy_calls))
    sleep(1ms);
}

// -- threads --------------------------------------------------------------------------------------

process_state& scheduler::add_process(host& owner) {
  owner.process = &processes_.emplace_back();
  owner.process->id = first_process_id + static_cast<pid_t>(processes_.size());
  owner.process->actions = initial_actions_;
  return *owner.process;
}

void scheduler::set_action_everywhere(int number, const struct sigaction& action) {
  initial_actions_.at(number) = action;
  for (auto& process : processes_)
    process.actions.at(number) = action;
}

thread& scheduler::add_thread(host& owner) {
  auto& added = threads_.emplace_back();
  added.id = ++threads_created_;
  added.owner = &owner;
  ::sem_init(&added.may_run, 0, 0);
  return added;
}

thread& scheduler::spawn(host& owner, std::function<void*()> body,
                         const pthread_attr_t* attributes) {
  while (auto* unused = find(
           [this](const thread& x) { return x.is_finished && x.is_detached && &x != running_; }))
    join(*unused);
  auto& added = add_thread(owner);
  added.body = std::move(body);
  if (attributes != nullptr) {
    int detach_state = 0;
    ::pthread_attr_getdetachstate(attributes, &detach_state);
    added.is_detached = detach_state == PTHREAD_CREATE_DETACHED;
  }
  if (const int problem = start_real_thread(added, attributes))
    record_.fail(failure_kind::usage, "The system refused thread " + std::to_string(threads_.size())
                                        + " of the simulation: " + std::strerror(problem) + '.');
  make_ready(added);
  return added;
}

/// Starts a joinable thread with the requested stack size. Returns zero or an error number.
int scheduler::start_real_thread(thread& added, const pthread_attr_t* requested) {
  pthread_attr_t joinable;
  ::pthread_attr_init(&joinable);
  std::size_t stack_bytes = 0;
  ::pthread_attr_getstacksize(requested != nullptr ? requested : &joinable, &stack_bytes);
  added.stack = stacks_.map(stack_bytes);
  int problem = added.stack.base == nullptr
                  ? errno
                  : ::pthread_attr_setstack(&joinable, added.stack.base, added.stack.size);
  if (problem == 0)
    problem = QUORATE_REAL(pthread_create)(&added.handle, &joinable, thread_main, &added);
  ::pthread_attr_destroy(&joinable);
  return problem;
}

void* scheduler::thread_main(void* argument) {
  auto& self = *static_cast<thread*>(argument);
  wait_for_turn(self);
  self.real_id = ::gettid();
  ::pthread_setspecific(os().threads.exit_key_, &self);
  system_call::intercept_this_thread();
  return self.body();
}

/// Runs after the thread's other destructors. The real thread then waits for `join`, because its
/// exit changes the allocator's state and must not race with the running thread.
void scheduler::on_thread_exit(void* argument) {
  system_call call;
  auto& self = *static_cast<thread*>(argument);
  auto& threads = os().threads;
  if (++self.destructor_rounds < PTHREAD_DESTRUCTOR_ITERATIONS) {
    ::pthread_setspecific(threads.exit_key_, &self);
    return;
  }
  self.is_finished = true;
  threads.wake(&self);
  threads.switch_threads();
  call.stop_intercepting();
}

void* scheduler::join(thread& target) {
  while (!target.is_finished) {
    if (target.is_killed)
      os().fail_shared_object("joins a thread of the dead process " + target.owner->name);
    wait_for_threads(&target, [&target](const thread& x) { return &x == &target; });
  }
  void* returned = nullptr;
  QUORATE_REAL(sem_post)(&target.may_run);
  QUORATE_REAL(pthread_join)(target.handle, &returned);
  thread_stacks::unmap(target.stack);
  threads_.remove_if([id = target.id](const thread& x) { return x.id == id; });
  return returned;
}

thread* scheduler::find(const thread_filter& matches) {
  const auto found = std::find_if(threads_.begin(), threads_.end(), matches);
  return found == threads_.end() ? nullptr : &*found;
}

// -- faults ---------------------------------------------------------------------------------------

void scheduler::pause(host& target, nanos duration) {
  target.paused_until = std::max(target.paused_until, now() + duration);
  call_at(target.paused_until, [this, &target] {
    for (auto& each : threads_)
      if (each.owner == &target && each.is_suspended)
        make_ready(each);
  });
}

/// The real threads stay blocked until the child exits, because unwinding would run destructors.
void scheduler::kill(host& target) {
  target.paused_until = {};
  cancel(target.process->alarm);
  for (auto& each : threads_)
    if (each.owner == &target) {
      stop_waiting(each);
      each.is_suspended = false;
      each.is_killed = true;
    }
  for (auto& each : threads_)
    if (each.owner == &target)
      for (const auto& abandon : std::exchange(each.initializers, {}))
        abandon();
  ready_.erase(
    std::remove_if(ready_.begin(), ready_.end(), [](const thread* x) { return x->is_killed; }),
    ready_.end());
}

} // namespace quorate::simulated
