// Where the nodes of a process keep their data: one directory for each, named after it.
#pragma once

#include "quorate/result.hpp"
#include "actors/framework/signals.hpp"

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

namespace quorate::api {

/// A node's directory is the `to_path_segment` of its name. None if no node is kept there.
std::optional<std::string> node_in(const std::string& directory);

/// Makes the directory if it isn't there, and says which nodes have data in it: by length, then by
/// bytes, so n2 comes before n10. Errors: `storage_unreadable`.
result<std::vector<std::string>> nodes_in(const std::string& data_dir);

/// That node's disk. Nothing is touched before it is opened. Errors: `invalid_argument` if the name
/// is too long for a directory, or if quorate was built without storage on disk.
result<actors::disk> disk_of(const std::string& data_dir, const std::string& name,
                             std::uint64_t reserve_bytes);

/// Checks that this process can write the directory, or can create it. Changes nothing. Errors:
/// `invalid_argument`.
result<void> check_directory_access(const std::string& directory);

/// The disk of a node that has this directory for itself.
result<actors::disk> disk_at(const std::string& directory, std::uint64_t reserve_bytes);

} // namespace quorate::api
