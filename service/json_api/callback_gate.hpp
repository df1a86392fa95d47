// Protects an object from callbacks that may outlive it.
#pragma once

#include <condition_variable>
#include <cstddef>
#include <mutex>

namespace quorate::service {

/// Thread safety: all methods may be called from any thread. Calls of `pass` may nest.
class callback_gate {
public:
  /// Calls `function`, unless the gate is closed.
  template <class Function>
  void pass(Function&& function) {
    if (const visit current{*this}; current.is_admitted)
      function();
  }

  /// Waits for the running functions. Must not be called from such a function.
  void close() {
    std::unique_lock lock{mutex_};
    is_closed_ = true;
    emptied_.wait(lock, [this] { return running_count_ == 0; });
  }

private:
  struct visit {
    explicit visit(callback_gate& owner) : gate(owner) {
      const std::lock_guard guard{gate.mutex_};
      is_admitted = !gate.is_closed_;
      ++gate.running_count_;
    }
    visit(const visit&) = delete;
    visit& operator=(const visit&) = delete;
    ~visit() {
      const std::lock_guard guard{gate.mutex_};
      if (--gate.running_count_ == 0 && gate.is_closed_)
        gate.emptied_.notify_all();
    }

    callback_gate& gate;
    bool is_admitted = false;
  };

  std::mutex mutex_;
  std::condition_variable emptied_;
  std::size_t running_count_ = 0;
  bool is_closed_ = false;
};

} // namespace quorate::service
