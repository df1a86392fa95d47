// Describes the counters of a `node_status`, for programs that export them to a monitoring system.
#pragma once

#include <quorate/export.hpp>

#include <cstdint>
#include <string_view>
#include <vector>

namespace quorate {

/// The metric type of a counter.
enum class counter_type : std::uint8_t {
  gauge, ///< The current value.
  total, ///< Only increases until the node restarts.
  /// Labels are the upper bounds of cumulative buckets. The name ends with `_bucket`; the sum is in
  /// `_total`.
  histogram,
  text, ///< Not a number: the label carries the information.
};

/// The metadata of a counter.
struct counter_info {
  std::string_view name{}; ///< The name of the `counter`.
  counter_type type = counter_type::gauge;
  std::string_view label{}; ///< The name of its label, such as `code`; empty: no label.
  std::string_view help{};  ///< A one-sentence description of the counter.
};

/// Returns a counter's metadata. For a counter of a newer release, the type is guessed from the
/// name's suffix, and the rest is empty.
QUORATE_EXPORT counter_info info_of_counter(std::string_view name) noexcept;

} // namespace quorate
