// Hooks for the events that quorate::simulation can't observe in the C library: a node's disk,
// socket and notices, the writes of clients, ownership checks, and failures of handlers. This
// header isn't installed.
//
// Thread safety: the hooks are installed while the process has one thread.
#pragma once

#include "quorate/export.hpp"
#include "quorate/notice.hpp"
#include "quorate/storage.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>
#include <string_view>

namespace quorate {

struct simulation_hooks {
  struct write {
    std::string operation; ///< Precedes the key in the timeline, as in "put of ".
    std::string key{};     ///< The first key that is written, or a procedure's name.
    bool is_conditional = true;
  };
  enum class incident : std::uint8_t { dead_letter, handler_exception };

  /// Returns the store that replaces a node's data directory.
  std::function<std::shared_ptr<storage::store>(const std::string& data_dir)> open_disk;
  /// Called before a client sends a write. The result, if not empty, is called before the reply is
  /// delivered. Both calls may block.
  std::function<std::function<void()>(const write& request)> begin_write;
  /// Called for each operation on a snapshot file or a page of the log. Returns 0 if it succeeds,
  /// and otherwise a random number that selects its fault.
  std::function<std::uint64_t()> draw_file_fault;
  /// Called with a node's listening socket, whose traffic isn't the service's own.
  std::function<void(int socket)> on_listen;
  std::function<void(const notice& event)> on_notice;
  /// Called when user code is about to act on ownership that it may lose at any moment. May block.
  std::function<void(const char* description)> after_ownership_check;
  std::function<void(incident kind, const std::string& description)> on_incident;
  /// If set, receives the description of each recorded handler call of all durable entities.
  std::function<void(const std::string& set, const std::string& key, const std::string& call)>
    on_call;
};

/// Returns false in a process that was forked while a node or client was running.
QUORATE_EXPORT bool install_simulation_hooks(const simulation_hooks& hooks);

namespace api {

/// Null outside a simulation.
inline const simulation_hooks* active_simulation = nullptr;

/// Lets a simulation inject a fault if the check has succeeded. Returns `is_owner`.
inline bool report_ownership_check(const char* description, bool is_owner = true) {
  if (is_owner && active_simulation != nullptr)
    active_simulation->after_ownership_check(description);
  return is_owner;
}

/// Adds an incident of the entity or job `name` to a simulation's report.
inline void report_incident(simulation_hooks::incident kind, std::string_view set_or_queue,
                            std::string_view name, std::string_view cause) {
  if (active_simulation != nullptr)
    active_simulation->on_incident(
      kind, std::string{set_or_queue}.append("/").append(name).append(": ").append(cause));
}

} // namespace api
} // namespace quorate
