// The command `quorate`: what it has from outside, and which verbs run something in this process.
#include "quorate/internal/postgres.hpp"
#include "quorate/postgres.hpp"
#include "apps/quorate/command/command.hpp"
#include "apps/quorate/connection.hpp"
#include "apps/quorate/etcd_variables.hpp"
#include "apps/quorate/local_commands.hpp"
#include "apps/quorate/standard_streams.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <filesystem>
#include <iostream>
#include <string>
#include <vector>

namespace app = quorate::app;

namespace {

void warn_about_etcd_variables(const std::string& verb) {
  if (verb == "etcd" || verb == "serve" || verb == "dev") // These use the log.
    return;
  std::string names;
  for (const auto& name : app::etcd_env_variable_names())
    names += (names.empty() ? "" : ", ") + name;
  if (!names.empty())
    std::cerr << "quorate: warning: only 'quorate etcd' reads " << names << ".\n";
}

} // namespace

int main(int argc, char** argv) {
  app::reserve_standard_streams();
  std::vector<std::string> words(argv + (argc > 0 ? 1 : 0), argv + argc);
  if (argc > 0 && std::filesystem::path{argv[0]}.filename() == "etcd")
    words.insert(words.begin(), "etcd");
  if (!words.empty())
    warn_about_etcd_variables(words.front());
  app::own_verbs own;
  own.cert = app::cert_command;
  own.demo = app::demo_command;
  own.recover = app::recover_command;
  own.serve = app::serve_command;
  const auto table = app::all_verbs(own);
  app::surroundings around{
    std::cin, std::cout, std::cerr, quorate::process_environment, app::connect_remotely, table};
#ifdef QUORATE_POSTGRES
  around.open_database = quorate::postgres::open;
  around.database_ddl = quorate::postgres::ddl;
#endif
  const int code = app::run_command(words, around);
  return app::exit_code_after_flush(code);
}
