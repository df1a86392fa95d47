#include "tests/sim/watches/stream_shell.hpp"

#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/changer.hpp"

#include <algorithm>
#include <iterator>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

key_value public_record(const kv::record& x) {
  return {x.key, std::string{x.value.view()}, x.created, x.modified, x.version, x.lease};
}

void add_updates(std::vector<watch_update>& to, const kv::watch_batch& batch) {
  revision last{};
  for (const auto& each : batch.events) {
    if (std::exchange(last, each.current.modified) != each.current.modified)
      to.push_back({last});
    auto& event = to.back().events.emplace_back();
    event.erased = each.erased;
    event.now = public_record(each.current);
    if (each.previous)
      event.before = public_record(*each.previous);
  }
  to.back().complete = batch.is_complete;
}

/// Takes all up to the first event of a revision that has more, as if that were a large write.
std::vector<watch_update> take_in_part(std::vector<watch_update>& all) {
  const auto cut = std::find_if(all.begin(), all.end(),
                                [](const watch_update& x) { return x.events.size() > 1; });
  if (cut == all.end())
    return std::exchange(all, {});
  std::vector<watch_update> out{std::move_iterator{all.begin()}, std::move_iterator{cut}};
  out.push_back({cut->at, {std::move(cut->events.front())}, false});
  cut->events.erase(cut->events.begin());
  all.erase(all.begin(), cut);
  return out;
}

} // namespace

void revision_asker::ask(int attempts, const std::function<void(revision)>& then) {
  const auto failed = [this, attempts, then] {
    after(ms(20), [this, attempts, then] { attempts > 1 ? ask(attempts - 1, then) : then({}); });
  };
  attempt(
    kv::store_request{kv::store_status_request{}}, ms(500),
    [this, failed, then](const driver::reply_body& said) {
      const auto* refusal = refusal_in(said);
      if (refusal == nullptr)
        return then(std::get<kv::store_state>(std::get<kv::store_reply>(said)).current);
      follow(*refusal);
      failed();
    },
    [this, failed] {
      ask_another();
      failed();
    });
}

stream_shell::stream_shell(world& in, base::random draw, const etcd::stream_settings& with,
                           std::function<void()> ready, std::function<void()> unanswered)
  : world_(in),
    draw_(draw),
    settings_(with),
    ready_(std::move(ready)),
    unanswered_(std::move(unanswered)),
    lines_(in, draw_, [this](kv::watch_id id, const auto& news) { hear(id, news); }),
    for_requests_(in, draw.fork(2)),
    for_reports_(in, draw.fork(3)),
    watches_(with) {
  // nop
}

// -- its client ---------------------------------------------------------------------------------------------------

void stream_shell::request(const etcd::watch_request& what) {
  handle([&] { watches_.on_request(what); });
  if (const auto* canceled = std::get_if<etcd::watch_cancellation>(&what))
    closed_at_.erase(canceled->id); // The next watch of that id is another one.
}

std::optional<etcd::watch_response> stream_shell::take() {
  if (queue_.empty())
    return std::nullopt;
  auto out = std::move(queue_.front());
  queue_.pop_front();
  queued_bytes_ -= out.bytes;
  handle([&] { watches_.on_taken(out.bytes); });
  return out;
}

void stream_shell::hang_up() {
  lines_.hang_up();
  lines_.work();
}

void stream_shell::close() {
  closed_ = true;
  queue_.clear();
  for (const auto& [id, each] : std::exchange(openings_, {}))
    lines_.client().cancel(id);
  lines_.work();
}

bool stream_shell::rests_with(std::size_t watches) const {
  return queue_.empty() && under_way_ == 0 && openings_.size() == watches
         && std::all_of(openings_.begin(), openings_.end(),
                        [](const auto& each) { return each.second.is_awaited; });
}

void stream_shell::handle(const std::function<void()>& event) {
  if (closed_ || !world_.watched())
    return;
  const bool was_full = queued_bytes_ > settings_.queued_bytes_max;
  event();
  for (auto& each : watches_.take_responses()) {
    require(!was_full || each.events.empty(), "no events are queued for a client that is behind",
            "bytes", queued_bytes_);
    queued_bytes_ += each.bytes;
    queue_.push_back(std::move(each));
  }
  for (const auto& each : watches_.take_actions())
    std::visit([this](const auto& action) { perform(action); }, each);
  if (!queue_.empty())
    ready_();
}

void stream_shell::soon(std::function<void()> what) {
  lines_.later(draw_.chance(95) ? 100 : ms(30), [this, what = std::move(what)] {
    what();
    lines_.work();
  });
}

// -- actions ------------------------------------------------------------------------------------------------------

void stream_shell::perform(const etcd::open_watch& action) {
  const auto& options = action.options;
  if (const auto paused = closed_at_.extract(action.source.id)) {
    world_.situations().hit(situation::stream_watch_resumed);
    require(options.from >= paused.mapped(), "a paused watch needs no history before what it lacks",
            "from", options.from.value, "lacks", paused.mapped().value);
  }
  const kv::watch_id id{action.source.generation};
  openings_.emplace(id, opening{action.source});
  const kv::watch_begin what{id,           {action.keys.from, action.keys.to},
                             options.from, options.previous,
                             options.puts, options.erasures};
  soon([this, what] {
    if (!closed_)
      lines_.client().start(what, false, lines_.now_ms());
  });
}

void stream_shell::perform(const etcd::close_watch& action) {
  const auto closed = openings_.extract(kv::watch_id{action.source.generation});
  require(closed && closed.mapped().begun, "a stream closes what is open", action.source.id);
  if (const auto& x = closed.mapped(); !x.is_awaited && x.handed && x.failure.code == errc::none)
    closed_at_[action.source.id] = x.handed;
  soon([this, id = closed.key()] { lines_.client().cancel(id); });
}

void stream_shell::perform(const etcd::acknowledge_batch& action) {
  const auto found = openings_.find(kv::watch_id{action.source.generation});
  require(found != openings_.end() && found->second.begun && !found->second.is_awaited,
          "a stream waits for one batch of an open watch", action.source.id);
  found->second.is_awaited = true;
  soon([this, id = found->first] { hand_over(id); });
}

void stream_shell::perform(const etcd::request_progress& action) {
  const kv::watch_id id{action.source.generation};
  require(openings_.count(id) != 0, "a stream asks an open watch", action.source.id);
  soon([this, id, at = action.target] { lines_.client().request_progress(id, at); });
}

void stream_shell::perform(const etcd::query_newest_revision& action) {
  constexpr int attempts = 4;
  const bool is_request = action.purpose == etcd::progress_purpose::request;
  under_way_ += is_request ? 1 : 0;
  (is_request ? for_requests_ : for_reports_).ask(attempts, [=](revision newest) {
    under_way_ -= is_request ? 1 : 0;
    if (is_request && !newest)
      unanswered_();
    handle([&] { watches_.on_newest_revision(action.purpose, newest); });
  });
}

void stream_shell::perform(const etcd::start_timer& action) {
  if (std::holds_alternative<etcd::hold_expired>(action.timer))
    world_.situations().hit(situation::stream_held_for_progress);
  if (std::holds_alternative<etcd::reopening_due>(action.timer))
    world_.situations().hit(situation::stream_found_no_node);
  const std::size_t counts = std::holds_alternative<etcd::reports_due>(action.timer) ? 0 : 1;
  under_way_ += counts;
  world_.time().after(ms(static_cast<std::uint64_t>(action.delay.count())), [=] {
    under_way_ -= counts;
    handle([&] { watches_.on_timer(action.timer); });
  });
}

// -- the store ----------------------------------------------------------------------------------------------------

void stream_shell::hear(kv::watch_id id, const client_side::watch_notification& news) {
  const auto found = openings_.find(id);
  if (found == openings_.end())
    return;
  auto& x = found->second;
  const auto source = x.source;
  if (const auto* started = std::get_if<client_side::watch_started>(&news)) {
    x.begun = true;
    return handle([&] { watches_.on_opened(source, started->from); });
  }
  if (const auto* batch = std::get_if<kv::watch_batch>(&news)) {
    add_updates(x.waiting, *batch);
    x.owes_acknowledgement = true;
  } else if (const auto* progress = std::get_if<client_side::watch_progress>(&news)) {
    x.waiting.push_back({revision{progress->next.value - 1}});
  } else if (const auto* failure = std::get_if<error>(&news)) {
    x.failure = *failure;
    if (!x.begun) {
      openings_.erase(found);
      return handle([&] { watches_.on_opened(source, *failure); });
    }
  }
  soon([this, id] { hand_over(id); });
}

void stream_shell::hand_over(kv::watch_id id) {
  const auto found = openings_.find(id);
  if (found == openings_.end() || !found->second.is_awaited)
    return;
  auto& x = found->second;
  if (x.waiting.empty() && x.failure.code == errc::none)
    return;
  x.is_awaited = false;
  const auto source = x.source;
  if (x.waiting.empty())
    return handle([&, why = x.failure] { watches_.on_batch(source, why); });
  auto batch = draw_.chance(30) ? take_in_part(x.waiting) : std::exchange(x.waiting, {});
  if (x.waiting.empty() && std::exchange(x.owes_acknowledgement, false))
    lines_.client().acknowledge(id);
  const auto first = std::find_if(batch.begin(), batch.end(),
                                  [](const watch_update& each) { return !each.events.empty(); });
  if (first != batch.end())
    x.handed = first->at;
  handle([&] { watches_.on_batch(source, std::move(batch)); });
}

} // namespace quorate::sim
