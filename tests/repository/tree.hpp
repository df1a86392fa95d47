// The tree that these tests were built from.
#pragma once

#include <filesystem>
#include <fstream>
#include <iterator>
#include <string>

namespace quorate::repository {

/// Tests run in the project's root.
inline const std::filesystem::path root = std::filesystem::current_path();

inline std::string read_file(const std::filesystem::path& path) {
  std::ifstream in{path, std::ios::binary};
  return {std::istreambuf_iterator<char>{in}, {}};
}

} // namespace quorate::repository
