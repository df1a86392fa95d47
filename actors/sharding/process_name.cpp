#include "actors/sharding/process_name.hpp"

#include "actors/process/seed.hpp"
#include "runtime/base/text/hex.hpp"

#include <sys/utsname.h>

namespace quorate::api {

std::string process_name_or_default(const std::string& given) {
  if (!given.empty())
    return given;
  utsname host{};
  const std::string out = ::uname(&host) == 0 ? host.nodename : "process";
  return out + '-' + base::fixed_hex(draw_seed(), 8);
}

} // namespace quorate::api
