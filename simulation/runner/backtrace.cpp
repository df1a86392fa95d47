#include "simulation/runner/backtrace.hpp"

#include "runtime/base/text/shell_quoted.hpp"
#include "simulation/runner/replay.hpp"

#include <dlfcn.h>
#include <link.h>

#include <algorithm>
#include <array>
#include <cstdio>
#include <map>
#include <sstream>

namespace quorate::simulated {

namespace {

struct code_location {
  std::string object;
  std::string offset;
};

code_location locate(const void* return_address) {
  Dl_info symbol{};
  link_map* object = nullptr;
  ::dladdr1(return_address, &symbol, reinterpret_cast<void**>(&object), RTLD_DL_LINKMAP);
  std::ostringstream offset;
  offset << "0x" << std::hex
         << reinterpret_cast<std::uintptr_t>(return_address) - 1
              - (object != nullptr ? object->l_addr : 0);
  if (object == nullptr)
    return {"?", offset.str()};
  return {object->l_name[0] != '\0' ? object->l_name : program_path(), offset.str()};
}

bool is_plumbing(std::string_view frame) {
  const std::array names{"quorate::simulated::", "std::__invoke", "std::_Function_handler"};
  return std::any_of(names.begin(), names.end(),
                     [frame](const char* x) { return frame.find(x) != std::string_view::npos; });
}

std::string output_of(const std::string& command) {
  std::string output;
  // NOLINTNEXTLINE(bugprone-command-processor): the arguments are quoted.
  if (auto* pipe = ::popen(command.c_str(), "r")) {
    std::array<char, 4'096> buffer{};
    while (const auto count = std::fread(buffer.data(), 1, buffer.size(), pipe))
      output.append(buffer.data(), count);
    ::pclose(pipe);
  }
  return output;
}

} // namespace

std::vector<std::string> describe_frames(const std::vector<void*>& frames) {
  std::vector<code_location> locations(frames.size());
  std::transform(frames.begin(), frames.end(), locations.begin(), locate);
  std::map<std::string, std::string> offsets; // By object.
  for (const auto& [object, offset] : locations)
    offsets[object] += ' ' + offset;
  std::map<std::string, std::istringstream> names;
  for (const auto& [object, list] : offsets)
    names[object].str(
      output_of("addr2line -Cfpe " + base::shell_quoted(object) + list + " 2>/dev/null"));

  constexpr std::size_t line_bytes_max = 300;
  std::vector<std::string> lines;
  for (const auto& [object, offset] : locations) {
    std::string line;
    std::getline(names[object], line);
    if (is_plumbing(line))
      continue;
    // Without debug information, there is at most the name of a function.
    if (const auto unknown = line.find("??"); line.empty() || unknown != std::string::npos)
      line = line.substr(0, unknown)
               .append(object, object.rfind('/') + 1)
               .append("+")
               .append(offset);
    if (line.size() > line_bytes_max)
      line.replace(line_bytes_max / 2, line.size() - line_bytes_max, "...");
    lines.push_back(std::move(line));
  }
  return lines;
}

} // namespace quorate::simulated
