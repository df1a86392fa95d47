#include "api/sharding/shards.hpp"

#include "api/sharding/calls/call_host.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/shard_of.hpp"

#include <chrono>
#include <utility>

namespace quorate {

namespace {

result<void> check_shards(const std::string& name, const shards_options& how) {
  const auto refuse = [](const char* what) { return make_error(errc::invalid_argument, what); };
  if (name.empty() || name.size() > limits::name_bytes_max)
    return refuse("The name of a shard set must have 1 to 255 bytes.");
  if (how.count == 0 || how.count > limits::shards_max)
    return refuse("shards_options::count must be 1 to 4,096.");
  if (how.weight > limits::shard_weight_max)
    return refuse("shards_options::weight is limited to 1,000,000.");
  if (how.value.size() > limits::process_value_bytes_max)
    return refuse("shards_options::value is limited to 4 KiB.");
  if (how.patience <= std::chrono::milliseconds::zero())
    return refuse("shards_options::patience must be greater than zero.");
  if (how.mailbox_max == 0 || how.handler_threads_max == 0)
    return refuse("shards_options::mailbox_max and handler_threads_max must be greater than zero.");
  return {};
}

sharding::shard_options message_of(const std::string& name, const shards_options& how,
                                   std::string address) {
  sharding::shard_options out;
  out.name = name;
  out.count = how.count;
  out.hash = how.hash;
  out.weight = how.weight;
  out.value = how.value;
  out.address = std::move(address);
  out.callback_timeout_ms = static_cast<std::uint64_t>(countable(how.patience).count());
  return out;
}

/// False: the callback has thrown, or its queue is closed.
bool run_shard_callback(api::call_queue& queue, const std::function<void(const shard&)>& callback,
                        const shard& owned) {
  bool succeeded = callback == nullptr;
  if (callback)
    queue.call(api::callback_kind::may_block, [&] {
      callback(owned);
      succeeded = true;
    });
  return succeeded;
}

auto reachability_reporter(std::weak_ptr<client::state> store, const api::shard_user* user) {
  return [store = std::move(store), user](calls::reachability owner) {
    if (const auto alive = store.lock())
      alive->work().send_if_started(api::report_reachability{user, std::move(owner)});
  };
}

} // namespace

result<std::shared_ptr<shards::state>> shards::state::make(const client& store,
                                                           const std::string& name,
                                                           shard_callbacks callbacks,
                                                           const shards_options& options,
                                                           bool has_entities) {
  if (auto valid = check_shards(name, options); !valid)
    return valid.error();
  const auto& process = client::state::of(store);
  if ((callbacks.on_call || has_entities) && process->work().how().address.empty())
    return make_error(
      errc::invalid_argument,
      "shard_callbacks::on_call: this process has no node, so it can't receive calls. "
      "Start a node with `node::start`.");
  if (auto may = api::may_wait(); !may)
    return may.error();
  return std::make_shared<state>(process, name, std::move(callbacks), options, has_entities);
}

shards::state::state(std::shared_ptr<client::state> store, const std::string& name,
                     shard_callbacks callbacks, const shards_options& options, bool has_entities)
  : client_(std::move(store)),
    callbacks_(std::move(callbacks)),
    options_(message_of(name, options,
                        callbacks_.on_call || has_entities ? client_->work().how().address : "")),
    calls_(client_->work().calls()->join(
      {{name, options_.layout(), options_.callback_timeout_ms, options.mailbox_max, has_entities},
       static_cast<std::uint64_t>(client_->work().how().lease.count()),
       options.handler_threads_max,
       callbacks_.on_call,
       reachability_reporter(client_, this)},
      client_->handle().queue_for_user())) {
  // nop
}

result<void> shards::state::join() {
  if (!client_->work().send(api::join_shards{options_, shared_from_this()}))
    set_status({false, make_error(errc::shutting_down), {}, true});
  std::unique_lock lock{mutex_};
  if (!changed_.wait_for(lock, countable(client_->work().how().deadline),
                         [this] { return status_.membership_error.code != errc::unreachable; }))
    return make_error(errc::deadline_exceeded);
  return status_.membership_error.code == errc::name_taken ? error{} : status_.membership_error;
}

// -- events from the participant ------------------------------------------------------------------

/// `mine` lists a shard from before `on_begin` until its hand-off starts.
void shards::state::call(const sharding::shard_event& event, std::function<void(bool)> returned) {
  auto owned = api::make_shard(options_.name, event.number, event.token);
  std::shared_ptr<api::call_queue> queue;
  {
    const std::lock_guard guard{mutex_};
    auto& known = queues_[event.number];
    if (known == nullptr) {
      known = client_->handle().queue_for_user();
      if (are_queues_closed_)
        known->close();
    }
    queue = known;
    if (event.is_start)
      mine_.insert_or_assign(event.number, owned);
    else
      mine_.erase(event.number);
  }
  client_->work().count(options_.name, [&](api::work_host::shard_counts& counts) {
    counts.begun_total += event.is_start ? 1 : 0;
    counts.held = event.is_start ? counts.held + 1 : counts.held - 1;
  });
  if (!event.is_start)
    return calls_->drain(event.number, event.reason,
                         [self = shared_from_this(), queue, owned, returned](bool is_graceful) {
                           queue->add([=] {
                             returned(!run_shard_callback(*queue, self->callbacks_.on_end, owned)
                                      || !is_graceful);
                           });
                         });
  calls_->update(
    [&](auto& all, std::uint64_t) { all.inbound().prepare(event.number, event.token); });
  queue->add(
    [self = shared_from_this(), queue, owned = std::move(owned), returned = std::move(returned)] {
      const bool has_begun = run_shard_callback(*queue, self->callbacks_.on_begin, owned);
      if (has_begun)
        self->calls_->begin(owned);
      else // No `on_end` follows.
        self->client_->work().count(self->options_.name, [](auto& counts) { --counts.held; });
      returned(!has_begun);
    });
}

void shards::state::set_valid_until(std::uint64_t ms) {
  if (valid_until_ms_.exchange(ms) != ms)
    calls_->update([ms](auto& all, std::uint64_t) { all.inbound().set_valid_until(ms); });
}

void shards::state::set_status(const sharding::set_status& status) {
  auto& process = client_->work();
  if (status.is_registered && !status.is_drained)
    process.calls()->route_to(calls_);
  calls_->update([&](auto& all, std::uint64_t) {
    for (const auto number : status.stuck_shards)
      all.inbound().lose(number);
  });
  const std::lock_guard guard{mutex_};
  if (status.is_registered && !status_.is_drained)
    process.count(options_.name, [&](auto& counts) {
      counts.hanging = status.is_drained ? std::vector<std::uint32_t>{} : status.stuck_shards;
    });
  status_ = status;
  for (const auto number : status.stuck_shards)
    mine_.erase(number);
  changed_.notify_all();
}

void shards::state::set_holders(
  std::vector<std::pair<std::uint32_t, std::optional<sharding::known_owner>>> moved) {
  calls_->update([&](auto& all, std::uint64_t now) {
    for (const auto& [number, owner] : moved)
      all.set_owner(
        number,
        owner ? std::optional{calls::owner_endpoint{owner->process, owner->address, owner->token}}
              : std::nullopt,
        now);
  });
  const std::lock_guard guard{mutex_};
  knows_holders_ = true;
  for (auto& [number, owner] : moved)
    if (owner)
      holders_[number] = {std::move(owner->process), std::move(owner->value),
                          fencing_token{owner->token.value}};
    else
      holders_.erase(number);
  changed_.notify_all();
}

void shards::state::on_departed(const std::string& address) {
  calls_->update([&](auto& all, std::uint64_t) { all.outbound().stop_probing(address); });
}

// -- requests from the user -----------------------------------------------------------------------

std::vector<shard> shards::state::mine() const {
  std::vector<shard> out;
  const std::lock_guard guard{mutex_};
  if (status_.is_drained || actors::boottime_ms() >= valid_until_ms_)
    return out;
  for (const auto& [number, each] : mine_)
    out.push_back(each);
  return out;
}

result<void> shards::state::takes_part() const {
  const std::lock_guard guard{mutex_};
  return status_.membership_error;
}

void shards::state::follow_holders() {
  if (!follows_holders_ && !follows_holders_.exchange(true))
    client_->work().send_if_started(api::follow_holders{this});
}

/// The first call waits until the owners are read.
std::optional<shard_holder> shards::state::holder(std::uint32_t number) {
  follow_holders();
  const bool may_wait = static_cast<bool>(api::may_wait());
  std::unique_lock lock{mutex_};
  if (may_wait)
    changed_.wait_for(lock, countable(client_->work().how().deadline),
                      [this] { return knows_holders_ || status_.is_drained; });
  const auto found = holders_.find(number);
  return found != holders_.end() ? std::optional{found->second} : std::nullopt;
}

void shards::state::call(std::string key, std::string input, std::chrono::milliseconds at_most,
                         client::callback<std::string> done) {
  follow_holders();
  const auto timeout = at_most.count() > 0 ? at_most : client_->work().how().deadline;
  calls_->start(std::move(key), std::move(input), countable(timeout), std::move(done));
}

/// At the latest, the callbacks time out and the lease expires.
void shards::state::drain() {
  client_->work().send_if_started(api::drain_shards{this, false});
  if (!api::may_wait() || api::within_callback())
    return;
  std::unique_lock lock{mutex_};
  const auto timeout = std::chrono::milliseconds{options_.callback_timeout_ms}
                       + client_->work().how().lease;
  changed_.wait_for(lock, timeout, [this] { return status_.is_drained; });
}

void shards::state::end() {
  if (actors::process_exit::is_forked_child() || has_ended_.exchange(true))
    return;
  drain();
  calls_->linger();
  client_->work().send_if_started(api::drain_shards{this, true});
  std::unique_lock lock{mutex_};
  are_queues_closed_ = true;
  const auto queues = queues_;
  lock.unlock();
  for (const auto& [number, queue] : queues)
    queue->close();
  calls_->close();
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
      before->end();
  return *this;
}

shards::~shards() {
  if (state_)
    state_->end();
}

std::uint32_t shards::of(std::string_view key) const noexcept {
  return state_->calls()->options().layout.shard_of(key);
}

std::optional<shard_holder> shards::holder(std::uint32_t number) const {
  return state_->holder(number);
}

std::vector<shard> shards::mine() const {
  return state_->mine();
}

result<void> shards::takes_part() const {
  return state_->takes_part();
}

result<std::string> shards::call(std::string key, std::string input,
                                 std::chrono::milliseconds at_most) const {
  if (auto may = api::may_wait(); !may)
    return may.error();
  return async_call(std::move(key), std::move(input), at_most).get();
}

std::future<result<std::string>> shards::async_call(std::string key, std::string input,
                                                    std::chrono::milliseconds at_most) const {
  return api::call_async<std::string>(
    [&](auto done) { call(std::move(key), std::move(input), at_most, std::move(done)); });
}

void shards::call(std::string key, std::string input, std::chrono::milliseconds at_most,
                  client::callback<std::string> done) const {
  state_->call(std::move(key), std::move(input), at_most, std::move(done));
}

void shards::drain() {
  state_->drain();
}

} // namespace quorate
