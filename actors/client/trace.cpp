#include "quorate/trace.hpp"

#include "quorate/internal/trace.hpp"
#include "actors/process/seed.hpp"
#include "runtime/base/random.hpp"
#include "runtime/base/text/hex.hpp"
#include "runtime/kv/key_names.hpp"

namespace quorate {

std::string make_traceparent(std::string_view parent) {
  base::random rng{api::draw_seed()};
  const auto random_digits = [&rng] { return base::fixed_hex(rng.next() | 1U, 16); };
  auto out = parse_traceparent(parent);
  if (out.empty()) {
    out = "00-" + random_digits();
    out += base::fixed_hex(api::draw_seed(), 16) + "-0000000000000000-01";
  }
  return out.replace(36, 16, random_digits());
}

} // namespace quorate
