// Command-line options that the `kv` subcommands and transaction steps share.
#pragma once

#include "quorate/result.hpp"
#include "quorate/txn.hpp"
#include "apps/quorate/command/parser.hpp"

#include <string>
#include <vector>

namespace quorate::app {

/// Returns `--prefix` and `--to`, which make KEY the start of a range.
std::vector<option> key_range_flags();
/// Returns the options of range reads, such as `--rev`, `--limit` and `--sort-by`.
std::vector<option> read_flags();
std::vector<option> erase_flags();
/// Returns the options of a put: `--lease`, `--keep-lease` and `--previous`.
std::vector<option> put_flags();

std::vector<option> concat_options(std::vector<option> first, std::vector<option> second);

/// Returns whether `--prefix` or `--to` is given.
bool selects_range(const invocation& given);

/// Returns the key or range that the first operand selects. Errors: `key_empty`,
/// `invalid_argument`.
result<key_range> keys_from(const invocation& given);

/// This function and the following ones fail with `invalid_argument` or `key_empty`.
result<range_options> range_options_from(const invocation& given);
result<range_request> range_request_from(const invocation& given);
/// Builds a delete request. Deleting all keys requires `--all`.
result<erase_request> erase_request_from(const invocation& given);
/// Builds a put request from the operands KEY and VALUE.
result<put_request> put_request_from(const invocation& given);

/// Returns the value of a numeric option, or 0 if the option is absent. Errors: `invalid_argument`.
result<std::uint64_t> number_from(const invocation& given, const std::string& name);

} // namespace quorate::app
