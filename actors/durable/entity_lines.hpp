// The JSON Lines of an export or an import (docs/durable-operations.md). An entity is one line with
// its key, state and timers, followed by one line for each row.
//
// Thread safety: not thread-safe.
#pragma once

#include "runtime/base/limits.hpp"
#include "runtime/durable/operator/entity_digest.hpp"
#include "runtime/durable/operator/importer.hpp"
#include "runtime/schema/layout_json.hpp"

#include <functional>
#include <iosfwd>
#include <map>
#include <string>
#include <string_view>
#include <utility>

namespace quorate::api {

/// Leaves room for the rest of a request in a shard call.
inline constexpr std::size_t entity_line_bytes_max = limits::shard_call_bytes_max
                                                     - (std::size_t{64} << 10);

class entity_line_writer {
public:
  /// Returns the recorded layout of a stored value.
  using layout_lookup = std::function<result<std::string>(std::string_view stored)>;

  explicit entity_line_writer(layout_lookup layout_of) : layout_of_(std::move(layout_of)) {
    // nop
  }

  /// Errors: those of the lookup.
  result<std::string> to_lines(const durable::entity_content& entity);

private:
  result<void> append_value(std::string& out, const char* field, std::string_view stored);
  result<void> append_timers(std::string& out, const durable::reminder_list& timers);
  result<std::string> convert(std::string_view stored);

  layout_lookup layout_of_;
  std::map<std::pair<std::string, std::uint64_t>, durable::json_converter> converters_;
};

/// Reads `in` to its end, in the memory of one part, plus 40 bytes for each row of one entity.
/// Errors: those of `visit`; `invalid_argument` if the stream fails.
result<void> read_entity_lines(std::istream& in, const durable::importer::part_visitor& visit,
                               transfer_failures& bad_lines);

} // namespace quorate::api
