// The process's limit on open files.
#pragma once

namespace quorate::platform {

/// Raises the soft limit on open files to the hard limit. The default of 1,024 protects programs
/// that use `select`, and is too low for a node. Forked children get the original limit back, since
/// they may use `select`. Call once, before starting other threads.
void raise_file_limit();

} // namespace quorate::platform
