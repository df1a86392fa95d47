// `processes::child_process`: starts a program, and reads its output. A test that uses the class
// also compiles tests/processes/child_process.cpp.
#pragma once

#include "tests/processes/child_process.hpp"
