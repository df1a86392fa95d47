// The CAF 1.x version of own_actor_system.cpp. CAF_MAIN creates one actor system, which runs both
// the service's actor, with custom message types, and a quorate node.
#include <caf/actor_from_state.hpp>
#include <caf/all.hpp>
#include <caf/caf_main.hpp>
#include <caf/io/middleman.hpp>
#include <quorate/caf.hpp>

#include <chrono>
#include <iostream>

struct summand {
  int value = 0;
};

template <class Inspector>
bool inspect(Inspector& fields, summand& x) {
  return fields.object(x).fields(fields.field("value", x.value));
}

CAF_BEGIN_TYPE_ID_BLOCK(sums, first_custom_type_id)
CAF_ADD_TYPE_ID(sums, (summand))
CAF_END_TYPE_ID_BLOCK(sums)

namespace {

/// An actor of the service: keeps a sum.
struct adder {
  caf::behavior make_behavior() {
    return {[this](summand x) { return sum += x.value; }};
  }

  int sum = 0;
};

int sum_after(caf::actor_system& host, const caf::actor& to, int value) {
  int sum = 0;
  caf::scoped_actor self{host};
  self->mail(summand{value})
    .request(to, caf::infinite)
    .receive([&](int answer) { sum = answer; }, [](const caf::error&) {});
  return sum;
}

bool failed(const char* step, const quorate::error& error) {
  std::cerr << step << ": " << to_string(error) << '\n';
  return false;
}

/// Starts and stops a node. The host actor system outlives the node.
bool run_node(caf::actor_system& host) {
  quorate::node_options options;
  options.name = "n1";
  options.in_memory = true;
  options.cluster_name = "embedding";
  options.listen = "127.0.0.1:0";
  options.tick = std::chrono::milliseconds{10};
  auto node = quorate::node::start(options, host);
  if (!node)
    return failed("start", node.error());
  if (auto founded = node->provision(); !founded)
    return failed("provision", founded.error());
  auto put = node->client().put("greeting", "hello");
  if (!put)
    return failed("put", put.error());
  std::cout << node->address() << ": written at revision " << put->value << '\n';
  if (auto stopped = node->stop(); !stopped)
    return failed("stop", stopped.error());
  return true;
} // ~node waits for its own actors, and for no others.

} // namespace

void caf_main(caf::actor_system& host) {
  auto sums = host.spawn(caf::actor_from_state<adder>);
  const bool held = sum_after(host, sums, 1) == 1 && run_node(host)
                    && sum_after(host, sums, 2) == 3;
  std::cout << (held ? "The service's own actor knows nothing of the node.\n" : "failed\n");
  caf::anon_send_exit(sums, caf::exit_reason::user_shutdown);
}

CAF_MAIN(caf::id_block::sums, caf::io::middleman)
