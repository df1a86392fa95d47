// Shares the defaults of a state's fields among the releases of a set.
#pragma once

#include "quorate/client.hpp"
#include "runtime/schema/stored_type.hpp"

#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace quorate::api {

/// Thread safety: `write_state` may be called from any thread after `record`.
class recorded_defaults {
public:
  /// Merges the defaults of this process into the set's records. Blocks.
  result<void> record(const client& store, const std::string& set,
                      const std::vector<durable::stored_type>& states);

  /// Calls `type.write` with the recorded defaults. Before it refuses a change, it blocks to read
  /// the record again, because a newer release may have joined meanwhile.
  result<std::string> write_state(const durable::stored_type& type, std::string local,
                                  std::string_view previous) const;

private:
  std::string key_of(const durable::stored_type& type) const;
  std::shared_ptr<const durable::field_defaults> cached(const std::string& tag) const;

  std::optional<client> store_;
  std::string set_;
  mutable std::mutex mutex_;
  mutable std::map<std::string, std::shared_ptr<const durable::field_defaults>> cache_by_tag_;
};

} // namespace quorate::api
