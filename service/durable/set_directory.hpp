// Finds the set that a path names, also if only other processes host that set.
#pragma once

#include <quorate/client.hpp>
#include <quorate/durable.hpp>
#include <quorate/result.hpp>

#include <chrono>
#include <deque>
#include <functional>
#include <map>
#include <mutex>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::service {

/// Thread safety: `find` may be called from any thread.
class set_directory {
public:
  /// The hosts `local` must outlive the directory.
  set_directory(client store, const std::vector<const durable_entities*>& local);

  /// Returns the set with the longest name for which `path` starts with `/SET/`, or null. Connects
  /// to a set at its first use. Blocks.
  result<const durable_entities*> find(std::string_view path);

private:
  using set_map = std::map<std::string, const durable_entities*, std::less<>>;

  set_map::iterator find_name(std::string_view path);
  result<void> refresh_names();

  const client store_;
  std::mutex mutex_; ///< Guards the following members.
  set_map sets_;     ///< Null until the set is connected.
  std::deque<durable_entities> connected_;
  std::chrono::steady_clock::time_point names_read_at_{};
};

} // namespace quorate::service
