#include "bench/calls/two_nodes.hpp"

#include "bench/calls/entity_load.hpp"

#include <unistd.h>

#include <chrono>
#include <stdexcept>
#include <string>
#include <thread>
#include <utility>

namespace quorate::bench {

namespace {

using namespace std::chrono_literals;

template <class T>
T unwrap_or_throw(result<T> x) {
  if (!x)
    throw std::runtime_error{to_string(x.error())};
  return std::move(x).value();
}

node start_node(const node_options& options) {
  auto out = unwrap_or_throw(node::start(options));
  if (const auto joined = out.wait_until_joined(1min); !joined)
    throw std::runtime_error{to_string(joined.error())};
  return out;
}

[[noreturn]] void run_shard_owner(const node_options& options) {
  auto node = start_node(options);
  shard_callbacks callbacks;
  callbacks.on_call = [](incoming_call x) { x.reply(std::string{x.input()}); };
  const auto all = unwrap_or_throw(shards::join(node.client(), "calls", callbacks));
  const entity_load entities{node.client(), true};
  for (;;)
    ::pause();
}

} // namespace

two_nodes::two_nodes(bool with_tls) {
  // The first node bootstraps the cluster and becomes its leader.
  const std::vector<std::string> names{"holder", "caller"};
  node_options holder;
  for (const auto& name : names)
    holder.initial_nodes.push_back(name + "=127.0.0.1:" + std::to_string(find_free_port()));
  if (with_tls)
    write_certificates(directory_.path(), holder.cluster_name, names);
  auto caller = holder;
  for (auto* each : {&holder, &caller}) {
    each->name = names[each == &holder ? 0 : 1];
    each->data_dir = directory_.path() + "/data-" + each->name;
    if (with_tls)
      each->tls = tls_files_of(directory_.path(), each->name);
  }
  owner_process_.emplace([&holder] { run_shard_owner(holder); });
  node_ = start_node(caller);
  shards_options caller_options;
  caller_options.weight = 0;
  shard_set_ = unwrap_or_throw(shards::join(node_->client(), "calls", {}, caller_options));
  unwrap_or_throw(shard_set_->call("key", "are you there?", 1min));
}

} // namespace quorate::bench
