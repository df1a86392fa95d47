// `kv lock` and `kv elect`: distributed locks and leader elections.
#include "quorate/election.hpp"
#include "quorate/option_list.hpp"
#include "apps/quorate/command/call.hpp"
#include "apps/quorate/command/options.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/kv/guarded.hpp"
#include "apps/quorate/kv/kv_text.hpp"
#include "apps/quorate/verbs/verbs.hpp"

#include <algorithm>
#include <atomic>
#include <chrono>
#include <future>
#include <memory>
#include <optional>
#include <ostream>
#include <utility>

namespace quorate::app {

namespace {

using clock = std::chrono::steady_clock;
using milliseconds = std::chrono::milliseconds;

/// How often to check for termination signals.
constexpr milliseconds signal_poll_interval{100};

result<lock_options> parse_lock_options(const invocation& given) {
  lock_options options;
  for (const auto& [name, target] :
       {std::pair{"ttl", &options.ttl}, std::pair{"wait", &options.wait}})
    if (const auto typed = given.value(name)) {
      const auto read = parse_duration(*typed);
      if (!read)
        return make_error(errc::invalid_argument,
                          std::string{"--"} + name + ": " + read.error().message);
      *target = *read;
    }
  return options;
}

/// Timeout for checking that the cluster is reachable after a lock wait has timed out. Long enough
/// for a leader election.
constexpr milliseconds cluster_probe_timeout{2'000};

/// The outcome of waiting for a lock.
enum class lock_wait_outcome { acquired, interrupted_by_signal, contended };

/// A pending lock acquisition that a signal can interrupt.
class pending_lock {
public:
  pending_lock(client store, const std::string& name, const lock_options& options)
    : client_(store),
      token_promise_(std::make_shared<std::promise<result<fencing_token>>>()),
      token_future_(token_promise_->get_future()),
      deadline_(clock::now() + std::min<milliseconds>(options.wait, std::chrono::hours{24 * 365})),
      lock_(
        store.lock(name, options,
                   [to = token_promise_](const result<fencing_token>& x) { to->set_value(x); })),
      reachability_probe_(client_.async_status()) {
    // nop
  }

  /// Waits for the lock. Fails if the acquisition fails or the cluster is unreachable.
  result<lock_wait_outcome> wait(const termination_signals& signals) {
    while (token_future_.wait_for(signal_poll_interval) != std::future_status::ready) {
      if (signals.wait(milliseconds{0}).signal != 0)
        return lock_wait_outcome::interrupted_by_signal;
      if (is_ready(reachability_probe_))
        if (const auto status = reachability_probe_.get(); !status)
          return status.error();
      if (clock::now() >= deadline_)
        return outcome_after_timeout();
    }
    const auto token = token_future_.get();
    return token ? result<lock_wait_outcome>{lock_wait_outcome::acquired} : token.error();
  }

  quorate::lock& lock() {
    return lock_;
  }

private:
  template <class T>
  static bool is_ready(const std::future<T>& x) {
    return x.valid() && x.wait_for(milliseconds{0}) == std::future_status::ready;
  }

  /// Determines why the wait timed out. If the cluster responds, the lock is contended. Otherwise
  /// returns an error, because the state of the lock is unknown.
  result<lock_wait_outcome> outcome_after_timeout() {
    if (!reachability_probe_.valid()) // The first probe's reply was already consumed.
      reachability_probe_ = client_.async_status();
    if (reachability_probe_.wait_for(cluster_probe_timeout) != std::future_status::ready)
      return make_error(errc::deadline_exceeded,
                        "The cluster doesn't respond, so the lock's holder is unknown.");
    const auto reply = reachability_probe_.get();
    return reply ? result<lock_wait_outcome>{lock_wait_outcome::contended} : reply.error();
  }

  client client_;
  const std::shared_ptr<std::promise<result<fencing_token>>> token_promise_;
  std::future<result<fencing_token>> token_future_;
  const clock::time_point deadline_;
  quorate::lock lock_;
  /// A status request that detects an unreachable cluster. The command must fail in that case, even
  /// if it would otherwise wait for the lock forever.
  std::future<result<store_status>> reachability_probe_;
};

/// Returns the exit code if the lock wasn't acquired, or nullopt if it was.
std::optional<int> exit_code_if_not_acquired(call& context,
                                             const result<lock_wait_outcome>& outcome) {
  if (!outcome)
    return context.fail(outcome.error());
  if (*outcome == lock_wait_outcome::contended)
    context.around().err << "quorate " << context.given().which->path << ": '"
                         << printable(context.given().operands[0])
                         << "': another client holds the lock, or is ahead in its queue.\n";
  return *outcome == lock_wait_outcome::acquired ? std::nullopt : std::optional{exit_failed};
}

int report_lock_lost(call& context) {
  context.around().err << "quorate " << context.given().which->path << ": '"
                       << printable(context.given().operands[0])
                       << "' is lost; another client may hold it now.\n";
  return exit_failed;
}

/// Holds the lock until a signal arrives or the lock is lost.
int hold_lock_until_signal(call& context, const quorate::lock& held,
                           const termination_signals& signals) {
  while (held.held() && signals.wait(signal_poll_interval).signal == 0) {
    // Waits until the lock is lost or a signal arrives.
  }
  return held.held() ? exit_ok : report_lock_lost(context);
}

int run_under_lock(call& context, const quorate::lock& held, const termination_signals& signals) {
  const auto& operands = context.given().operands;
  supervised_command command;
  command.args.assign(operands.begin() + 1, operands.end());
  command.environment = {{"QUORATE_LOCK_TOKEN", std::to_string(held.token().value)},
                         {"QUORATE_LOCK_KEY", held.still_held().keys.from}};
  bool lost = false;
  command.may_continue = [&] {
    if (!lost && !held.held()) {
      lost = true;
      report_lock_lost(context);
    }
    return !lost;
  };
  const auto exit_status = run_supervised_command(command, signals);
  if (!exit_status)
    return context.fail(exit_status.error());
  // Exit code 0 guarantees that the lock was held until COMMAND exited.
  return *exit_status == exit_ok && !command.may_continue() ? exit_failed : *exit_status;
}

int take_lock(call& context) {
  const auto& name = context.given().operands[0];
  const auto options = parse_lock_options(context.given());
  if (!options)
    return context.fail(options.error());
  const termination_signals signals;
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  context.take_any_time();
  pending_lock pending{(*cluster)->client(), name, *options};
  if (const auto code = exit_code_if_not_acquired(context, pending.wait(signals)))
    return *code;
  if (context.given().operands.size() > 1)
    return run_under_lock(context, pending.lock(), signals);
  json_object body;
  set_bytes_field(body, "name", name);
  const auto token = pending.lock().token();
  body["token"] = token.value;
  if (!context.tell("cli-kv-lock", std::move(body), std::to_string(token.value) + '\n'))
    return exit_ok;
  return hold_lock_until_signal(context, pending.lock(), signals);
}

// -- elections --------------------------------------------------------------------------------------

/// Formats an election's leader as JSON and as a text line, which is `-` if there is no leader.
std::pair<json_object, std::string> format_leader(const std::string& name,
                                                  const std::optional<elected>& leader) {
  json_object body;
  set_bytes_field(body, "name", name);
  body["elected"] = leader.has_value();
  if (!leader)
    return {std::move(body), "-\n"};
  set_bytes_field(body, "value", leader->value);
  body["token"] = leader->token.value;
  return {std::move(body),
          std::to_string(leader->token.value) + ' ' + quote_last_field(leader->value) + '\n'};
}

/// Prints the leader. Returns false if standard output is no longer writable.
bool print_leader(call& context, const std::optional<elected>& leader) {
  auto [body, text] = format_leader(context.given().operands[0], leader);
  return context.tell("cli-kv-elected", std::move(body), text);
}

int observe_election(call& context, election& contest, const termination_signals& signals) {
  if (context.given().has("once")) {
    const auto now = contest.leader();
    if (!now)
      return context.fail(now.error());
    auto [body, text] = format_leader(context.given().operands[0], *now);
    return context.answer(*now ? exit_ok : exit_failed, "cli-kv-elected", std::move(body), text);
  }
  std::atomic<bool> is_output_open{true};
  const auto observer = contest.observe(
    [&](const std::optional<elected>& leader) { is_output_open = print_leader(context, leader); });
  if (!observer)
    return context.fail(observer.error());
  while (is_output_open && signals.wait(signal_poll_interval).signal == 0) {
    // Waits until a signal arrives or standard output is closed.
  }
  return exit_ok;
}

int run_election(call& context) {
  const auto& operands = context.given().operands;
  auto options = parse_lock_options(context.given());
  if (!options)
    return context.fail(options.error());
  const termination_signals signals;
  auto cluster = context.cluster();
  if (!cluster)
    return context.fail(cluster.error());
  if (!context.given().has("once"))
    context.take_any_time();
  const auto store = (*cluster)->client();
  election contest{store, operands[0]};
  if (operands.size() == 1)
    return observe_election(context, contest, signals);
  options->value = operands[1];
  pending_lock pending{store, operands[0], *options};
  if (const auto code = exit_code_if_not_acquired(context, pending.wait(signals)))
    return *code;
  if (!print_leader(context, elected{operands[1], pending.lock().token()}))
    return exit_ok;
  return hold_lock_until_signal(context, pending.lock(), signals);
}

std::vector<option> lock_option_list() {
  return {with_value("ttl", "DURATION",
                     "the lease TTL: how long others wait after the holder crashes; default 10s"),
          with_value("wait", "DURATION", "how long to wait for the lock; default: no limit")};
}

} // namespace

void add_lock_subcommands(verb_table& table) {
  table.push_back(
    {"kv lock",
     "NAME [COMMAND...]",
     1,
     1'000,
     "run a command under a distributed lock",
     "Acquires the lock, runs COMMAND, and exits with its exit code. The lock is lost if the "
     "cluster is unreachable for the TTL, or if its key is deleted. COMMAND then gets SIGTERM, "
     "and SIGKILL 10 seconds later, and the exit code is never 0.\n"
     "COMMAND gets the fencing token in QUORATE_LOCK_TOKEN, which increases with each new "
     "holder: the resources that COMMAND changes should reject a lower token than they have "
     "seen. QUORATE_LOCK_KEY is the lock's key. Without COMMAND, prints the token and holds the "
     "lock until a signal arrives. Put '--' before a COMMAND that has options.",
     {{"kv lock jobs/backup -- backup --full", "one backup at a time, across all machines"},
      {"kv lock jobs/backup --wait 1s -- backup",
       "exit with code 1 if the lock isn't free within 1s"}},
     with_connection(lock_option_list()),
     take_lock});
  auto options = lock_option_list();
  options.push_back(with_value("once", "", "without VALUE: print the current leader, and exit"));
  table.push_back(
    {"kv elect",
     "NAME [VALUE]",
     1,
     2,
     "campaign in a leader election, or observe it",
     "With VALUE, waits until it is elected, and stays the leader until a signal arrives; "
     "observers see VALUE. Without VALUE, prints one line per change: the leader's fencing token "
     "and value, or '-' if there is no leader.",
     {{"kv elect scheduler n1:8080", "campaign"},
      {"kv elect scheduler", "observe the leader"},
      {"kv elect scheduler --once", "print the leader; exit with code 1 if there is none"}},
     with_connection(std::move(options)),
     run_election});
}

} // namespace quorate::app
