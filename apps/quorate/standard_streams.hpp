// Handles standard streams that are closed or unwritable.
#pragma once

namespace quorate::app {

/// Opens an unusable placeholder for each closed standard stream. Otherwise the next file or socket
/// would get that descriptor, and receive the program's output.
void reserve_standard_streams();

/// Flushes standard output, and returns the final exit code. If the output couldn't be written (a
/// full disk, say), `exit_unwritten` replaces `exit_ok` and `exit_failed`; more specific codes are
/// kept.
int exit_code_after_flush(int code);

} // namespace quorate::app
