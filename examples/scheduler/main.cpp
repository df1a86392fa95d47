// A job scheduler of identical processes. Each process accepts jobs over HTTP, and any free worker
// runs them. A job is a shell command, whose output is retained for ten minutes.
//
//   scheduler --name n1 --data-dir data1
//     --initial-nodes n1=127.0.0.1:7401,n2=127.0.0.1:7402,n3=127.0.0.1:7403
//
//   PUT /jobs/NAME            the body is the command
//   PUT /schedules/NAME       the same, with ?rule=every 15m or ?rule=cron 30 2 * * * Europe/Berlin
//   GET /jobs                 lists the waiting, running, completed and failed jobs
//   DELETE /jobs/NAME
//
// run.sh starts three processes, kills a busy one, and shows that its job still completes.
#include "examples/background_server.hpp"

#include <httplib.h>
#include <quorate/application.hpp>
#include <quorate/quorate.hpp>

#include <array>
#include <cstdio>
#include <string>
#include <utility>

namespace {

void add_routes(httplib::Server& to, quorate::queue& jobs);

/// Returns the command's output, or an error, after which the job is retried.
quorate::result<std::string> run_command(const quorate::job& x) {
  // NOLINTNEXTLINE(bugprone-command-processor): a job is a shell command.
  auto* command = ::popen(x.value.c_str(), "r");
  if (command == nullptr)
    return make_error(quorate::errc::overloaded, "The system starts no command.");
  std::string output;
  std::array<char, 4'096> buffer{};
  while (const auto size = std::fread(buffer.data(), 1, buffer.size(), command))
    output.append(buffer.data(), size);
  if (::pclose(command) != 0)
    return make_error(quorate::errc::invalid_argument, "The command has failed: " + output);
  return output;
}

quorate::result<void> schedule(quorate::service::application& self) {
  quorate::queue jobs{self.client(), "commands"};
  const auto workers = jobs.work(4, run_command);
  if (!workers)
    return workers.error();

  httplib::Server server;
  add_routes(server, jobs);
  const auto at = quorate::parse_endpoint(self.option("web"));
  if (!at || !server.bind_to_port(at->host.c_str(), at->port))
    return make_error(quorate::errc::address_unusable, "--web: " + self.option("web"));
  const example::background_server serving{server};
  self.wait_for_shutdown();
  return {};
}

// -- HTTP -----------------------------------------------------------------------------------------

template <class T>
void answer(httplib::Response& to, const quorate::result<T>& x) {
  to.status = x ? 200 : x.error().code == quorate::errc::invalid_argument ? 400 : 503;
  to.set_content(x ? "ok\n" : to_string(x.error()) + '\n', "text/plain");
}

void list(httplib::Response& to, quorate::queue& jobs) {
  using state = quorate::job_state;
  std::string out;
  for (const auto& [listed, label] : {std::pair{state::waiting, "waits"},
                                      {state::running, "runs"},
                                      {state::done, "done"},
                                      {state::failed, "failed"}})
    for (const auto& each : jobs.list(listed).value_or(quorate::job_page{}).jobs)
      out += each.name + ' ' + label + ' ' + each.process + '\n';
  to.set_content(out, "text/plain");
}

void add_routes(httplib::Server& to, quorate::queue& jobs) {
  to.Put("/jobs/(.+)", [&](const httplib::Request& request, httplib::Response& out) {
    answer(out, jobs.add(request.matches[1], request.body));
  });
  to.Put("/schedules/(.+)", [&](const httplib::Request& request, httplib::Response& out) {
    answer(out, jobs.schedule(request.matches[1], request.get_param_value("rule"), request.body));
  });
  to.Delete("/jobs/(.+)", [&](const httplib::Request& request, httplib::Response& out) {
    answer(out, jobs.cancel(request.matches[1]));
  });
  to.Get("/jobs", [&](const httplib::Request&, httplib::Response& out) { list(out, jobs); });
}

} // namespace

int main(int argc, char** argv) {
  return quorate::service::run_application(
    argc, argv, {{"web", "127.0.0.1:8080", "Where jobs are taken, by HTTP."}}, schedule);
}
