// `temporary_directory`: a directory that is removed at the end of a test.
#pragma once

#include "tests/storage/temporary_directory.hpp"
