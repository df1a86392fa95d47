// Service discovery: which processes of a service are running, and how to reach them.
//
//   auto here = quorate::presence::announce(client, "10.0.0.7:8080");
//   for (const auto& other : here->others())
//     ...
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/result.hpp>

#include <functional>
#include <memory>
#include <string>
#include <vector>

namespace quorate {

/// A running process.
struct present_process {
  std::string name{};
  std::string value{}; ///< The value that the process announced.
};

/// Announces this process to the others while the object exists. The entry is attached to the
/// process's lease (`node_options::work_lease`), and is restored automatically if that lease
/// expires during a pause or a partition.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class QUORATE_EXPORT presence {
public:
  /// Called after each change. May block.
  using on_change = std::function<void(const std::vector<present_process>& other_processes)>;

  /// Announces this process, and returns once it is visible and has loaded the list of other
  /// processes. If another process still holds the same name, returns early and waits for the name
  /// in the background. Errors: `value_too_large` above 4 KiB; those of `client::range`.
  static result<presence> announce(client store, std::string value, on_change changed = {});

  class QUORATE_LOCAL state;
  explicit presence(std::shared_ptr<state> implementation);
  presence(presence&&) noexcept;
  presence& operator=(presence&&) noexcept;
  /// Removes the entry, and waits for a running callback (docs/embedding.md, Callbacks).
  ~presence();

  /// Returns the other processes that have a `presence`, sorted by name.
  std::vector<present_process> others() const;
  /// Returns the name under which the others see this process.
  const std::string& name() const noexcept;

private:
  std::shared_ptr<state> state_;
};

} // namespace quorate
