// Decides whether a process's exits are a defect. A service may exit when a fault takes its lease
// or its peers, but it must stay up when nothing is wrong.
#pragma once

#include "simulation/kernel/time.hpp"

#include <string>

namespace quorate::simulated {

class exit_history {
public:
  /// An exit is excused for this long after a fault, or after the scenario starts a process.
  static constexpr nanos settling_time = 30s;

  void on_start(nanos now) {
    started_at_ = now;
    is_down_ = false;
    ++starts_;
  }

  /// Records an exit that nothing requested.
  void on_exit(int code, nanos now, bool is_under_fault) {
    const auto uptime = now - started_at_;
    if (uptime >= recovery_time_)
      errors_ = 0;
    recovery_time_ = std::min<nanos>(uptime + short_run, 1min);
    short_runs_ = uptime < short_run ? short_runs_ + 1 : 0;
    code_ = code;
    is_down_ = code != 0;
    errors_ = is_down_ ? errors_ + 1 : 0;
    if (errors_ == 1)
      began_under_fault_ = is_under_fault;
  }

  /// Returns whether the last ten runs, and the current run so far, were short.
  bool keeps_exiting(nanos now) const {
    return short_runs_ >= 10 && now - started_at_ < short_run;
  }

  bool is_recovering(nanos now) const {
    return errors_ != 0 && (is_down_ || now - started_at_ < recovery_time_);
  }

  /// Returns whether the process is down after an error in its only run or its last two runs, and
  /// no current fault explains that.
  bool is_stuck(bool is_under_fault) const {
    return is_down_ && errors_ >= std::min(starts_, 2) && !(began_under_fault_ && is_under_fault);
  }

  /// Continues a sentence whose subject is the process.
  std::string describe() const {
    const int count = code_ == 0 ? short_runs_ : errors_;
    return "exited with code " + std::to_string(code_)
           + " (exits in a row: " + std::to_string(count) + ')';
  }

private:
  static constexpr nanos short_run = 10s;

  nanos started_at_{};
  /// The next run must outlast the previous run, whose error may have been a timeout.
  nanos recovery_time_{};
  int starts_ = 0;
  int short_runs_ = 0;
  int errors_ = 0; ///< Since the last recovery.
  int code_ = 0;
  bool is_down_ = false; ///< The latest run has ended with an error.
  bool began_under_fault_ = false;
};

} // namespace quorate::simulated
