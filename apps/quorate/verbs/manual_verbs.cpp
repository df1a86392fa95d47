// `completion` and `manual`: what is made from the table for shells and packages.
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/manual.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <ostream>

namespace quorate::app {

namespace {

int completion(call& in) {
  const auto& shell = in.given().operands.front();
  if (shell != "bash")
    return in.misuse("completion is available for bash only, not for '" + printable(shell) + "'.");
  in.around().out << bash_completion(in.around().table);
  return exit_ok;
}

int manual(call& in) {
  const auto& form = in.given().operands.front();
  if (form == "man")
    in.around().out << manual_page(in.around().table);
  else if (form == "markdown")
    in.around().out << manual_markdown(in.around().table);
  else if (form == "errors")
    in.around().out << errors_markdown();
  else
    return in.misuse("the format must be man, markdown or errors, not '" + printable(form) + "'.");
  return exit_ok;
}

} // namespace

void add_manual_verbs(verb_table& table) {
  table.push_back({"completion",
                   "bash",
                   1,
                   1,
                   "print a shell completion script",
                   "",
                   {{"completion bash >/etc/bash_completion.d/quorate", "for all users"}},
                   {},
                   completion});
  table.push_back({"manual",
                   "man|markdown|errors",
                   1,
                   1,
                   "print this manual, or the list of errors",
                   "",
                   {{"manual man | man -l -", "read it"},
                    {"manual errors", "each error code, its meaning and its remedy"}},
                   {},
                   manual});
}

} // namespace quorate::app
