// Option tables. Each option of a struct has one row with its names, its rule, and accessors for
// its member. All listing, parsing, validation and documentation of options uses these rows.
//
// Thread safety: the tables are constants; pure functions.
#pragma once

#include "quorate/option_list.hpp"
#include "quorate/options.hpp"
#include "messages/bootstrap.hpp"
#include "runtime/options/rules.hpp"

#include <chrono>
#include <cstdint>
#include <functional>
#include <string>
#include <string_view>
#include <type_traits>
#include <utility>
#include <vector>

namespace quorate::options {

struct option_labels {
  std::string_view name;        ///< The option's name, such as `tls-ca`.
  std::string_view member_path; ///< The C++ member path, such as `tls.ca_file`.
  std::string_view help;
  std::string_view alias = {};
};

template <class Options>
struct option_spec {
  option_labels labels;
  value_rule validation_rule;
  option_value (*read)(const Options& from);
  void (*write)(Options& to, option_value value); ///< `value` must satisfy `allowed`.
  std::string_view help_group = {};
};

/// Returns the definitions of all options in the struct `Options`.
template <class Options>
const std::vector<option_spec<Options>>& table();
template <>
const std::vector<option_spec<node_options>>& table();
template <>
const std::vector<option_spec<process_options>>& table();
template <>
const std::vector<option_spec<remote_options>>& table();
template <>
const std::vector<option_spec<membership_policy>>& table();
template <>
const std::vector<option_spec<local_cluster_options>>& table();

/// The prefix of the environment variables for `Options`.
template <class Options>
inline constexpr std::string_view environment_prefix = "QUORATE_";
template <>
inline constexpr std::string_view environment_prefix<remote_options> = "QUORATE_CLIENT_";
template <>
inline constexpr std::string_view environment_prefix<membership_policy> = "QUORATE_POLICY_";

/// Formats an option's name for error messages, such as `--tls-ca` or `tls.ca_file`.
using option_name_formatter = std::function<std::string(std::string_view name)>;

/// Checks for options that contradict each other. Call after validating each option individually.
result<void> check_consistency(const node_options& options, const option_name_formatter& name_of);
result<void> check_consistency(const process_options& options,
                               const option_name_formatter& name_of);
result<void> check_consistency(const remote_options& x, const option_name_formatter& name_of);
result<void> check_consistency(const membership_policy& policy,
                               const option_name_formatter& name_of);
result<void> check_consistency(const local_cluster_options& x,
                               const option_name_formatter& name_of);

/// Parses one element of `--initial-nodes`: `n1=host:port`. Errors: `invalid_argument`.
result<membership::initial_node> parse_initial_node(std::string_view text);
/// Parses a setting such as `target_members=5` into `change`. Errors: `invalid_argument`.
result<void> parse_policy_setting(policy_change& change, std::string_view text);

/// Validates the initial nodes and the initial policy, if given.
result<void> check_bootstrap(const node_options& options, const option_name_formatter& name_of);

/// Return the initial nodes and the initial policy, skipping invalid elements.
std::vector<membership::initial_node> initial_nodes_of(const node_options& x);
membership_policy initial_policy_of(const node_options& config);
/// Returns true if this node appears in `initial_nodes`. A node that doesn't appear there uses the
/// list as seed addresses.
bool is_initial_node(const node_options& options);

/// Checks shared by node and client options.
result<void> check_tls(const tls_options& tls, const std::string& secret_file,
                       const option_name_formatter& name_of);
result<void> check_link_timeout(std::chrono::milliseconds link_heartbeat,
                                std::chrono::milliseconds link_timeout,
                                const option_name_formatter& name_of);

/// Returns the error for options that contradict each other.
error conflict_error(const std::string& message);

/// Validates each option in table order, then their consistency. Returns the first error.
template <class Options>
result<void> validate_options(const Options& x, const option_name_formatter& name_of) {
  for (const auto& r : table<Options>())
    if (auto problem = validation_error(r.validation_rule, r.read(x)))
      return make_error(errc::invalid_argument, name_of(r.labels.name) + ": " + *problem);
  return check_consistency(x, name_of);
}

/// Returns the name of the struct member that holds the option.
template <class Options>
std::string member_name_of(std::string_view name) {
  for (const auto& r : table<Options>())
    if (r.labels.name == name)
      return std::string{r.labels.member_path};
  return std::string{name};
}

// -- row factories --------------------------------------------------------------------------------

namespace detail {

template <class T>
struct owner;
template <class Class, class Member>
struct owner<Member Class::*> {
  using type = Class;
};
template <auto Member>
using class_of_member = typename owner<decltype(Member)>::type;

/// Returns the member `First` of `object`, or its nested member `Second` if given.
template <auto First, auto... Second, class Object>
auto& member(Object& object) {
  static_assert(sizeof...(Second) <= 1, "no option lies deeper");
  if constexpr (sizeof...(Second) == 0)
    return object.*First;
  else
    return member<Second...>(object.*First);
}

template <class Member>
inline constexpr bool is_number = std::is_integral_v<Member> && !std::is_same_v<Member, bool>;

} // namespace detail

/// Creates the option definition for the struct member `First`, or for its nested member `Second`.
template <auto First, auto... Second>
option_spec<detail::class_of_member<First>> option(const option_labels& labels,
                                                   const value_rule& allowed) {
  using owner = detail::class_of_member<First>;
  using content = std::decay_t<decltype(detail::member<First, Second...>(std::declval<owner&>()))>;
  using held = std::conditional_t<detail::is_number<content>, std::uint64_t, content>;
  return {
    labels, allowed,
    [](const owner& from) -> option_value { return held{detail::member<First, Second...>(from)}; },
    [](owner& to, option_value value) {
      auto& target = detail::member<First, Second...>(to);
      target = static_cast<content>(std::get<held>(std::move(value)));
    }};
}

/// Creates the option definition for a duration that is stored as an integer in milliseconds.
template <auto Member>
option_spec<detail::class_of_member<Member>> milliseconds_option(const option_labels& labels,
                                                                 const value_rule& allowed) {
  using owner = detail::class_of_member<Member>;
  using std::chrono::milliseconds;
  return {labels, allowed,
          [](const owner& from) -> option_value {
            const auto most = static_cast<std::uint64_t>(milliseconds::max().count());
            const auto ms = from.*Member;
            return milliseconds{static_cast<std::int64_t>(ms < most ? ms : most)};
          },
          [](owner& to, option_value value) {
            to.*Member = static_cast<std::uint64_t>(std::get<milliseconds>(value).count());
          }};
}

/// Appends `rows` under the heading `group`.
template <class Options>
void add_option_group(std::vector<option_spec<Options>>& to, std::string_view group,
                      std::vector<option_spec<Options>> rows) {
  for (auto& r : rows) {
    r.help_group = group;
    to.push_back(std::move(r));
  }
}

} // namespace quorate::options
