#include "api/jobs/queue_workers.hpp"

#include "actors/lease_signals.hpp"
#include "api/answers.hpp"
#include "api/calls/call_host.hpp"
#include "api/process/seed.hpp"

#include <algorithm>
#include <chrono>

namespace quorate {

namespace {

std::uint64_t wall_ms() {
  const auto now = std::chrono::system_clock::now().time_since_epoch();
  return static_cast<std::uint64_t>(
    std::chrono::duration_cast<std::chrono::milliseconds>(now).count());
}

client_side::call call_of(work::request what) {
  return std::visit([](auto& x) { return client_side::call{std::move(x)}; }, what.content);
}

} // namespace

queue_workers::state::state(std::shared_ptr<client::state> of, jobs::worker_options how,
                            function work)
  : client_(std::move(of)),
    queue_(how.queue),
    shards_(jobs::shards_of(how.queue)),
    work_(std::move(work)),
    users_(client_->handle().queue_for_user()),
    worker_(std::move(how), base::random{api::draw_seed()}) {
  // nop
}

void queue_workers::state::join(client::callback<void> done) {
  {
    const std::lock_guard guard{mutex_};
    joined_ = std::move(done);
  }
  work::shard_options how;
  how.name = shards_;
  how.count = jobs::shards_of_queue;
  if (!client_->work().send(api::join_shards{how, shared_from_this()})) {
    set_state(make_error(errc::shutting_down));
    on_drained();
  }
}

// -- the pure part, and what it wants ---------------------------------------------------------------

/// Whatever comes at nearly the same time has its effects together: so jobs that end together are
/// recorded by one write, and not each by its own.
template <class Event>
void queue_workers::state::act(Event event) {
  {
    const std::lock_guard guard{mutex_};
    event(actors::unstopped_ms());
    if (std::exchange(flushes_soon_, true))
      return;
  }
  client_->work().calls()->call_in(std::chrono::milliseconds{0}, [weak = weak_from_this()] {
    if (const auto self = weak.lock())
      self->flush();
  });
}

void queue_workers::state::flush() {
  std::vector<std::pair<jobs::queue_worker::started_job, flag>> started;
  std::vector<std::function<void(bool)>> given_back;
  {
    const std::lock_guard guard{mutex_};
    flushes_soon_ = false;
    auto todo = worker_.take_effects(actors::unstopped_ms(), wall_ms());
    for (auto& [id, what] : todo.requests)
      submit(id, std::move(what));
    for (const auto id : todo.ended)
      if (const auto found = watches_.find(id); found != watches_.end()) {
        client_->handle().close_watch(found->second);
        watches_.erase(found);
      }
    for (auto& each : todo.begun)
      watch(std::move(each));
    for (const auto id : todo.lost)
      if (const auto found = lost_.find(id); found != lost_.end())
        *found->second = true;
    for (auto& each : todo.started) {
      auto is_lost = std::make_shared<std::atomic<bool>>(false);
      lost_.emplace(each.id, is_lost);
      started.emplace_back(std::move(each), std::move(is_lost));
    }
    set_timer();
    if (worker_.is_drained()) {
      news_.notify_all();
      given_back.swap(kept_);
    }
  }
  for (const auto& returned : given_back)
    returned(false);
  for (auto& [x, is_lost] : started)
    start(std::move(x), is_lost);
}

void queue_workers::state::submit(jobs::queue_worker::request_id id, work::request what) {
  client_->handle().submit(call_of(std::move(what)),
                           [self = shared_from_this(), id](client_side::answer x) {
                             self->act([&](std::uint64_t now) {
                               self->worker_.answered(id, api::store_reply_in(std::move(x)), now);
                             });
                           });
}

void queue_workers::state::watch(kv::watch_begin what) {
  const auto own = std::exchange(what.id, api::client_handle::next_watch_id());
  watches_[own] = what.id;
  client_->handle().open_watch(std::move(what), false,
                               [weak = weak_from_this(), own](client_side::watch_news x) {
                                 if (const auto self = weak.lock())
                                   self->on_news(own, std::move(x));
                               });
}

void queue_workers::state::on_news(kv::watch_id own, client_side::watch_news news) {
  const bool is_batch = std::holds_alternative<kv::watch_batch>(news);
  act([&](std::uint64_t) {
    worker_.on_news(own, std::move(news));
    if (const auto found = watches_.find(own); is_batch && found != watches_.end())
      client_->handle().acknowledge_watch(found->second);
  });
}

void queue_workers::state::set_timer() {
  const auto now = actors::unstopped_ms();
  const auto wall = wall_ms();
  const auto due_wall = worker_.due_wall_ms();
  const auto due = std::min(worker_.due_ms(), due_wall == work::never
                                                ? work::never
                                                : now + due_wall - std::min(due_wall, wall));
  if (due >= wakes_ms_)
    return;
  wakes_ms_ = due;
  client_->work().calls()->call_in(std::chrono::milliseconds{due - std::min(due, now)},
                                   [weak = weak_from_this(), due] {
                                     if (const auto self = weak.lock())
                                       self->act([&](std::uint64_t) {
                                         if (self->wakes_ms_ == due)
                                           self->wakes_ms_ = work::never;
                                       });
                                   });
}

// -- the user ---------------------------------------------------------------------------------------

void queue_workers::state::start(jobs::queue_worker::started_job x, const flag& is_lost) {
  job out;
  out.name = std::move(x.name);
  out.value = std::move(x.value);
  out.attempt = x.attempts + 1;
  out.token = fencing_token{x.token.value};
  out.still_claimed = {
    only(std::move(x.claim)), compared_field::created, relation::equal, x.token.value, {}};
  out.is_wanted = [is_lost] { return !*is_lost; };
  client_->work().count_jobs(queue_, [](api::work_host::job_counts& of) { ++of.running; });
  users_->run([self = shared_from_this(), id = x.id, what = std::move(out)] {
    result<std::string> outcome = make_error(errc::outcome_unknown,
                                             "The handler threw an exception.");
    self->users_->call(api::callback_kind::may_block, [&] { outcome = self->work_(what); });
    self->client_->work().count_jobs(self->queue_, [&](api::work_host::job_counts& of) {
      --of.running;
      ++(outcome ? of.done_total : of.failed_total);
    });
    self->act([&](std::uint64_t) {
      self->lost_.erase(id);
      self->worker_.finished(id, std::move(outcome));
    });
  });
}

void queue_workers::state::drain() {
  act([this](std::uint64_t) { worker_.drain(); });
  if (api::may_wait() && !api::within_callback()) {
    std::unique_lock lock{mutex_};
    news_.wait(lock, [this] { return worker_.is_drained() || has_left_; });
  }
  client_->work().send_if_started(api::drain_shards{shared_from_this()});
}

void queue_workers::state::end() {
  if (actors::process_exit::lacks_threads())
    return;
  drain();
  users_->close();
}

// -- what the process's actor says --------------------------------------------------------------------

void queue_workers::state::call(const work::shard_call& what, std::function<void(bool)> returned) {
  bool waits = false;
  act([&](std::uint64_t) {
    if (what.begins)
      worker_.begin(what.number, what.token);
    else
      worker_.end(what.number);
    waits = !what.begins && leaves_ && !what.is_lost;
    if (waits)
      kept_.push_back(returned);
  });
  if (!waits)
    returned(false);
}

/// Jobs under way are recorded before the process leaves, unless they take too long.
void queue_workers::state::on_leaving() {
  act([this](std::uint64_t) {
    worker_.drain();
    leaves_ = true;
  });
}

void queue_workers::state::set_lease(lease_id lease, std::uint64_t) {
  act([&](std::uint64_t now) { worker_.on_lease(lease, now); });
}

void queue_workers::state::set_state(const result<void>& takes_part) {
  client::callback<void> joined;
  {
    const std::lock_guard guard{mutex_};
    if (takes_part || takes_part.error().code != errc::unreachable)
      joined = std::exchange(joined_, nullptr);
  }
  const bool waits = !takes_part && takes_part.error().code == errc::name_taken;
  if (joined)
    joined(waits ? result<void>{} : takes_part);
}

void queue_workers::state::set_hanging(std::vector<std::uint32_t>) {
  // nop
}

void queue_workers::state::set_holders(
  std::vector<std::pair<std::uint32_t, std::optional<work::known_holder>>>) {
  // nop
}

void queue_workers::state::on_drained() {
  const std::lock_guard guard{mutex_};
  has_left_ = true;
  news_.notify_all();
}

// -- the public class -------------------------------------------------------------------------------

queue_workers::queue_workers(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

queue_workers::queue_workers(queue_workers&&) noexcept = default;

queue_workers& queue_workers::operator=(queue_workers&& other) noexcept {
  if (this != &other)
    if (const auto before = std::exchange(state_, std::move(other.state_)))
      before->end();
  return *this;
}

queue_workers::~queue_workers() {
  if (state_)
    state_->end();
}

void queue_workers::drain() {
  state_->drain();
}

} // namespace quorate
