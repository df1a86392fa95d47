// What the verbs of the store, and the steps of a transaction, read from their words.
#pragma once

#include "quorate/result.hpp"
#include "quorate/txn.hpp"
#include "apps/quorate/command/parser.hpp"

#include <string>
#include <vector>

namespace quorate::app {

/// `--prefix` and `--to`: KEY is where a range begins.
std::vector<option> key_range_flags();
/// Which of these keys are wanted, and how: `--rev`, `--limit`, `--sort-by`, …
std::vector<option> read_flags();
std::vector<option> erase_flags();
/// `--lease`, `--keep-lease` and `--previous`.
std::vector<option> put_flags();

std::vector<option> concat_options(std::vector<option> first, std::vector<option> second);

/// Whether `--prefix` or `--to` makes it more than one key.
bool selects_range(const invocation& given);

/// The keys that KEY, the first operand, begins or is. Errors: `key_empty`, `invalid_argument`.
result<key_range> keys_from(const invocation& given);

/// Errors, here and below: `invalid_argument`, and those of `keys_from`.
result<range_options> range_options_from(const invocation& given);
result<range_request> range_request_from(const invocation& given);
/// All keys that there are go only with `--all`.
result<erase_request> erase_request_from(const invocation& given);
/// The second operand is the value.
result<put_request> put_request_from(const invocation& given);

/// The number that an option has, or 0 without it. Errors: `invalid_argument`.
result<std::uint64_t> number_from(const invocation& given, const std::string& name);

} // namespace quorate::app
