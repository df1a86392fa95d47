// Signals within a simulated process. A handler runs on a thread of that process, when the thread
// waits or unblocks the signal.
#pragma once

#include "simulation/kernel/process.hpp"

namespace quorate::simulated {

constexpr signal_bits bit_of(int number) {
  return signal_bits{1} << (number - 1);
}

signal_bits to_bits(const sigset_t& set);
sigset_t to_set(signal_bits bits);

/// Returns whether the signal would kill the process now.
bool is_lethal(const host& target, int number);
/// Sends a signal to a process. Timers may call this function.
void send_signal(host& target, int number);
/// Sends a signal to a thread. The calling thread handles its signal before this function returns.
void send_signal(thread& target, int number);

/// Removes and returns a pending signal of the calling thread from `accepted`, or returns zero.
int take_signal(signal_bits accepted);
/// Returns the signals that `deliver_signals` would handle.
inline signal_bits deliverable_signals(const thread& x) {
  return (x.pending_signals | x.owner->process->pending_signals) & ~x.blocked_signals
         & ~x.awaited_signals;
}
/// Runs the actions of the calling thread's pending signals.
interruption deliver_signals();

/// Sends SIGALRM to the calling process at `due`, and then at each `interval` that isn't zero.
void set_alarm(nanos due, nanos interval);

/// Passes the real signals of crashes, such as SIGSEGV, to the simulated process that causes them.
void catch_real_crashes();

} // namespace quorate::simulated
