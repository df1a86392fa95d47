// Writes a bbolt database from its first byte to its last, without going back.
//
// Its first pages name its last one, so the records are gone through twice:
//
//   const auto plan = bolt::measure(buckets);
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

/// Takes the next record. Keys ascend, and none is empty.
using record_sink = std::function<void(std::string_view key, std::string_view value)>;
/// By their names. Each gives the same records whenever it is called.
using buckets = std::map<std::string, std::function<void(const record_sink&)>, std::less<>>;
/// Takes the next bytes.
using sink = std::function<result<void>(std::string_view)>;

layout measure(const buckets& all, std::size_t page_bytes = 4'096);

/// Errors: the sink's, which gets nothing behind its first one.
result<void> write(const buckets& all, const layout& plan, const sink& to);

} // namespace quorate::backup::bolt
