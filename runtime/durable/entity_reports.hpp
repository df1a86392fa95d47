// The record by which a host publishes its troubled entities. Each entity has three fields: the
// check's name, the key and the message. Each field is escaped, and ends with a slash.
//
// Thread safety: pure functions.
#pragma once

#include "quorate/health.hpp"

#include <optional>
#include <string>
#include <vector>

namespace quorate::durable {

/// Returns the store keys of all hosts' records.
key_range entity_report_keys(const std::string& set);
/// Returns nullopt if there is nothing to report.
std::optional<std::string> write_entity_report(const std::vector<troubled_entity>& entities);
/// Skips the checks of later releases.
std::vector<troubled_entity> read_entity_reports(const std::vector<key_value>& records);

} // namespace quorate::durable
