#include "actors/node/local_nodes.hpp"

#include "actors/framework/mail.hpp"
#include "actors/node/subscription_signals.hpp"
#include "actors/process/data_directory.hpp"
#include "actors/process/facade.hpp"
#include "actors/process/seed.hpp"
#include "actors/process/settings.hpp"
#include "actors/sharding/process_name.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/storage/memory_store.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace quorate::api {

namespace {

/// Seeds that a new node is given: enough that some of them live.
constexpr std::size_t seeds_max = 8;

/// Disks whose syncs don't wait for each other: those of all members, and a few spares
/// (docs/internals/adr/0014).
constexpr std::size_t storage_threads_max = 16;

/// What a few nodes have to do takes less time than to wake another thread for it.
std::size_t threads_for(const local_cluster_options& options) {
  constexpr std::uint32_t few_nodes = 16;
  return options.worker_threads == 0 && options.nodes <= few_nodes ? 1 : options.worker_threads;
}

/// What is on a disk remembers the ids of an earlier life: drawn again, a new intent would be taken
/// for one that was carried out already.
std::uint64_t seed_of(const local_cluster_options& options) {
  if (options.seed != 0 && options.data_dir.empty() && !options.make_storage)
    return options.seed;
  return draw_seed();
}

} // namespace

system_options system_options_of(const local_cluster_options& from, actors::scheduling how) {
  system_options to;
  to.scheduling = how;
  to.worker_threads = threads_for(from);
  to.ticker = {from.tick};
  if (!from.data_dir.empty() || from.make_storage)
    to.storage_threads = std::min<std::size_t>(storage_threads_max, std::max(1U, from.nodes));
  return to;
}

error not_here(const std::string& name) {
  return make_error(errc::unknown_node, name.empty()
                                          ? "The node name is empty; an example is n1."
                                          : "no node " + name + " runs in this process.");
}

local_nodes::local_nodes(local_cluster_options options, actors::scheduling how)
  : options_(std::move(options)),
    rng_(seed_of(options_)),
    system_(system_options_of(options_, how)) {
  // nop
}

// -- nodes ----------------------------------------------------------------------------------------

result<std::string> local_nodes::start(local_node_options options) {
  auto name = take_name(std::move(options.name));
  if (!name)
    return name;
  auto made = make_disk(*name); // Without the lock, because `make_storage` is the user's, and may
                                // call this object.
  const std::lock_guard guard{mutex_};
  begins_.erase(*name);
  if (!made)
    return made.error();
  auto& node = nodes_[*name];
  node.storage = std::move(made).value();
  node.lane = nodes_.size();
  node.parked = options.parked;
  launch(*name, node);
  return name;
}

/// Reserves the name.
result<std::string> local_nodes::take_name(std::string wanted) {
  const std::lock_guard guard{mutex_};
  auto name = wanted.empty() ? free_name() : std::move(wanted);
  if (name.size() > limits::name_bytes_max)
    return make_error(errc::invalid_argument, "a node name must have 1 to 255 bytes.");
  if (nodes_.count(name) != 0 || !begins_.insert(name).second)
    return make_error(errc::name_taken,
                      "a node named " + name + " already exists in this process.");
  return name;
}

result<actors::disk> local_nodes::make_disk(const std::string& name) const {
  if (!options_.data_dir.empty())
    return disk_of(options_.data_dir, name, options_.disk_reserve_bytes);
  if (options_.make_storage) {
    std::shared_ptr<storage::store> made;
    invoke_user_callback(callback_kind::may_block, [&] { made = options_.make_storage(name); });
    return made != nullptr ? result<actors::disk>{actors::disk{std::move(made)}}
                           : make_error(errc::invalid_argument,
                                        "make_storage returned no storage for " + name + '.');
  }
  return actors::disk{std::make_shared<storage::memory_store>()};
}

result<std::vector<std::string>> local_nodes::on_disk() const {
  if (options_.data_dir.empty())
    return std::vector<std::string>{};
  return nodes_in(options_.data_dir);
}

std::string local_nodes::free_name() const {
  auto number = nodes_.size() + 1;
  while (nodes_.count("n" + std::to_string(number)) != 0
         || begins_.count("n" + std::to_string(number)) != 0)
    ++number;
  return "n" + std::to_string(number);
}

void local_nodes::launch(const std::string& name, local_node& node) {
  actors::node_setup setup;
  setup.options = driver_options(options_);
  setup.options.name = name;
  setup.options.address = name;
  setup.options.seeds = seeds_of(name);
  setup.options.parked = node.parked;
  // All nodes share the threads, so a node that joins after thousands of others has to wait for its
  // answer. Asking again earlier only makes that longer.
  constexpr std::size_t joined_in_ms = 10;
  auto& backoff_ms = setup.options.join_backoff_ms_min;
  backoff_ms = std::max<std::uint64_t>(backoff_ms, order_.size() / joined_in_ms);
  setup.options.join_backoff_ms_max = std::max(setup.options.join_backoff_ms_max, 2 * backoff_ms);
  setup.controller = controller_settings(options_);
  setup.storage = node.storage;
  setup.storage_lane = node.lane;
  setup.seed = rng_.next();
  for (const auto& weak : node.tasks)
    if (auto task = caf::actor_cast<caf::actor>(weak))
      setup.tasks.push_back(std::move(task));
  node.handle = system_.start_node(std::move(setup));
  order_.push_back(name);
}

result<void> local_nodes::kill(const std::string& name) {
  const std::lock_guard guard{mutex_};
  const auto found = nodes_.find(name);
  if (found == nodes_.end() || !found->second.handle)
    return not_here(name);
  system_.kill_node(found->second.handle);
  found->second.handle = nullptr;
  order_.erase(std::find(order_.begin(), order_.end(), name));
  return {};
}

void local_nodes::stop(const std::string& name, std::function<void(result<void>)> done) {
  auto node = handle(name);
  if (!node)
    return done(not_here(name));
  auto finish = [this, name, which = caf::actor_cast<caf::actor_addr>(node),
                 done](const result<void>& outcome) {
    done(ended(name, which) ? outcome : not_here(name));
  };
  actors::anon_send(node, actors::stop_node{std::move(finish)});
}

/// False: the node was killed meanwhile.
bool local_nodes::ended(const std::string& name, const caf::actor_addr& which) {
  const std::lock_guard guard{mutex_};
  auto& node = nodes_.at(name).handle;
  if (!node || caf::actor_cast<caf::actor_addr>(node) != which)
    return false;
  node = nullptr;
  order_.erase(std::find(order_.begin(), order_.end(), name));
  return true;
}

result<void> local_nodes::restart(const std::string& name) {
  const std::lock_guard guard{mutex_};
  const auto found = nodes_.find(name);
  if (found == nodes_.end())
    return not_here(name);
  if (found->second.handle)
    return make_error(errc::invalid_argument, "node " + name + " is already running.");
  launch(name, found->second);
  return {};
}

result<std::shared_ptr<leader_task::state>> local_nodes::run_on_leader(const std::string& name,
                                                                       leader_callbacks work) {
  const std::lock_guard guard{mutex_};
  const auto found = nodes_.find(name);
  if (found == nodes_.end())
    return make_error(errc::unknown_node, "there is no node " + name + " in this process.");
  auto [task, state] = system_.start_leader_task(std::move(work));
  if (!task)
    return make_error(errc::shutting_down);
  auto& node = found->second;
  node.tasks.erase(
    std::remove_if(node.tasks.begin(), node.tasks.end(),
                   [](const caf::actor_addr& x) { return !caf::actor_cast<caf::actor>(x); }),
    node.tasks.end());
  node.tasks.push_back(caf::actor_cast<caf::actor_addr>(task));
  if (node.handle)
    actors::send_as(task, node.handle, actors::attach_leader_task{});
  return std::move(state);
}

std::vector<std::string> local_nodes::running() const {
  const std::lock_guard guard{mutex_};
  return order_;
}

std::vector<std::string> local_nodes::some_running() const {
  const auto count = std::min(seeds_max, order_.size());
  return {order_.begin(), order_.begin() + static_cast<std::ptrdiff_t>(count)};
}

/// Running nodes first, then others, because a node may be restarted before those that it knows.
/// Not the node itself: if it is to found a cluster, it asks its seeds first.
std::vector<std::string> local_nodes::seeds_of(const std::string& name) const {
  auto out = some_running();
  for (auto x = nodes_.begin(); x != nodes_.end() && out.size() < seeds_max; ++x)
    if (x->first != name && std::find(out.begin(), out.end(), x->first) == out.end())
      out.push_back(x->first);
  return out;
}

caf::actor local_nodes::handle(const std::string& name) const {
  const std::lock_guard guard{mutex_};
  const auto found = nodes_.find(name);
  return found == nodes_.end() ? caf::actor{} : found->second.handle;
}

membership::provision_request local_nodes::founding() const {
  return {options_.cluster_name, options_.policy};
}

// -- clients --------------------------------------------------------------------------------------

std::shared_ptr<client_handle> local_nodes::open_client() {
  const std::lock_guard guard{mutex_};
  return system_.open_client(client_options(), rng_.next());
}

client_side::caller_options local_nodes::client_options() const {
  auto options = caller_options(options_);
  options.nodes = some_running();
  return options;
}

quorate::client local_nodes::client() {
  const std::lock_guard guard{mutex_};
  const auto options = client_options();
  auto to = system_.open_client(options, rng_.next());
  const auto process = process_name_or_default({});
  auto work = system_.make_sharding_host({process, options_.work_lease, options_.deadline, process},
                                         options, rng_.next());
  return quorate::client{std::make_shared<quorate::client::state>(std::move(to), std::move(work))};
}

quorate::membership_client local_nodes::membership() {
  auto to = open_client();
  const std::lock_guard guard{mutex_};
  return quorate::membership_client{
    std::make_shared<quorate::membership_client::state>(std::move(to), rng_.next())};
}

} // namespace quorate::api
