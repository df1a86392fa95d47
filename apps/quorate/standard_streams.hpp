// Standard input, output and errors of a program, as whoever started it has left them.
#pragma once

namespace quorate::app {

/// The number of one that is closed would go to the next file or connection, and what is said to
/// people would be written there. Here it takes the number, and can't be used either.
void reserve_standard_streams();

/// What wasn't written, onto a full disk or so, wasn't told to anybody; another code tells more.
/// Returns the exit code.
int exit_code_after_flush(int code);

} // namespace quorate::app
