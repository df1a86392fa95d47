// The two things that quorate::simulation can't see from below the C library: a node's disk, and
// the writes of clients. This header isn't installed.
//
// Thread safety: the hooks are installed while the process has one thread.
#pragma once

#include "quorate/export.hpp"
#include "quorate/storage.hpp"

#include <cstdint>
#include <functional>
#include <memory>
#include <string>

namespace quorate {

struct simulation_hooks {
  /// Returns the store that replaces a node's data directory.
  std::function<std::shared_ptr<storage::store>(const std::string& data_dir)> open_disk;
  /// Called before a client sends a write. The result, if not empty, is called before the reply is
  /// delivered. Both calls may block.
  std::function<std::function<void()>(const std::string& description)> begin_write;
  /// Called for each operation on a snapshot file or a page of the log. Returns 0 if it succeeds,
  /// and otherwise a random number that selects its fault.
  std::function<std::uint64_t()> draw_file_fault;
};

/// Returns false in a process that was forked while a node or client was running.
QUORATE_EXPORT bool install_simulation_hooks(const simulation_hooks& hooks);

namespace api {

/// Null outside a simulation.
inline const simulation_hooks* active_simulation = nullptr;

} // namespace api
} // namespace quorate
