#include "actors/sharding/process_name.hpp"

#include "actors/process/seed.hpp"

#include <sys/utsname.h>

#include <array>
#include <cstdio>

namespace quorate::api {

std::string process_name_or_default(const std::string& given) {
  if (!given.empty())
    return given;
  utsname host{};
  std::string out = ::uname(&host) == 0 ? host.nodename : "process";
  std::array<char, 20> digits{};
  const auto drawn = static_cast<unsigned>(draw_seed() & 0xffffffff);
  static_cast<void>(std::snprintf(digits.data(), digits.size(), "-%08x", drawn));
  return out + digits.data();
}

} // namespace quorate::api
