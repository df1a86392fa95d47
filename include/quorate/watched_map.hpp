// A local cache of a key range that a watch keeps current.
//
//   auto flags = quorate::watched_map::start(client, quorate::prefix("flag/"));
//   if (auto flag = flags->get("flag/dark-mode")) ...
#pragma once

#include <quorate/client.hpp>
#include <quorate/export.hpp>
#include <quorate/range.hpp>
#include <quorate/result.hpp>
#include <quorate/watch.hpp>

#include <chrono>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <vector>

namespace quorate {

/// Reads the keys once, then watches them. After an outage it resumes automatically, and reads the
/// keys again if the history in between is compacted. It always shows one revision of the store,
/// never part of a write.
///
/// Thread safety: all methods may be called from any thread, except the destructor and moves.
class QUORATE_EXPORT watched_map {
public:
  using entries = std::map<std::string, key_value>;
  /// Called after each change, with the affected keys. May block.
  using on_change = std::function<void(const watched_map&, const std::vector<std::string>& keys)>;

  /// Blocks until the cache is loaded. Errors: those of `client::range`.
  static result<watched_map> start(client store, key_range keys, on_change changed = {});

  watched_map(watched_map&&) noexcept;
  watched_map& operator=(watched_map&&) noexcept;
  /// Waits for a running callback (docs/embedding.md, Callbacks).
  ~watched_map();

  /// Returns the cached entry, or `nullopt` if the key doesn't exist.
  std::optional<key_value> get(const std::string& key) const;
  /// Returns a copy of all entries.
  entries all() const;
  /// Returns a copy of the entries whose keys start with `prefix`.
  entries all(const std::string& prefix) const;
  /// Returns the revision that the cache shows. Without changes, it advances every 10 s.
  revision at() const;
  /// Succeeds while changes reach the cache. Otherwise the cache may be stale, and the error has
  /// the cause. `unreachable` and similar errors are transient. After `shutting_down`,
  /// `permission_denied` and other permanent errors, the cache is no longer updated.
  result<void> is_current() const;
  /// Blocks until the cache shows revision `at` or later, for example to read your own write.
  /// Errors: `deadline_exceeded`, and the permanent errors of `is_current`.
  result<void> wait_for(revision at, std::chrono::milliseconds timeout) const;
  /// Blocks until a key changes after revision `after`, and returns the revision of the last
  /// change:
  ///
  ///   for (auto seen = map.at();; seen = *map.wait_for_change(seen, forever)) …
  ///
  /// Errors: as `wait_for`.
  result<revision> wait_for_change(revision after, std::chrono::milliseconds timeout) const;

private:
  class QUORATE_LOCAL state;
  watched_map(std::shared_ptr<state> implementation, bool owns);

  std::shared_ptr<state> state_;
  /// False for the non-owning `watched_map` that is passed to the `on_change` callback.
  bool owns_state_ = true;
};

} // namespace quorate
