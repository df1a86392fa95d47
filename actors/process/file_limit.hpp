// Checks that the open-file limit is high enough for a node.
#pragma once

#include "quorate/node_options.hpp"
#include "quorate/notice.hpp"
#include "quorate/result.hpp"

#include <functional>

namespace quorate::api {

/// Returns an error if the process's soft limit on open files is too low for these options.
error check_file_limit(const node_options& options);

/// Reports a too low open-file limit, at most once per process.
void report_low_file_limit(const node_options& options, const std::function<void(notice)>& report);

} // namespace quorate::api
