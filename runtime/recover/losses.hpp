// States what a recovery or an export of one disk loses, in sentences for the operator.
//
// Thread safety: pure functions. The disk must be usable.
#pragma once

#include "runtime/recover/survivor.hpp"

#include <string>
#include <vector>

namespace quorate::recover {

std::vector<std::string> describe_recovery_losses(const examined_disk& from);
std::vector<std::string> describe_export_losses(const examined_disk& from);

} // namespace quorate::recover
