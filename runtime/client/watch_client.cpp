#include "runtime/client/watch_client.hpp"

#include "runtime/base/backoff.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/mutants.hpp"
#include "runtime/base/tables/error_table.hpp"

#include <algorithm>

namespace quorate::client_side {

namespace {

/// How many attempts of one watch have different ids. Messages about the first one have long
/// arrived when its id is used again.
constexpr std::uint64_t distinct_attempts = 4'096;

/// The pause before an attempt doubles each time. Once it has grown so much, the leader is asked.
std::uint64_t longest_pause_at_random(const watch_client_options& x) {
  return std::min(4 * x.backoff_ms_min, x.backoff_ms_max / 2);
}

/// Unique in the process, because all its watches share connections.
kv::watch_id id_of_attempt(kv::watch_id watch, std::uint64_t attempt) {
  if (mutated(mutant::watch_attempts_share_an_id))
    attempt = 0;
  return kv::watch_id{watch.value * distinct_attempts + attempt % distinct_attempts};
}

kv::watch_id watch_of_attempt(kv::watch_id attempt) {
  return kv::watch_id{attempt.value / distinct_attempts};
}

/// Whether another node would answer the same.
bool is_final(errc why) {
  return base::has_trait(why, base::same_on_all_nodes | base::permanent);
}

} // namespace

watch_client::watch_client(watch_client_options from, base::random rng)
  : options_(std::move(from)),
    rng_(rng) {
  // nop
}

// -- of users -------------------------------------------------------------------------------------

void watch_client::begin(kv::watch_begin what, bool progress, std::uint64_t now_ms,
                         std::optional<std::uint64_t> deadline_ms) {
  const auto id = what.id;
  auto [place, fresh] = all_.try_emplace(id);
  QUORATE_CHECK(fresh && id, "watch", id.value);
  auto& x = place->second;
  x.what = std::move(what);
  x.progress = progress;
  x.until_ms = now_ms + deadline_ms.value_or(options_.deadline_ms);
  x.backoff_ms = options_.backoff_ms_min;
  start_attempt(x, now_ms);
}

void watch_client::acknowledge(kv::watch_id id) {
  const auto found = all_.find(id);
  if (found == all_.end() || !found->second.busy)
    return;
  auto& watched = found->second;
  watched.busy = false;
  if (watched.next_batch) {
    deliver(watched, *std::exchange(watched.next_batch, std::nullopt));
    report_progress(watched);
    return;
  }
  acknowledge_to_node(watched);
}

/// Only to the node that waits for it: one that has sent no batch yet would send two.
void watch_client::acknowledge_to_node(watch& watched) {
  if (std::exchange(watched.owes_acknowledgement, false))
    send(watched.at, kv::watch_acknowledge{watched.attempt});
}

void watch_client::end(kv::watch_id which) {
  const auto found = all_.find(which);
  if (found == all_.end())
    return;
  if (!found->second.at.empty())
    send(found->second.at, kv::watch_end{found->second.attempt});
  forget(found);
}

void watch_client::request_progress(kv::watch_id which, revision reached) {
  const auto found = all_.find(which);
  if (found == all_.end())
    return;
  auto& x = found->second;
  x.progress_wanted = std::max(x.progress_wanted, reached);
  if (!report_progress(x) && x.begun)
    send(x.at, kv::watch_request_progress{x.attempt, x.progress_wanted});
}

/// If it was requested. False: it was, and the watch isn't there yet.
bool watch_client::report_progress(watch& watched) {
  if (!watched.progress_wanted)
    return true;
  if (watched.next_batch || watched.what.from <= watched.progress_wanted)
    return false;
  watched.progress_wanted = revision{};
  effects_.news.emplace_back(watched.what.id, watch_progress{watched.what.from});
  return true;
}

void watch_client::forget(map::iterator which) {
  auto& x = which->second;
  schedule(x, 0);
  if (!x.at.empty())
    at_[x.at].erase(which->first);
  all_.erase(which);
}

// -- where it is served ---------------------------------------------------------------------------

/// At the process's own node first; else at any, so that they share the work. Where few of many
/// nodes have the data, chance finds none of them: then at the leader, if the others name it, or
/// where another watch has begun.
void watch_client::start_attempt(watch& watched, std::uint64_t now_ms) {
  if (watched.next_batch) // Keep one batch at most for a slow user.
    return schedule(watched, now_ms + options_.backoff_ms_max);
  const bool again = watched.backoff_ms > options_.backoff_ms_min;
  const bool is_unlucky = watched.backoff_ms > longest_pause_at_random(options_);
  if (!options_.own.empty() && !again)
    watched.at = options_.own;
  else if (!watched.leader.empty() && is_unlucky)
    watched.at = std::exchange(watched.leader, {});
  else if (!last_server_.empty() && is_unlucky)
    watched.at = last_server_;
  else if (!options_.nodes.empty())
    watched.at = options_.nodes[rng_.below(options_.nodes.size())];
  else
    watched.at.clear();
  schedule(watched,
           now_ms + (watched.at.empty() ? options_.backoff_ms_max : options_.attempt_ms_max));
  if (watched.at.empty())
    return;
  watched.skips = watched.reported;
  watched.attempt = id_of_attempt(watched.what.id, watched.attempts++);
  at_[watched.at].insert(watched.what.id);
  auto begin = watched.what;
  begin.id = watched.attempt;
  send(watched.at, std::move(begin));
}

/// At another node, after a pause.
void watch_client::retry(watch& watched, std::uint64_t now_ms) {
  if (!watched.at.empty())
    at_[watched.at].erase(watched.what.id);
  if (watched.at == last_server_)
    last_server_.clear();
  watched.at.clear();
  watched.begun = false;
  watched.owes_acknowledgement = false;
  if (!std::exchange(watched.interrupted, true))
    effects_.news.emplace_back(watched.what.id, watch_service{false, watched.what.from});
  schedule(watched, now_ms + watched.backoff_ms / 2 + rng_.below(watched.backoff_ms / 2 + 1));
  watched.backoff_ms = base::backoff{options_.backoff_ms_min, options_.backoff_ms_max}.next(
    watched.backoff_ms);
}

/// Zero: no timer.
void watch_client::schedule(watch& watched, std::uint64_t due_ms) {
  if (watched.due_ms != 0)
    due_.erase({watched.due_ms, watched.what.id});
  if (due_ms != 0 && watched.until_ms != 0)
    due_ms = std::min(due_ms, watched.until_ms);
  watched.due_ms = due_ms;
  if (due_ms != 0)
    due_.emplace(due_ms, watched.what.id);
}

void watch_client::send(const std::string& to, kv::watch_call what) {
  effects_.calls[to].all.push_back(std::move(what));
}

void watch_client::node_gone(const std::string& address, std::uint64_t now_ms) {
  for (const auto id : std::exchange(at_[address], {}))
    retry(all_.at(id), now_ms);
  at_.erase(address);
}

void watch_client::nodes_changed(std::vector<std::string> addresses, std::string own,
                                 std::uint64_t now_ms) {
  const bool knew_nobody = options_.nodes.empty() && options_.own.empty();
  options_.nodes = std::move(addresses);
  options_.own = std::move(own);
  if (!knew_nobody || (options_.nodes.empty() && options_.own.empty()))
    return;
  for (auto& [id, x] : all_)
    if (x.at.empty())
      start_attempt(x, now_ms);
}

void watch_client::tick(std::uint64_t now_ms) {
  while (!due_.empty() && due_.begin()->first <= now_ms) {
    const auto found = all_.find(due_.begin()->second);
    auto& watched = found->second;
    if (watched.until_ms != 0 && now_ms >= watched.until_ms) {
      effects_.news.emplace_back(
        found->first, make_error(errc::deadline_exceeded, "No node started the watch in time."));
      end(found->first);
    } else if (watched.at.empty()) {
      start_attempt(watched, now_ms);
    } else { // The node doesn't answer.
      send(watched.at, kv::watch_end{watched.attempt});
      retry(watched, now_ms);
    }
  }
}

std::optional<std::uint64_t> watch_client::next_due_ms() const {
  return due_.empty() ? std::nullopt : std::optional{due_.begin()->first};
}

// -- of nodes -------------------------------------------------------------------------------------

void watch_client::received(const std::string& from, kv::watch_news what, std::uint64_t now_ms) {
  if (const auto* begun = std::get_if<kv::watch_begun>(&what))
    on(from, *begun);
  else if (auto* batch = std::get_if<kv::watch_batch>(&what))
    on(from, std::move(*batch));
  else if (const auto* mark = std::get_if<kv::watch_mark>(&what))
    on(from, *mark);
  else
    on(from, std::get<kv::watch_ended>(what), now_ms);
}

/// Null: the watch has ended, or has begun another attempt since.
watch_client::watch* watch_client::find_attempt(const std::string& at, kv::watch_id attempt) {
  const auto found = all_.find(watch_of_attempt(attempt));
  return found != all_.end() && found->second.at == at && found->second.attempt == attempt
           ? &found->second
           : nullptr;
}

/// Null: the watch isn't served there any more, and the node is told to end it.
watch_client::watch* watch_client::served_by(const std::string& from, kv::watch_id attempt) {
  auto* out = find_attempt(from, attempt);
  if (out == nullptr)
    send(from, kv::watch_end{attempt});
  return out;
}

void watch_client::on(const std::string& from, const kv::watch_begun& begun) {
  auto* one = served_by(from, begun.id);
  if (one == nullptr)
    return;
  last_server_ = from;
  one->begun = true;
  one->until_ms = 0;
  one->backoff_ms = options_.backoff_ms_min;
  schedule(*one, 0);
  if (!one->what.from)
    one->what.from = begun.next;
  if (!std::exchange(one->announced, true))
    effects_.news.emplace_back(one->what.id, watch_started{one->what.from});
  if (std::exchange(one->interrupted, false))
    effects_.news.emplace_back(one->what.id, watch_service{true, one->what.from});
  if (!report_progress(*one)) // The node before this one didn't answer the request.
    send(from, kv::watch_request_progress{begun.id, one->progress_wanted});
}

void watch_client::on(const std::string& from, kv::watch_batch batch) {
  auto* one = served_by(from, batch.id);
  if (one == nullptr)
    return;
  const auto resumed = one->what.from;
  const auto repeated = std::min<std::size_t>(
    one->skips, static_cast<std::size_t>(std::count_if(
                  batch.events.begin(), batch.events.end(),
                  [&](const kv::watch_event& e) { return e.now.modified == resumed; })));
  batch.events.erase(batch.events.begin(),
                     batch.events.begin() + static_cast<std::ptrdiff_t>(repeated));
  one->skips -= repeated;
  // Of a revision that isn't complete, the next node must skip what the user has.
  const auto of_next = static_cast<std::size_t>(
    std::count_if(batch.events.begin(), batch.events.end(),
                  [&](const kv::watch_event& e) { return e.now.modified == batch.next; }));
  one->reported = batch.whole ? 0 : of_next + (batch.next == resumed ? one->reported : 0);
  one->what.from = batch.next;
  one->owes_acknowledgement = true;
  if (one->busy)
    one->next_batch = std::move(batch);
  else
    deliver(*one, std::move(batch));
  report_progress(*one);
}

/// An empty batch is acknowledged at once.
void watch_client::deliver(watch& watched, kv::watch_batch batch) {
  if (batch.events.empty())
    return acknowledge_to_node(watched);
  watched.busy = true;
  effects_.news.emplace_back(watched.what.id, std::move(batch));
}

void watch_client::on(const std::string& from, const kv::watch_mark& mark) {
  const auto there = at_.find(from);
  if (there == at_.end())
    return;
  for (const auto id : there->second) {
    auto& one = all_.at(id);
    const bool behind = std::find(mark.behind.begin(), mark.behind.end(), one.attempt)
                        != mark.behind.end();
    if (one.begun && !behind && one.what.from < mark.next) {
      one.what.from = mark.next;
      one.reported = one.skips = 0;
      if (one.progress && !one.busy)
        effects_.news.emplace_back(id, watch_progress{mark.next});
      report_progress(one);
    }
  }
}

void watch_client::on(const std::string& from, const kv::watch_ended& x, std::uint64_t now_ms) {
  auto* one = find_attempt(from, x.id);
  if (one == nullptr)
    return;
  if (!is_final(x.why.code)) {
    if (!x.why.leader_address.empty())
      one->leader = x.why.leader_address;
    return retry(*one, now_ms);
  }
  auto why = x.why;
  why.at = x.at;
  effects_.news.emplace_back(one->what.id, std::move(why));
  forget(all_.find(one->what.id));
}

watch_client::effects watch_client::take_effects() {
  return std::exchange(effects_, {});
}

} // namespace quorate::client_side
