// `kv lock` and `kv elect`: what one process of many may do.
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

/// How often it is looked whether somebody wants this command to end.
constexpr milliseconds signals_every{100};

result<lock_options> lock_options_from(const invocation& given) {
  lock_options how;
  for (const auto& [name, to] : {std::pair{"ttl", &how.ttl}, std::pair{"wait", &how.wait}})
    if (const auto typed = given.value(name)) {
      const auto read = parse_duration(*typed);
      if (!read)
        return make_error(errc::invalid_argument,
                          std::string{"--"} + name + ": " + read.error().message);
      *to = *read;
    }
  return how;
}

/// How long the cluster has to say that it is there, where somebody has waited in vain already: as
/// long as another leader takes.
constexpr milliseconds answers_within{2'000};

/// How it ended that somebody waited for a lock.
enum class wait_end { held, signalled, others_hold_it };

/// A lock that is waited for until a signal comes, too.
class wanted_lock {
public:
  wanted_lock(client on, const std::string& name, const lock_options& how)
    : client_(on),
      held_(std::make_shared<std::promise<result<fencing_token>>>()),
      coming_(held_->get_future()),
      until_(clock::now() + std::min<milliseconds>(how.wait, std::chrono::hours{24 * 365})),
      lock_(on.lock(name, how, [to = held_](const result<fencing_token>& x) { to->set_value(x); })),
      cluster_(client_.async_status()) {
    // nop
  }

  /// Errors: those of the lock, and of a cluster that nobody reaches.
  result<wait_end> wait(const held_endings& endings) {
    while (coming_.wait_for(signals_every) != std::future_status::ready) {
      if (endings.wait(milliseconds{0}).signal != 0)
        return wait_end::signalled;
      if (is_ready(cluster_))
        if (const auto there = cluster_.get(); !there)
          return there.error();
      if (clock::now() >= until_)
        return end_in_vain();
    }
    const auto token = coming_.get();
    return token ? result<wait_end>{wait_end::held} : token.error();
  }

  quorate::lock& lock() {
    return lock_;
  }

private:
  template <class T>
  static bool is_ready(const std::future<T>& x) {
    return x.valid() && x.wait_for(milliseconds{0}) == std::future_status::ready;
  }

  /// A cluster that is silent has said nothing of others.
  result<wait_end> end_in_vain() {
    if (!cluster_.valid()) // It has answered before.
      cluster_ = client_.async_status();
    if (cluster_.wait_for(answers_within) != std::future_status::ready)
      return make_error(errc::deadline_exceeded,
                        "The cluster doesn't respond, so the lock's holder is unknown.");
    const auto answer = cluster_.get();
    return answer ? result<wait_end>{wait_end::others_hold_it} : answer.error();
  }

  client client_;
  const std::shared_ptr<std::promise<result<fencing_token>>> held_;
  std::future<result<fencing_token>> coming_;
  const clock::time_point until_;
  quorate::lock lock_;
  /// Whether it is there at all: who waits for others may wait for ever, and not for a cluster.
  std::future<result<store_status>> cluster_;
};

/// The exit code of a command that hasn't got the lock. None: it has it.
std::optional<int> code_without_lock(call& in, const result<wait_end>& how) {
  if (!how)
    return in.fail(how.error());
  if (*how == wait_end::others_hold_it)
    in.around().err << "quorate " << in.given().which->path << ": '"
                    << printable(in.given().operands[0])
                    << "': another client holds the lock, or is ahead in its queue.\n";
  return *how == wait_end::held ? std::nullopt : std::optional{exit_failed};
}

int tell_loss(call& in) {
  in.around().err << "quorate " << in.given().which->path << ": '"
                  << printable(in.given().operands[0])
                  << "' is lost; another client may hold it now.\n";
  return exit_failed;
}

/// Until a signal comes.
int hold_it(call& in, const quorate::lock& held, const held_endings& endings) {
  while (held.held())
    if (endings.wait(signals_every).signal != 0)
      return exit_ok;
  return tell_loss(in);
}

int run_under(call& in, const quorate::lock& held, const held_endings& endings) {
  const auto& words = in.given().operands;
  guarded_command command;
  command.words.assign(words.begin() + 1, words.end());
  command.environment = {{"QUORATE_LOCK_TOKEN", std::to_string(held.token().value)},
                         {"QUORATE_LOCK_KEY", held.still_held().keys.from}};
  bool lost = false;
  command.holds = [&] {
    if (!lost && !held.held()) {
      lost = true;
      tell_loss(in);
    }
    return !lost;
  };
  const auto ended = run_guarded(command, endings);
  if (!ended)
    return in.fail(ended.error());
  // Whatever comes next counts on COMMAND having been alone to its end.
  return *ended == exit_ok && !command.holds() ? exit_failed : *ended;
}

int take_lock(call& in) {
  const auto& name = in.given().operands[0];
  const auto options = lock_options_from(in.given());
  if (!options)
    return in.fail(options.error());
  const held_endings endings;
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  in.take_any_time();
  wanted_lock wanted{(*reached)->client(), name, *options};
  if (const auto code = code_without_lock(in, wanted.wait(endings)))
    return *code;
  if (in.given().operands.size() > 1)
    return run_under(in, wanted.lock(), endings);
  json_object body;
  put_bytes(body, "name", name);
  const auto token = wanted.lock().token();
  body["token"] = token.value;
  if (!in.tell("cli-kv-lock", std::move(body), std::to_string(token.value) + '\n'))
    return exit_ok;
  return hold_it(in, wanted.lock(), endings);
}

// -- elections --------------------------------------------------------------------------------------

/// As an object, and as a line: `-` for nobody.
std::pair<json_object, std::string> told_of(const std::string& name,
                                            const std::optional<elected>& who) {
  json_object body;
  put_bytes(body, "name", name);
  body["elected"] = who.has_value();
  if (!who)
    return {std::move(body), "-\n"};
  put_bytes(body, "value", who->value);
  body["token"] = who->token.value;
  return {std::move(body),
          std::to_string(who->token.value) + ' ' + rest_of_line(who->value) + '\n'};
}

/// False: standard output takes no more.
bool tell_elected(call& in, const std::optional<elected>& who) {
  auto [body, text] = told_of(in.given().operands[0], who);
  return in.tell("cli-kv-elected", std::move(body), text);
}

int follow_election(call& in, election& on, const held_endings& endings) {
  if (in.given().has("once")) {
    const auto now = on.leader();
    if (!now)
      return in.fail(now.error());
    auto [body, text] = told_of(in.given().operands[0], *now);
    return in.answer(*now ? exit_ok : exit_failed, "cli-kv-elected", std::move(body), text);
  }
  std::atomic<bool> heard{true};
  const auto follows = on.observe(
    [&](const std::optional<elected>& who) { heard = tell_elected(in, who); });
  if (!follows)
    return in.fail(follows.error());
  while (heard && endings.wait(signals_every).signal == 0) {
    // Until nobody wants to hear more.
  }
  return exit_ok;
}

int run_election(call& in) {
  const auto& words = in.given().operands;
  auto options = lock_options_from(in.given());
  if (!options)
    return in.fail(options.error());
  const held_endings endings;
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  if (!in.given().has("once"))
    in.take_any_time();
  const auto store = (*reached)->client();
  election on{store, words[0]};
  if (words.size() == 1)
    return follow_election(in, on, endings);
  options->value = words[1];
  wanted_lock wanted{store, words[0], *options};
  if (const auto code = code_without_lock(in, wanted.wait(endings)))
    return *code;
  if (!tell_elected(in, elected{words[1], wanted.lock().token()}))
    return exit_ok;
  return hold_it(in, wanted.lock(), endings);
}

std::vector<option> lock_option_list() {
  return {with_value("ttl", "DURATION",
                     "the lease TTL: how long others wait after the holder crashes; default 10s"),
          with_value("wait", "DURATION", "how long to wait for the lock; default: no limit")};
}

} // namespace

void add_lock_verbs(verb_table& to) {
  to.push_back(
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
  to.push_back(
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
