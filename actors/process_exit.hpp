// Ends nodes when the process calls `exit`, before the objects that they use are destroyed.
#pragma once

#include <chrono>
#include <functional>
#include <memory>
#include <typeinfo>

namespace quorate::actors {

/// `exit` destroys static objects, those of the storage engine among them, while all other threads
/// go on. So whatever has threads registers here how it is ended, and that is done first.
///
/// A process that is forked meanwhile has none of these threads, and what they held stays locked
/// there. So its `exit` runs only what was registered in it, writes out what is buffered, and ends.
///
/// Thread safety: all methods may be called from any thread.
class process_exit {
public:
  /// How long `exit` waits for what it interrupts: a disk may hang, and so may a callback.
  static constexpr std::chrono::seconds shutdown_timeout{5};

  /// `end` is called on the thread that exits. It must not wait for ever.
  explicit process_exit(std::function<void()> shutdown);
  process_exit(const process_exit&) = delete;
  process_exit& operator=(const process_exit&) = delete;
  /// Afterwards `end` isn't running, and won't be called.
  ~process_exit();

  /// Notes that an object of that type has started, with the static objects that it needs. Static
  /// objects are destroyed in the opposite order of their construction; so those that exist at the
  /// first call stay until all has ended.
  static void record_started(const std::type_info& type);

  /// Whether the process exits. Users' callbacks aren't called any more then: what they use may be
  /// gone.
  static bool is_exiting() noexcept;

  /// Whether this process was forked from one with running nodes: its copies of them can't be used,
  /// nor ended.
  static bool is_forked_child() noexcept;

private:
  struct entry;
  std::shared_ptr<entry> entry_;
};

} // namespace quorate::actors
