// A service of three processes, each of which is one node of the cluster: what main() does, and in
// which order it ends.
//
//   for n in n1 n2 n3; do service $n & done
#include <quorate/quorate.hpp>

#include <chrono>
#include <csignal>
#include <iostream>
#include <string>

namespace {

int failed(const char* what, const quorate::error& why) {
  std::cerr << what << ": " << to_string(why) << '\n';
  return 1;
}

quorate::node_options options_of(const std::string& name) {
  quorate::node_options options;
  options.name = name;
  options.initial_nodes = {"n1=127.0.0.1:7411", "n2=127.0.0.1:7412", "n3=127.0.0.1:7413"};
  options.in_memory = true;
  options.on_notice = [](const quorate::notice& x) { std::clog << to_string(x) << '\n'; };
  return options; // A real service sets `data_dir` instead of `in_memory`, and `tls`.
}

} // namespace

int main(int argc, char** argv) {
  // Options are checked before anything is opened.
  const auto options = options_of(argc > 1 ? argv[1] : "n1");
  if (auto valid = options.validate(); !valid)
    return failed("options", valid.error());

  // Before there are threads, which inherit it.
  sigset_t ending;
  sigemptyset(&ending);
  sigaddset(&ending, SIGTERM);
  sigaddset(&ending, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ending, nullptr);

  // The node has threads of its own from here on, and returns before anybody was reached.
  auto node = quorate::node::start(options);
  if (!node)
    return failed("start", node.error());

  // The initial nodes bootstrap the cluster as soon as they all reach each other.
  if (auto joined = node->wait_until_joined(std::chrono::seconds{30}); !joined)
    return failed("join", joined.error());

  // The service's own work, until it is asked to stop.
  auto client = node->client();
  auto put = client.put("greeting/" + node->name(), "hello", quorate::absent);
  if (!put)
    return failed("put", put.error());
  auto got = client.get("greeting/" + node->name());
  if (!got)
    return failed("get", got.error());
  if (!*got || (*got)->value != "hello")
    return failed("get", quorate::make_error(quorate::errc::none, "the value isn't there."));
  std::cout << node->name() << ": " << (*got)->value << " at revision " << (*got)->revision.value
            << std::endl;
  int signal = 0;
  sigwait(&ending, &signal);

  // In order: a leader hands over, what was to be written is on the disk. What is left of the
  // node goes with the object, and clients answer `shutting_down`.
  if (auto stopped = node->stop(); !stopped)
    return failed("stop", stopped.error());
  if (auto late = client.get("greeting"); late)
    return failed("get", quorate::make_error(quorate::errc::none, "the node answers still."));
}
