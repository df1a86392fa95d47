#include "api/sharding/shards.hpp"

#include "api/sharding/calls/call_host.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/sharding/shard_of.hpp"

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
  return {};
}

sharding::shard_options message_of(const std::string& name, const shards_options& how,
                                   std::string address) {
  sharding::shard_options out;
  out.name = name;
  out.count = how.count;
  out.weight = how.weight;
  out.value = how.value;
  out.address = std::move(address);
  out.patience_ms = static_cast<std::uint64_t>(countable(how.patience).count());
  return out;
}

} // namespace

shards::state::state(std::shared_ptr<client::state> of, std::string name, shard_callbacks work,
                     const shards_options& how)
  : client_(std::move(of)),
    name_(std::move(name)),
    keys_(name_),
    work_(std::move(work)),
    how_(message_of(name_, how, work_.on_call ? client_->work().how().address : "")),
    calls_to_shards_(client_->work().calls()->join({name_, work_.on_call, how.patience},
                                                   client_->handle().queue_for_user())) {
  // nop
}

void shards::state::join(client::callback<void> done) {
  {
    const std::lock_guard guard{mutex_};
    joined_ = std::move(done);
  }
  if (!client_->work().send(api::join_shards{how_, shared_from_this()})) {
    set_state(make_error(errc::shutting_down));
    on_drained();
  }
}

// -- what the actor says --------------------------------------------------------------------------

shard shards::state::as_user_sees_it(const sharding::shard_call& x) const {
  return {
    x.number,
    fencing_token{x.token.value},
    {only(keys_.held(x.number)), compared_field::created, relation::equal, x.token.value, {}}};
}

std::shared_ptr<api::call_queue> shards::state::queue_of(std::uint32_t number) {
  const std::lock_guard guard{mutex_};
  auto& out = calls_[number];
  if (out == nullptr)
    out = client_->handle().queue_for_user();
  return out;
}

/// In `mine` a shard is there from before its begin until its end.
void shards::state::call(const sharding::shard_call& what, std::function<void(bool)> returned) {
  auto queue = queue_of(what.number);
  {
    const std::lock_guard guard{mutex_};
    if (what.begins)
      mine_.insert_or_assign(what.number, as_user_sees_it(what));
    else
      mine_.erase(what.number);
  }
  client_->work().count(name_, [&](api::work_host::shard_counts& x) {
    if (!what.begins) {
      --x.held;
      return;
    }
    ++x.begun_total;
    ++x.held;
  });
  if (what.begins) {
    calls_to_shards_->prepare(what.number, what.token);
    return queue->add([self = shared_from_this(), which = as_user_sees_it(what),
                       returned = std::move(returned)] { self->begin(which, returned); });
  }
  calls_to_shards_->end(what.number, what.is_lost,
                        [self = shared_from_this(), queue, which = as_user_sees_it(what),
                         returned = std::move(returned)] {
                          queue->add([self, which, returned] { self->end(which, returned); });
                        });
}

/// Others may call the shard as soon as its user has begun it.
void shards::state::begin(const shard& which, const std::function<void(bool)>& returned) {
  const bool failed = !call_user(work_.on_begin, which);
  if (!failed)
    calls_to_shards_->begin(which);
  returned(failed);
}

void shards::state::end(const shard& which, const std::function<void(bool)>& returned) {
  returned(!call_user(work_.on_end, which));
}

/// False: it has thrown, or isn't called any more.
bool shards::state::call_user(const std::function<void(const shard&)>& callback,
                              const shard& which) {
  bool succeeded = callback == nullptr;
  if (callback)
    queue_of(which.number)->call(api::callback_kind::may_block, [&] {
      callback(which);
      succeeded = true;
    });
  return succeeded;
}

void shards::state::set_lease(lease_id, std::uint64_t valid_until_ms) {
  calls_to_shards_->set_valid_until(valid_until_ms);
  const std::lock_guard guard{mutex_};
  valid_until_ms_ = valid_until_ms;
}

void shards::state::set_state(const result<void>& takes_part) {
  client::callback<void> joined;
  {
    const std::lock_guard guard{mutex_};
    state_ = takes_part;
    if (takes_part || takes_part.error().code != errc::unreachable)
      joined = std::exchange(joined_, nullptr);
  }
  if (!joined)
    return;
  const bool waits = !takes_part && takes_part.error().code == errc::name_taken;
  joined(waits ? result<void>{} : takes_part);
}

void shards::state::set_hanging(std::vector<std::uint32_t> numbers) {
  client_->work().count(name_, [&](api::work_host::shard_counts& x) { x.hanging = numbers; });
  for (const auto number : numbers)
    calls_to_shards_->lose(number);
  const std::lock_guard guard{mutex_};
  for (const auto number : numbers)
    mine_.erase(number);
}

void shards::state::on_leaving() {
  // nop: `on_end` says what has to end first.
}

void shards::state::on_drained() {
  const std::lock_guard guard{mutex_};
  drained_ = true;
  mine_.clear();
  news_.notify_all();
}

// -- what users ask -------------------------------------------------------------------------------

std::vector<shard> shards::state::mine() const {
  std::vector<shard> out;
  const std::lock_guard guard{mutex_};
  if (actors::unstopped_ms() >= valid_until_ms_)
    return out;
  for (const auto& [number, each] : mine_)
    out.push_back(each);
  return out;
}

result<void> shards::state::takes_part() const {
  const std::lock_guard guard{mutex_};
  return drained_ && state_ ? make_error(errc::shutting_down) : state_;
}

void shards::state::follow_holders() {
  {
    const std::lock_guard guard{mutex_};
    if (std::exchange(follows_, true))
      return;
  }
  client_->work().send_if_started(api::follow_holders{shared_from_this()});
}

void shards::state::set_holders(
  std::vector<std::pair<std::uint32_t, std::optional<sharding::known_holder>>> moved) {
  {
    const std::lock_guard guard{mutex_};
    knows_ = true;
    for (const auto& [number, x] : moved)
      if (x)
        holders_[number] = {x->process, x->value, fencing_token{x->token.value}};
      else
        holders_.erase(number);
    news_.notify_all();
  }
  for (auto& [number, x] : moved)
    calls_to_shards_->on_holder(number, x ? std::optional{calls::holder{
                                          std::move(x->process), std::move(x->address), x->token}}
                                          : std::nullopt);
}

/// The first time, it waits until that is read.
std::optional<shard_holder> shards::state::holder(std::uint32_t number) {
  follow_holders();
  const bool may_wait = static_cast<bool>(api::may_wait());
  std::unique_lock lock{mutex_};
  if (may_wait)
    news_.wait_for(lock, countable(client_->work().how().deadline),
                   [this] { return knows_ || drained_; });
  const auto found = holders_.find(number);
  return found != holders_.end() ? std::optional{found->second} : std::nullopt;
}

void shards::state::call(std::string key, std::string input, std::chrono::milliseconds at_most,
                         client::callback<std::string> done) {
  follow_holders();
  const auto number = sharding::shard_of(key, how_.count);
  const auto longest = client_->work().how().deadline;
  calls_to_shards_->start(number, std::move(key), std::move(input),
                          countable(at_most.count() > 0 ? at_most : longest), std::move(done));
}

/// The lease ends at the latest when its time is over, and callbacks that hang are given up.
void shards::state::drain() {
  client_->work().send_if_started(api::drain_shards{shared_from_this()});
  if (!api::may_wait() || api::within_callback())
    return;
  std::unique_lock lock{mutex_};
  const auto at_most = countable(std::chrono::milliseconds{how_.patience_ms})
                       + client_->work().how().lease;
  news_.wait_for(lock, at_most, [this] { return drained_; });
}

void shards::state::end() {
  if (actors::process_exit::lacks_threads())
    return;
  drain();
  std::map<std::uint32_t, std::shared_ptr<api::call_queue>> calls;
  {
    const std::lock_guard guard{mutex_};
    calls.swap(calls_);
  }
  for (const auto& [number, queue] : calls)
    queue->close();
  calls_to_shards_->close();
}

// -- the public class -----------------------------------------------------------------------------

result<shards> shards::join(const client& in, std::string name, shard_callbacks work,
                            const shards_options& how) {
  if (auto valid = check_shards(name, how); !valid)
    return valid.error();
  if (work.on_call && client::state::of(in)->work().how().address.empty())
    return make_error(
      errc::invalid_argument,
      "shard_callbacks::on_call: this process has no node, so it can't receive calls. "
      "Start a node with `node::start`.");
  auto made = std::make_shared<state>(client::state::of(in), std::move(name), std::move(work), how);
  if (auto may = api::may_wait(); !may)
    return may.error();
  auto answer = api::call_async<void>([&](auto done) { made->join(std::move(done)); });
  const auto at_most = client::state::of(in)->work().how().deadline;
  const bool in_time = answer.wait_for(at_most) == std::future_status::ready;
  const auto joined = in_time ? answer.get() : make_error(errc::deadline_exceeded);
  if (joined)
    return shards{std::move(made)};
  made->end();
  return joined.error();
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
  return sharding::shard_of(key, state_->count());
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
