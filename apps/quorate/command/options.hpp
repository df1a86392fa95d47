// The options that several verbs share, and what they say. Those of a connection and of a policy
// are the library's own (quorate/option_list.hpp).
#pragma once

#include "quorate/option_list.hpp"
#include "apps/quorate/command/parser.hpp"

#include <string>
#include <vector>

namespace quorate::app {

/// Takes a value; without one if `value` is empty.
option with_value(std::string name, std::string value, std::string help);

/// Of what talks to a cluster: `own`, and behind them how it is reached and how it answers.
std::vector<option> with_connection(std::vector<option> own = {});

/// The knobs of a policy, each an option.
std::vector<option> policy_options();

/// Of what changes membership: those, `--dry-run` and `--op-id`.
std::vector<option> with_intent(std::vector<option> own = {});

/// `--wait[=DURATION]` and `--no-wait`; `what` completes "wait until ".
std::vector<option> wait_options(const std::string& what);

option force_option();

/// Refuses an `https://` address without TLS files, so that the connection isn't silently
/// plaintext.
result<void> check_url_scheme(const std::string& addresses, const remote_options& options);

/// What was typed and what the environment says of the connection. `note` gets a sentence about
/// what there is and can't be used. Errors: `invalid_argument`.
result<remote_options> connection_of(const invocation& given, const environment_lookup& environment,
                                     std::string& note);

/// The policy to begin with. Errors: `invalid_argument`.
result<membership_policy> policy_of(const invocation& given, const environment_lookup& environment);

} // namespace quorate::app
