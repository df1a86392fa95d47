// `kv call`: calls a stored procedure of the service that embeds quorate.
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <cstddef>
#include <string>
#include <utility>

namespace quorate::app {

namespace {

result<std::string> read_procedure_input(call& context) {
  constexpr std::size_t input_bytes_max = std::size_t{2} << 20; // The limit of `client::call`.
  const auto& operands = context.given().operands;
  if (operands.size() < 2)
    return std::string{};
  if (operands[1] != "-")
    return operands[1];
  return read_all(context.around().in, input_bytes_max, "standard input");
}

int call_procedure(call& context) {
  auto input = read_procedure_input(context);
  if (!input)
    return context.fail(input.error());
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  const auto done = (*cluster)->client().call(context.given().operands[0], std::move(*input));
  if (!done)
    return context.fail(done.error());
  json_object body;
  set_bytes_field(body, "answer", done->answer);
  body["revision"] = done->at.value;
  return context.answer("cli-kv-call", std::move(body), done->answer);
}

} // namespace

void add_call_subcommand(verb_table& table) {
  table.push_back(
    {"kv call",
     "PROCEDURE [INPUT|-]",
     1,
     2,
     "call a stored procedure",
     "The leader runs the procedure atomically, and the call takes effect exactly once. Prints "
     "the result without a trailing newline. Procedures are functions of a service that embeds "
     "quorate; nodes of 'quorate serve' have none. With '-', the input is read from standard "
     "input.\n",
     {{"kv call transfer 'ann bob 450'", "with an input"}, {"kv call next_id", "without one"}},
     with_connection(),
     call_procedure});
}

} // namespace quorate::app
