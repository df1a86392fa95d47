// Writes a bbolt database sequentially, without seeking.
//
// The meta pages at the start refer to the last page, so writing takes two passes:
//
//   const auto plan = bolt::compute_layout(buckets);
//   auto written = bolt::write(buckets, plan, sink);
//
// Thread safety: pure functions. Complexity: linear. Memory: the first key of each page.
#pragma once

#include "quorate/result.hpp"
#include "runtime/backup/etcd/bolt_format.hpp"

#include <functional>
#include <map>
#include <string>
#include <string_view>

namespace quorate::backup::bolt {

/// Receives the next record. Keys must be non-empty and ascending.
using record_sink = std::function<void(std::string_view key, std::string_view value)>;
/// Maps bucket names to record generators, which must yield the same records on every call.
using bucket_generators = std::map<std::string, std::function<void(const record_sink&)>,
                                   std::less<>>;
/// Receives the next bytes of the file.
using byte_sink = std::function<result<void>(std::string_view)>;

layout compute_layout(const bucket_generators& all, std::size_t page_bytes = 4'096);

/// Writes the database. Returns the sink's first error, after which the sink isn't called again.
result<void> write(const bucket_generators& all, const layout& plan, const byte_sink& to);

} // namespace quorate::backup::bolt
