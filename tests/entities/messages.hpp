// The requests and errors of the test entities.
#pragma once

#include "quorate/entities.hpp"
#include "messages/inspect.hpp"
#include "actors/framework/message_types.hpp"
#include "actors/sharding/participant_actor.hpp" // The CAF type ids below follow its ids.

#include <cstdint>
#include <string>

/// CAF 0.17 uses the enum's name as the error category, which is limited to ten characters.
enum class sum_error : std::uint8_t { none = 0, too_much = 1, closed = 2 };

inline std::string to_string(sum_error x) {
  return x == sum_error::too_much ? "too_much" : "closed";
}

namespace quorate::entity_tests {

/// Adds to the sum that the test entity keeps for its key.
struct add_to_sum {
  int summand = 0;
};
struct get_sum {};
struct add_other_entitys_sum { ///< Requests another entity's sum, and adds it.
  std::string source_key;
};
struct simulate_failure {
  std::string mode;
};

struct unregistered_message {}; ///< Not registered in `entity_messages`.

template <class Inspector>
inspected<Inspector, add_to_sum> inspect(Inspector& f, add_to_sum& x) {
  return f.object(x).fields(f.field("summand", x.summand));
}
template <class Inspector>
inspected<Inspector, get_sum> inspect(Inspector& f, get_sum& x) {
  return f.object(x).fields();
}
template <class Inspector>
inspected<Inspector, add_other_entitys_sum> inspect(Inspector& f, add_other_entitys_sum& x) {
  return f.object(x).fields(f.field("from", x.source_key));
}
template <class Inspector>
inspected<Inspector, simulate_failure> inspect(Inspector& f, simulate_failure& x) {
  return f.object(x).fields(f.field("how", x.mode));
}

} // namespace quorate::entity_tests

QUORATE_MESSAGES_AFTER(worker_environment, entity_tests)
QUORATE_MESSAGE(entity_tests, quorate::entity_tests::add_to_sum)
QUORATE_MESSAGE(entity_tests, quorate::entity_tests::get_sum)
QUORATE_MESSAGE(entity_tests, quorate::entity_tests::add_other_entitys_sum)
QUORATE_MESSAGE(entity_tests, quorate::entity_tests::simulate_failure)
QUORATE_MESSAGE(entity_tests, quorate::entity_tests::unregistered_message)
QUORATE_MESSAGE(entity_tests, sum_error)
QUORATE_MESSAGES_END(entity_tests)

CAF_ERROR_CODE_ENUM(sum_error)
