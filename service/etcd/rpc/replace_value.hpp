// Compare-and-swap for the endpoint's internal keys.
#pragma once

#include <quorate/client.hpp>
#include <quorate/result.hpp>

#include <optional>
#include <string>
#include <utility>

namespace quorate::etcd {

/// Replaces the key's value, or erases the key if `value` is empty. Blocks. Fails with
/// `precondition_failed` if the key changed since `before` was read.
inline result<void> replace_value_if_unchanged(client store, const std::string& key,
                                               const std::optional<versioned_value>& before,
                                               std::string value) {
  const auto unchanged = before ? matches(before->revision) : absent;
  const auto written = value.empty() ? store.erase(key, unchanged)
                                     : store.put(key, std::move(value), unchanged);
  return written ? result<void>{} : written.error();
}

} // namespace quorate::etcd
