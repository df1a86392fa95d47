// A single-node cluster that serves etcd clients until it receives a stop signal:
//
//   etcd_endpoint DATA_DIR [ADDRESS]
//
//   etcdctl --endpoints ADDRESS put greeting hello
#include <quorate/etcd.hpp>
#include <quorate/quorate.hpp>

#include <csignal>
#include <iostream>

namespace {

int fail(const quorate::error& error) {
  std::cerr << to_string(error) << '\n';
  return 1;
}

} // namespace

int main(int argc, char** argv) {
  if (argc < 2)
    return std::cerr << "usage: etcd_endpoint DATA_DIR [ADDRESS]\n", 2;
  // Block the signals before starting threads, which inherit the signal mask.
  sigset_t ending;
  sigemptyset(&ending);
  sigaddset(&ending, SIGTERM);
  sigaddset(&ending, SIGINT);
  pthread_sigmask(SIG_BLOCK, &ending, nullptr);

  quorate::node_options options;
  options.name = "n1";
  options.listen = "127.0.0.1:0";
  options.data_dir = argv[1];
  auto node = quorate::node::start(options);
  if (!node)
    return fail(node.error());
  if (auto founded = node->provision(); !founded) // Idempotent across restarts.
    return fail(founded.error());

  quorate::etcd::server_options at;
  if (argc > 2)
    at.listen = argv[2];
  auto server = quorate::etcd::server::start(*node, at);
  if (!server)
    return fail(server.error());
  std::cout << server->url() << std::endl;

  int signal = 0;
  sigwait(&ending, &signal);
  server->stop();
  return node->stop() ? 0 : 1;
}
