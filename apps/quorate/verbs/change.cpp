#include "apps/quorate/verbs/change.hpp"

#include "quorate/internal/options.hpp"
#include "apps/quorate/command/text.hpp"
#include "apps/quorate/command/words.hpp"
#include "apps/quorate/verbs/nodes.hpp"
#include "apps/quorate/verbs/objects.hpp"

#include <algorithm>
#include <chrono>
#include <optional>
#include <ostream>
#include <thread>

namespace quorate::app {

namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds default_wait = std::chrono::minutes{1};
constexpr milliseconds first_nap{20};
constexpr milliseconds longest_nap{500};

struct intent_options {
  op_id op{};                           ///< None: one is to be drawn.
  bool waits = true;                    ///< Not with `--no-wait`.
  std::optional<milliseconds> patience; ///< What is said with `--wait`; the default if nothing is.
};

result<intent_options> options_of(const call& in) {
  intent_options found;
  if (const auto typed = in.given().value("op-id")) {
    const auto read = parse_op_id(*typed);
    if (!read)
      return read.error();
    found.op = *read;
  }
  const auto typed = in.given().value("wait");
  found.waits = !in.given().has("no-wait");
  if (typed && !found.waits)
    return make_error(errc::invalid_argument, "--wait and --no-wait are mutually exclusive.");
  if (!typed)
    return found;
  found.patience = default_wait;
  if (typed->empty())
    return found;
  const auto wanted = parse_duration(*typed);
  if (!wanted)
    return make_error(errc::invalid_argument, "--wait: " + wanted.error().message);
  found.patience = *wanted;
  return found;
}

/// None: it isn't waited for.
std::optional<milliseconds> patience_of(const intent_options& options, const intent& wanted) {
  if (!wanted.look || !options.waits || (!options.patience && !wanted.waits_by_default))
    return std::nullopt;
  return options.patience.value_or(default_wait);
}

/// Asks again and again, because a leader may change meanwhile; the last answer counts.
result<sight> wait_for(membership_client& membership, const intent& wanted,
                       const membership_change& change, milliseconds patience) {
  const auto until = steady_clock::now() + patience;
  for (auto nap = first_nap;; nap = std::min(2 * nap, longest_nap)) {
    auto found = wanted.look(membership, change);
    if ((found && found->seen) || steady_clock::now() + nap >= until)
      return found;
    std::this_thread::sleep_for(nap);
  }
}

/// Sends the intent, and repeats it for up to `patience` while a learner catches up.
result<membership_change> ask_until_caught_up(call& in, membership_client& membership,
                                              const intent& wanted, op_id op,
                                              milliseconds patience) {
  const auto until = steady_clock::now() + patience;
  auto change = wanted.ask(membership, op);
  for (auto nap = first_nap;
       wanted.waits_for_learner && !change && change.error().code == errc::not_caught_up
       && steady_clock::now() + nap < until;
       nap = std::min(2 * nap, longest_nap)) {
    if (nap == first_nap)
      in.end_calls_in(patience + last_answer_max);
    std::this_thread::sleep_for(nap);
    change = wanted.ask(membership, op);
  }
  return change;
}

int show_preview(call& in, membership_client& membership, const intent& wanted) {
  auto dry = membership.dry_run();
  const auto seen = wanted.preview(dry);
  if (!seen)
    return in.fail(seen.error());
  const auto view = table_for(membership);
  if (!view)
    return in.fail(view.error());
  auto body = to_json_object(*seen);
  body["dry_run"] = true;
  std::string text;
  if (!seen->waits_for.empty())
    text = "It would have to wait: " + printable(seen->waits_for) + '\n';
  else if (seen->change)
    text = "It would do this:\n" + text_of(*seen->change, *view);
  else
    text = wanted.already + "; nothing would change.\n";
  return in.answer("cli-preview", std::move(body), text);
}

json_object object_of_change(const intent& wanted, const membership_change& change) {
  json_object body;
  body["changed"] = change.changed;
  body["version"] = change.version.value;
  body["op_id"] = service::id_json(change.op);
  body["node"] = service::id_json(wanted.node);
  return body;
}

/// Waits if that is wanted, and ends the command.
int settle(call& in, membership_client& membership, const intent& wanted,
           const membership_change& change, std::optional<milliseconds> patience) {
  auto body = object_of_change(wanted, change);
  const auto text = (change.changed ? wanted.done : wanted.already) + " (version "
                    + std::to_string(change.version.value) + ").\n";
  if (!patience) {
    body["settled"] = nullptr;
    return in.answer("cli-change", std::move(body), text);
  }
  in.end_calls_in(*patience + last_answer_max);
  const auto found = wait_for(membership, wanted, change, *patience);
  const bool seen = found && found->seen;
  body["settled"] = seen;
  if (!seen) {
    const auto instead = found ? found->instead : to_string(found.error());
    body["instead"] = instead;
    in.around().err << "quorate " << in.given().which->path
                    << ": the change is committed, but --wait timed out "
                    << "after " << duration_text(*patience) << ": " << printable(instead) << '\n';
  }
  return in.answer(seen ? exit_ok : exit_failed, "cli-change", std::move(body), text);
}

} // namespace

result<void> check_intent_options(const call& in) {
  const auto options = options_of(in);
  return options ? result<void>{} : options.error();
}

int carry_out(call& in, const intent& wanted) {
  const auto options = options_of(in);
  if (!options)
    return in.fail(options.error());
  auto reached = in.cluster();
  if (!reached)
    return in.fail(reached.error());
  auto membership = (*reached)->membership();
  if (in.given().has("dry-run"))
    return show_preview(in, membership, wanted);
  const auto op = options->op ? options->op : membership.new_op_id();
  const auto patience = patience_of(*options, wanted);
  auto change = ask_until_caught_up(in, membership, wanted, op, patience.value_or(milliseconds{0}));
  if (!change)
    return in.fail(change.error(), "op show", to_string(op), op);
  // What was so already need not have been made so by an intent.
  if (!change->op)
    change->op = op;
  return settle(in, membership, wanted, *change, patience);
}

} // namespace quorate::app
