// The `main` of programs that test scripts start as processes of a service:
//
//   PROGRAM --cluster ADDRESSES --name NAME    as a client of remote nodes
//   PROGRAM --name NAME --initial-nodes ...    with an embedded node
#pragma once

#include <quorate/node_options_description.hpp>
#include <quorate/quorate.hpp>

#include <cerrno>
#include <chrono>
#include <csignal>
#include <iostream>
#include <sstream>
#include <string>

namespace cluster_process {

namespace po = boost::program_options;

/// Returns the process's exit code.
using body = int (*)(const quorate::client& store, const std::string& name,
                     const po::variables_map& line);

inline int report_failure(const quorate::error& why) {
  std::cerr << program_invocation_short_name << ": " << to_string(why) << '\n';
  return 1;
}

inline sigset_t stop_signals() {
  sigset_t out;
  sigemptyset(&out);
  sigaddset(&out, SIGTERM);
  return out;
}

inline void wait_for_sigterm() {
  const auto signals = stop_signals();
  int received = 0;
  sigwait(&signals, &received);
}

inline int run_as_client(const quorate::node_options& like, const po::variables_map& line,
                         body work) {
  quorate::remote_options options;
  std::istringstream addresses{line["cluster"].as<std::string>()};
  for (std::string address; std::getline(addresses, address, ',');)
    options.addresses.push_back(address);
  options.work_name = like.name;
  options.work_lease = like.work_lease;
  options.tls = like.tls;
  options.deadline = std::chrono::seconds{30};
  auto cluster = quorate::remote_cluster::connect(options);
  return cluster ? work(cluster->client(), like.name, line) : report_failure(cluster.error());
}

inline int run_with_node(const quorate::node_options& options, const po::variables_map& line,
                         body work) {
  auto node = quorate::node::start(options);
  if (!node)
    return report_failure(node.error());
  if (const auto joined = node->wait_until_joined(std::chrono::minutes{10}); !joined)
    return report_failure(joined.error());
  const auto code = work(node->client(), options.name, line);
  const auto stopped = node->stop();
  return stopped ? code : report_failure(stopped.error());
}

/// Accepts the options of a node, `--cluster`, and `own_options`.
inline int run(int argc, char** argv, const po::options_description& own_options, body work) {
  // Block the signal before any thread starts, so that all threads inherit the mask.
  const auto signals = stop_signals();
  pthread_sigmask(SIG_BLOCK, &signals, nullptr);

  auto known = quorate::node_options_description();
  known.add(own_options).add_options()("cluster", po::value<std::string>(), "remote addresses");
  const auto line = quorate::parse_command_line({argv + 1, argv + argc}, known);
  if (!line)
    return report_failure(line.error());
  quorate::node_options presets;
  presets.in_memory = line->count("cluster") > 0; // A client starts no node.
  const auto options = quorate::read_options(*line, presets);
  if (!options)
    return report_failure(options.error());
  return line->count("cluster") > 0 ? run_as_client(*options, *line, work)
                                    : run_with_node(*options, *line, work);
}

} // namespace cluster_process
