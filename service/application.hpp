// The frame of a service whose processes are nodes of a cluster, so that `main` has what is the
// service's own:
//
//   int main(int argc, char** argv) {
//     return quorate::service::run_application(
//       argc, argv, {{"listen", "127.0.0.1:8080", "Where it answers."}},
//       [](quorate::service::application& self) -> quorate::result<void> {
//         server answers{self.option("listen"), self.client()};
//         self.on_end([&] { answers.stop(); });
//         return answers.run();
//       });
//   }
//
// Options come from the command line, the environment and a file, as those of `quorate serve`; its
// own ones stand beside them. When the function is called, the process has joined, and its health
// and metrics are shown. When it returns, the node hands over what it has, and ends in order.
#pragma once

#include "service/node_service.hpp"

#include <quorate/actor_system.hpp>
#include <quorate/client.hpp>
#include <quorate/node.hpp>
#include <quorate/procedure.hpp>
#include <quorate/result.hpp>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <vector>

namespace quorate::service {

/// An option of the service's own. Its variable is `QUORATE_` and its name in capital letters.
struct application_option {
  std::string name;   ///< `listen`: with `--` on the command line.
  std::string preset; ///< Empty: it has to be given.
  std::string help;   ///< One sentence.
};

/// What a service's function gets.
///
/// Thread safety: all methods may be called from any thread.
class application {
public:
  class state;
  explicit application(state& impl) noexcept : state_(impl) {
    // nop
  }
  application(const application&) = delete;
  application& operator=(const application&) = delete;

  quorate::node& node() noexcept;
  quorate::client client();
  service_log& log() noexcept;
  /// Returns an actor system for the service's entities and other actors, separate from the node's.
  /// Starts on first use. When the service's function returns, the frame waits for all of its
  /// actors.
  caf::actor_system& actor_system();
  /// The value of one of its own options.
  const std::string& option(const std::string& name) const;

  /// Returns when the process is to end: SIGTERM or SIGINT came, or the node has halted.
  void wait_for_end();
  bool is_to_end();
  /// Called then, once and on a thread of its own: to stop the service's own loop. To be set once.
  void on_end(std::function<void()> stop);

private:
  state& state_;
};

/// Returns the exit code: 0, 1 if something has failed, 2 if the options can't be used. The node
/// has `procedures` from its start.
int run_application(int argc, const char* const* argv,
                    const std::vector<application_option>& custom_options,
                    const std::function<result<void>(application&)>& service_main,
                    const procedure_table& procedures = {});

} // namespace quorate::service
