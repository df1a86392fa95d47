// The requests and errors of the test entities.
#pragma once

#include "quorate/entities.hpp"
#include "messages/inspect.hpp"
#include "actors/framework/message_types.hpp"
#include "api/sharding/participant_actor.hpp" // Its message type ids precede these.

#include <cstdint>
#include <string>

/// CAF 0.17 uses the enum's name as the error category, which is limited to ten characters.
enum class sum_error : std::uint8_t { none = 0, too_much = 1, closed = 2 };

inline std::string to_string(sum_error x) {
  return x == sum_error::too_much ? "too_much" : "closed";
}

namespace quorate::entity_tests {

/// Adds to the sum that the test entity keeps for its key.
struct add_to {
  int summand = 0;
};
struct ask_sum {};
struct add_later { ///< Requests another entity's sum, and adds it.
  std::string from;
};
struct fail {
  std::string mode;
};

struct unnamed {}; ///< Not registered in `entity_messages`.

template <class Inspector>
inspected<Inspector, add_to> inspect(Inspector& f, add_to& x) {
  return f.object(x).fields(f.field("summand", x.summand));
}
template <class Inspector>
inspected<Inspector, ask_sum> inspect(Inspector& f, ask_sum& x) {
  return f.object(x).fields();
}
template <class Inspector>
inspected<Inspector, add_later> inspect(Inspector& f, add_later& x) {
  return f.object(x).fields(f.field("from", x.from));
}
template <class Inspector>
inspected<Inspector, fail> inspect(Inspector& f, fail& x) {
  return f.object(x).fields(f.field("how", x.mode));
}

} // namespace quorate::entity_tests

QUORATE_MESSAGES_AFTER(worker_environment, entity_tests)
QUORATE_MESSAGE(entity_tests, quorate::entity_tests::add_to)
QUORATE_MESSAGE(entity_tests, quorate::entity_tests::ask_sum)
QUORATE_MESSAGE(entity_tests, quorate::entity_tests::add_later)
QUORATE_MESSAGE(entity_tests, quorate::entity_tests::fail)
QUORATE_MESSAGE(entity_tests, quorate::entity_tests::unnamed)
QUORATE_MESSAGE(entity_tests, sum_error)
QUORATE_MESSAGES_END(entity_tests)

CAF_ERROR_CODE_ENUM(sum_error)
