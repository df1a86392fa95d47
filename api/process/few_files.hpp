// Whether the process may open as many files as its node needs.
#pragma once

#include "quorate/node_options.hpp"
#include "quorate/notice.hpp"
#include "quorate/result.hpp"

#include <functional>

namespace quorate::api {

/// An error if the process's soft limit is too low for these options; `none`: it is high enough.
error check_file_limit(const node_options& options);

/// Reports that error, once in a process.
void report_low_file_limit(const node_options& options, const std::function<void(notice)>& report);

} // namespace quorate::api
