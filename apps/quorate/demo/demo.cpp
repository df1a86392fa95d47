#include "apps/quorate/demo/demo.hpp"

#include "apps/quorate/demo/acts.hpp"
#include "apps/quorate/demo/continuation.hpp"
#include "apps/quorate/demo/counter_load.hpp"
#include "apps/quorate/demo/proof.hpp"

#include <chrono>
#include <iostream>
#include <utility>
#include <vector>

namespace quorate::app {

namespace {

using clock = std::chrono::steady_clock;

struct scene {
  const char* title;
  result<void> (*play)(stage&, const demo_settings&, cast&);
};

constexpr scene scenes[] = {
  {"a member is parked, a spare takes its place in the same change", park_a_member},
  {"the members are reconfigured while a fresh node has registered but not joined",
   reconfigure_the_others},
  {"the leader is killed, a spare replaces it", kill_the_leader},
  {"the parked node is activated", activate_the_parked},
};
static_assert(std::size(scenes) == acts_all);

local_cluster_options options_for(const demo_settings& settings) {
  local_cluster_options options;
  options.cluster_name = "demo";
  options.nodes = 0;
  options.bootstrap = false;
  options.data_dir = settings.data_dir.value_or("");
  auto& policy = options.policy;
  policy.target_members = static_cast<std::uint32_t>(settings.target);
  // Parking waits for a spare that is caught up, rather than going on with one member fewer.
  policy.min_members = policy.target_members;
  // The next spare waits outside: so there is no room for the fresh node before the
  // reconfiguration.
  policy.warm_spares = 1;
  // Act 3 needs as many replacements as it kills, and they follow each other at once.
  policy.eviction_budget = static_cast<std::uint32_t>(kills(settings)) + 1;
  return options;
}

void report_requests(narrator& out, const request_counts& so_far) {
  out.note(std::to_string(sum_of(so_far.confirmed))
           + " durable requests confirmed so far; the slowest took "
           + std::to_string(so_far.latency_max.count()) + " ms");
}

evidence play(stage& on, const demo_settings& settings, cast& roles, const entries& all) {
  evidence found;
  auto& outcomes = found.acts;
  on.out().act(0, "Growth: nodes join automatically up to the target, while the keys are loaded");
  if (auto grown = grow(on, settings, all); !grown) {
    outcomes.push_back({"growth", false, to_string(grown.error())});
    return found;
  }
  on.out().note("from now on, callers increment counters, which are durable entities");
  counter_load requests{on.cluster().client()};
  report_requests(on.out(), requests.await_progress());
  for (const auto& next : scenes) {
    on.out().act(static_cast<int>(outcomes.size()) + 1, next.title);
    const auto played = next.play(on, settings, roles);
    outcomes.push_back(
      {next.title, static_cast<bool>(played), played ? std::string{} : to_string(played.error())});
    if (!played)
      break; // The following acts rest on this one.
    report_requests(on.out(), requests.await_progress());
  }
  found.requests = requests.finish();
  return found;
}

} // namespace

int run_demo(const demo_settings& settings) {
  const auto began = clock::now();
  const auto input = read_input(settings.input);
  if (!input) {
    std::cerr << "quorate demo: " << input.error().message << '\n';
    return exit_usage;
  }
  auto cluster = local_cluster::start(options_for(settings));
  if (!cluster) {
    std::cerr << "quorate demo: " << to_string(cluster.error()) << '\n';
    return cluster.error().code == errc::storage_unreadable ? exit_usage : exit_failed;
  }
  // Those that have data; none was started otherwise.
  const bool goes_on = !cluster->running().empty();
  narrator out{std::cout, kind_of_standard_output(settings.json)};
  out.start(settings, input->size());
  entries missing;
  stage on{std::move(*cluster), out};
  cast roles;
  evidence so_far;
  if (goes_on)
    so_far.continued = go_on(on, settings, *input, missing);
  else
    so_far = play(on, settings, roles, *input);
  const bool ends_early = so_far.continued && !so_far.continued->trouble.empty();
  const auto found = judge(ends_early ? std::move(so_far)
                                      : gather(on, settings, roles, std::move(so_far)));
  out.judged(found, std::chrono::duration_cast<std::chrono::milliseconds>(clock::now() - began));
  return found.ok ? exit_ok : exit_failed;
}

} // namespace quorate::app
