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
std::vector<option> range_read_flags();
std::vector<option> flags_for_erase();
/// Returns the options of a put: `--lease`, `--keep-lease` and `--previous`.
std::vector<option> flags_for_put();

std::vector<option> concat_options(std::vector<option> first, std::vector<option> second);

/// Returns whether `--prefix` or `--to` is given.
bool has_range_option(const invocation& given);

/// Returns the key or range that the first operand selects. Errors: `key_empty`,
/// `invalid_argument`.
result<key_range> parse_key_range_args(const invocation& given);

/// Parses the options of a range read. Like the request parsers below, fails with
/// `invalid_argument` or `key_empty`.
result<range_options> parse_range_options(const invocation& given);
result<range_request> parse_range_request(const invocation& given);
/// Builds a delete request. Deleting all keys requires `--all`.
result<erase_request> parse_erase_request(const invocation& given);
/// Builds a put request from the operands KEY and VALUE.
result<put_request> parse_put_request(const invocation& given);

/// Returns the value of a numeric option, or 0 if the option is absent. Errors: `invalid_argument`.
result<std::uint64_t> parse_number_option(const invocation& given, const std::string& name);

} // namespace quorate::app
