#include "runtime/sharding/calls/sent_calls.hpp"

#include "runtime/base/mutants.hpp"

namespace quorate::calls {

std::vector<wire::call_refused> sent_calls::refuse_unread(std::uint64_t received_count) const {
  std::vector<wire::call_refused> out;
  for (const auto& [id, position] : positions_)
    if (position >= received_count && !mutated(mutant::unread_call_in_doubt))
      out.push_back({id, make_error(errc::unreachable,
                                    "The owner closed the connection before it read the call.")});
  return out;
}

} // namespace quorate::calls
