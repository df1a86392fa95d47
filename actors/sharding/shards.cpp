#include "actors/sharding/shards.hpp"

#include "actors/process/simulation_hooks.hpp"
#include "actors/queues/queue_requests.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/shard_of.hpp"

#include <chrono>
#include <utility>

namespace quorate {

namespace {

sharding::shard_options to_shard_options(const std::string& name, const shards_options& options,
                                         std::string address) {
  sharding::shard_options out;
  out.name = name;
  out.shard_count = options.count;
  out.hash = *options.hash;
  out.weight = options.weight;
  out.user_data = options.value;
  out.address = std::move(address);
  out.callback_timeout_ms = static_cast<std::uint64_t>(clamp_timeout(options.patience).count());
  return out;
}

/// Returns the hash of the set. For a new set, first stores a layout, so that processes that join
/// while the feature level rises agree on the hash.
result<shard_hash> settle_hash(client store, const std::string& name, std::uint32_t count) {
  const auto key = sharding::shard_keys{name}.layout_key();
  const auto hash_in = [](std::string_view stored) {
    return sharding::parse_layout(stored).value_or(sharding::shard_layout{}).hash;
  };
  const auto existing = store.get(key);
  if (!existing)
    return existing.error();
  if (*existing)
    return hash_in((*existing)->value);
  const auto cluster = api::request_and_wait<kv::queue_list_reply>(
    store, kv::store_request{sharding::feature_level_request()});
  if (!cluster)
    return cluster.error();
  const sharding::shard_layout layout{count, sharding::hash_of_new_set(cluster->feature_level)};
  const auto created = store.run(txn{
    {is_absent(key)}, {put_request{key, sharding::to_text(layout)}}, {range_request{only(key)}}});
  if (!created)
    return created.error();
  return created->succeeded
           ? layout.hash
           : hash_in(std::get<range_result>(created->steps.at(0)).entries.at(0).value);
}

/// Runs a shard callback. Returns false if it throws or its queue is closed.
bool run_shard_callback(api::callback_queue& queue,
                        const std::function<void(const shard&)>& callback, const shard& owned) {
  bool succeeded = callback == nullptr;
  if (callback)
    queue.invoke_unless_closed(api::callback_kind::may_block, [&] {
      callback(owned);
      succeeded = true;
    });
  return succeeded;
}

auto make_reachability_reporter(std::weak_ptr<client::state> store,
                                const api::shard_set_listener* user) {
  return [store = std::move(store), user](calls::reachability_change owner) {
    if (const auto alive = store.lock())
      alive->sharding().send_if_started(api::report_reachability{user, std::move(owner)});
  };
}

} // namespace

result<void> shards::state::check_options(const std::string& name, const shards_options& options) {
  const auto refuse = [](const char* message) {
    return make_error(errc::invalid_argument, message);
  };
  if (name.empty() || name.size() > limits::name_bytes_max)
    return refuse("The name of a shard set must have 1 to 255 bytes.");
  if (options.count == 0 || options.count > limits::shards_max)
    return refuse("shards_options::count must be 1 to 4,096.");
  if (options.weight > limits::shard_weight_max)
    return refuse("shards_options::weight is limited to 1,000,000.");
  if (options.value.size() > limits::process_value_bytes_max)
    return refuse("shards_options::value is limited to 4 KiB.");
  if (options.patience <= std::chrono::milliseconds::zero())
    return refuse("shards_options::patience must be greater than zero.");
  if (options.mailbox_max == 0 || options.handler_threads_max == 0)
    return refuse("shards_options::mailbox_max and handler_threads_max must be greater than zero.");
  if (options.queue_delay_max.count() < 0)
    return refuse("shards_options::queue_delay_max must not be negative.");
  return {};
}

result<std::shared_ptr<shards::state>> shards::state::make(const client& store,
                                                           const std::string& name,
                                                           shard_callbacks callbacks,
                                                           const shards_options& options,
                                                           bool has_entities) {
  if (auto valid = check_options(name, options); !valid)
    return valid.error();
  const auto& process = client::state::state_of(store);
  if ((callbacks.on_call || has_entities) && process->sharding().options().address.empty())
    return make_error(
      errc::invalid_argument,
      "shard_callbacks::on_call: this process has no node, so it can't receive calls. "
      "Start a node with `node::start`.");
  if (auto may = api::check_may_block(); !may)
    return may.error();
  const auto hash = options.hash ? *options.hash : settle_hash(store, name, options.count);
  if (!hash)
    return hash.error();
  auto settled = options;
  settled.hash = *hash;
  return std::make_shared<state>(process, name, std::move(callbacks), settled, has_entities);
}

shards::state::state(std::shared_ptr<client::state> store, const std::string& name,
                     shard_callbacks callbacks, const shards_options& options, bool has_entities)
  : client_(std::move(store)),
    callbacks_(std::move(callbacks)),
    options_(to_shard_options(
      name, options,
      callbacks_.on_call || has_entities ? client_->sharding().options().address : "")),
    shard_calls_(client_->sharding().shard_call_host()->add_shard_set(
      {{name, options_.layout(), options_.callback_timeout_ms, options.mailbox_max, has_entities,
        options.handler_threads_max,
        options.queue_delay_max.count() > 0
          ? static_cast<std::uint64_t>(options.queue_delay_max.count())
          : calls::never},
       static_cast<std::uint64_t>(client_->sharding().options().lease_ttl.count()),
       callbacks_.on_call,
       make_reachability_reporter(client_, this)},
      client_->handle().make_callback_queue(api::work_kind::handler))) {
  // nop
}

void shards::state::declare_fenced() {
  options_.is_fenced = true;
  shard_calls_->set_connection_observer(
    [store = std::weak_ptr{client_}, this](const std::string& address,
                                           sharding::connection_event event) {
      if (const auto alive = store.lock())
        alive->sharding().send_if_started(api::report_connection{this, address, event});
    });
}

void shards::state::begin_join() {
  if (!client_->sharding().send(api::join_shards{options_, shared_from_this()}))
    set_status({false, make_error(errc::shutting_down), {}, true});
}

result<void> shards::state::await_join() {
  std::unique_lock lock{mutex_};
  if (!state_changed_.wait_for(
        lock, clamp_timeout(client_->sharding().options().request_timeout),
        [this] { return status_.membership_error.code != errc::unreachable; }))
    return make_error(errc::deadline_exceeded);
  return status_.membership_error.code == errc::name_taken ? error{} : status_.membership_error;
}

// -- events from the participant ------------------------------------------------------------------

/// Updates `owned_shards_` first, so that `shards::owned` includes a shard during `on_begin` and
/// excludes it once its hand-off starts.
void shards::state::run_shard_event_callback(const sharding::shard_event& event,
                                             std::function<void(bool)> returned) {
  auto owned = api::make_shard(options_.name, event.shard_number, event.token);
  std::shared_ptr<api::callback_queue> queue;
  {
    const std::lock_guard guard{mutex_};
    auto& known = callback_queues_[event.shard_number];
    if (known == nullptr) {
      known = client_->handle().make_callback_queue(api::work_kind::handler);
      if (are_callback_queues_closed_)
        known->close();
    }
    queue = known;
    if (event.is_start)
      owned_shards_.insert_or_assign(event.shard_number, owned);
    else
      owned_shards_.erase(event.shard_number);
  }
  client_->sharding().update_shard_counts(
    options_.name, [&](api::sharding_host::shard_counts& counts) {
      counts.acquired_total += event.is_start ? 1 : 0;
      counts.owned_count = event.is_start ? counts.owned_count + 1 : counts.owned_count - 1;
    });
  if (!event.is_start) {
    shard_calls_->drain_shard(
      event.shard_number, event.reason,
      [self = shared_from_this(), queue, owned, returned](bool is_graceful) {
        queue->add_job([=] {
          returned(!run_shard_callback(*queue, self->callbacks_.on_end, owned) || !is_graceful);
        });
      });
    if (on_drain_)
      queue->add_job([on_drain = on_drain_, number = event.shard_number] { on_drain(number); });
    return;
  }
  shard_calls_->update_state_machine([&](auto& all, std::uint64_t) {
    all.inbound().prepare_shard(event.shard_number, event.token);
  });
  queue->add_job(
    [self = shared_from_this(), queue, owned = std::move(owned), returned = std::move(returned)] {
      const bool has_begun = run_shard_callback(*queue, self->callbacks_.on_begin, owned);
      if (has_begun)
        self->shard_calls_->activate_shard(owned);
      else // After a failed `on_begin`, no stop event will decrement the count.
        self->client_->sharding().update_shard_counts(self->options_.name,
                                                      [](auto& counts) { --counts.owned_count; });
      returned(!has_begun);
    });
}

void shards::state::set_lease_valid_until(std::uint64_t ms) {
  if (lease_valid_until_ms_.exchange(ms) != ms)
    shard_calls_->update_state_machine(
      [ms](auto& all, std::uint64_t) { all.inbound().set_lease_valid_until(ms); });
}

void shards::state::set_status(const sharding::shard_set_status& status) {
  auto& process = client_->sharding();
  if (status.is_registered && !status.is_drained)
    process.shard_call_host()->route_incoming_calls_to(shard_calls_);
  shard_calls_->update_state_machine([&](auto& all, std::uint64_t) {
    all.outbound().set_refusal(status.has_other_layout ? status.membership_error : error{});
    for (const auto number : status.stuck_shards)
      all.inbound().on_shard_lost(number);
  });
  const std::lock_guard guard{mutex_};
  if (status.is_registered && !status_.is_drained)
    process.update_shard_counts(options_.name, [&](auto& counts) {
      counts.stuck_shards = status.is_drained ? std::vector<std::uint32_t>{} : status.stuck_shards;
    });
  status_ = status;
  for (const auto number : status.stuck_shards)
    owned_shards_.erase(number);
  state_changed_.notify_all();
}

void shards::state::update_owners(
  std::uint32_t shard_count,
  std::vector<std::pair<std::uint32_t, std::optional<sharding::known_owner>>> moved) {
  shard_calls_->update_state_machine([&](auto& all, std::uint64_t now) {
    shard_calls_->set_shard_count_locked(shard_count);
    for (const auto& [number, owner] : moved)
      all.set_owner(number, calls::endpoint_of(owner), now);
  });
  const std::lock_guard guard{mutex_};
  are_owners_loaded_ = true;
  for (auto& [number, owner] : moved)
    if (owner)
      owners_[number] = {std::move(owner->process), std::move(owner->user_data),
                         fencing_token{owner->token.value}};
    else
      owners_.erase(number);
  state_changed_.notify_all();
}

void shards::state::on_unreachable_process_left(const std::string& address) {
  shard_calls_->update_state_machine(
    [&](auto& all, std::uint64_t) { all.outbound().stop_probing(address); });
}

void shards::state::connect(const sharding::host_endpoint& host) {
  client_->sharding().shard_call_host()->transport().connect(host.address, host.process);
}

// -- requests from the user -----------------------------------------------------------------------

std::vector<shard> shards::state::owned_shards() const {
  std::vector<shard> out;
  const std::lock_guard guard{mutex_};
  if (status_.is_drained || actors::boottime_ms() >= lease_valid_until_ms_)
    return out;
  for (const auto& [number, each] : owned_shards_)
    out.push_back(each);
  return out;
}

result<void> shards::state::check_participating() const {
  const std::lock_guard guard{mutex_};
  if (status_.membership_error.code == errc::none && actors::boottime_ms() >= lease_valid_until_ms_)
    return make_error(errc::unreachable, "The process's lease has expired.");
  if (status_.membership_error.code == errc::none && status_.is_cut_off)
    return make_error(errc::unreachable, "This process owns no shard of '" + options_.name
                                           + "', and can't reach the other hosts.");
  return status_.membership_error;
}

void shards::state::subscribe_to_owners() {
  if (!is_subscribed_to_owners_ && !is_subscribed_to_owners_.exchange(true))
    client_->sharding().send_if_started(api::subscribe_to_owners{this});
}

/// The first call subscribes to owner changes, and waits until the current owners are loaded.
std::optional<shard_owner> shards::state::owner_of(std::uint32_t number) {
  subscribe_to_owners();
  const bool may_wait = static_cast<bool>(api::check_may_block());
  std::unique_lock lock{mutex_};
  if (may_wait)
    state_changed_.wait_for(lock, clamp_timeout(client_->sharding().options().request_timeout),
                            [this] { return are_owners_loaded_ || status_.is_drained; });
  const auto found = owners_.find(number);
  return found != owners_.end() ? std::optional{found->second} : std::nullopt;
}

void shards::state::call_shard_owner(std::string key, std::string input,
                                     std::chrono::milliseconds requested_timeout,
                                     client::callback<std::string> done,
                                     api::call_attributes attributes) {
  subscribe_to_owners();
  const auto timeout = requested_timeout.count() > 0
                         ? requested_timeout
                         : client_->sharding().options().request_timeout;
  shard_calls_->start_call(std::move(key), std::move(input), clamp_timeout(timeout),
                           std::move(done), std::move(attributes));
}

void shards::state::on_request_failed(errc code) {
  const auto second = actors::boottime_ms() / 1'000;
  if (sharding::failing_requests::counts(code) && last_failure_second_.exchange(second) != second)
    client_->sharding().send_if_started(api::report_failed_request{this, code});
}

void shards::state::begin_drain() {
  client_->sharding().send_if_started(api::drain_shards{this, false});
}

/// Hands off all shards. Without progress, waits for the callback timeout plus the lease's TTL.
void shards::state::drain(bool is_closing) {
  begin_drain();
  if (!api::check_may_block() || api::within_callback())
    return;
  std::unique_lock lock{mutex_};
  const auto timeout = std::chrono::milliseconds{options_.callback_timeout_ms}
                       + client_->sharding().options().lease_ttl;
  const auto is_done = [&] {
    return status_.is_drained || (is_closing && status_.is_drain_stalled);
  };
  client_->sharding().await_hand_off(
    [&] { return state_changed_.wait_for(lock, timeout, is_done); });
}

void shards::state::close(const std::function<void()>& on_drained) {
  if (actors::process_exit::is_forked_child() || is_closed_.exchange(true))
    return;
  drain(true);
  if (on_drained)
    on_drained();
  shard_calls_->await_one_way_messages();
  client_->sharding().send_if_started(api::drain_shards{this, true});
  std::unique_lock lock{mutex_};
  are_callback_queues_closed_ = true;
  const auto queues = callback_queues_;
  lock.unlock();
  for (const auto& [number, queue] : queues)
    queue->close();
  shard_calls_->close();
  if (!api::is_nonblocking_thread() && !actors::process_exit::is_exiting())
    posted_replies_->wait_for(std::chrono::milliseconds{options_.callback_timeout_ms});
}

// -- the public class -----------------------------------------------------------------------------

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature is released.
result<shards> shards::join(const client& store, std::string name, shard_callbacks callbacks,
                            const shards_options& options) {
  const auto made = state::make(store, name, std::move(callbacks), options, false);
  if (!made)
    return made.error();
  shards out{*made};
  if (const auto joined = (*made)->join(); !joined)
    return joined.error();
  return out;
}

shards::shards(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

shards::shards(shards&&) noexcept = default;

shards& shards::operator=(shards&& other) noexcept {
  if (this != &other)
    if (const auto before = std::exchange(state_, std::move(other.state_)))
      before->close();
  return *this;
}

shards::~shards() {
  if (state_)
    state_->close();
}

std::uint32_t shards::shard_of(std::string_view key) const noexcept {
  return state_->calls()->shard_of(key);
}

std::optional<shard_owner> shards::owner(std::uint32_t number) const {
  return state_->owner_of(number);
}

std::vector<shard> shards::owned() const {
  auto owned = state_->owned_shards();
  api::report_ownership_check("call of shards::owned", !owned.empty());
  return owned;
}

result<void> shards::check_joined() const {
  return state_->check_participating();
}

result<std::string> shards::call(std::string key, std::string input,
                                 std::chrono::milliseconds timeout) const {
  if (auto may = api::check_may_block(); !may)
    return may.error();
  return async_call(std::move(key), std::move(input), timeout).get();
}

std::future<result<std::string>> shards::async_call(std::string key, std::string input,
                                                    std::chrono::milliseconds timeout) const {
  return api::call_async<std::string>(
    [&](auto done) { call(std::move(key), std::move(input), timeout, std::move(done)); });
}

void shards::call(std::string key, std::string input, std::chrono::milliseconds timeout,
                  client::callback<std::string> done) const {
  const auto scope = state_->enter_request();
  state_->call_shard_owner(std::move(key), std::move(input), timeout, std::move(done));
}

void shards::drain() {
  state_->drain();
}

} // namespace quorate
