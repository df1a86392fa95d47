// Parses and validates the options with which several nodes bootstrap a cluster together.
#include "quorate/endpoint.hpp"
#include "quorate/internal/options.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/base/text/utf8.hpp"
#include "runtime/options/table.hpp"

#include <algorithm>
#include <cstdint>
#include <optional>
#include <set>

namespace quorate {

namespace options {

result<membership::initial_node> parse_initial_node(std::string_view text) {
  const auto wrong = [text](const std::string& why) {
    return make_error(errc::invalid_argument, quote_for_message(text) + ' ' + why);
  };
  const auto sign = text.rfind('='); // A name may contain '=', but an address can't.
  if (sign == std::string_view::npos)
    return wrong("has no '='; an initial node is written name=host:port.");
  const auto name = trimmed(text.substr(0, sign));
  const auto address = trimmed(text.substr(sign + 1));
  if (name.empty() || name.size() > limits::name_bytes_max || !base::is_utf8(name))
    return wrong("has no name of 1 to 255 bytes before its '='.");
  if (auto why = address_syntax_error(text_syntax::seed_address, std::string{address}))
    return make_error(errc::invalid_argument, std::move(*why));
  return membership::initial_node{std::string{name}, std::string{address}};
}

result<void> parse_policy_setting(policy_change& change, std::string_view text) {
  const auto sign = text.find('=');
  if (sign == std::string_view::npos)
    return make_error(errc::invalid_argument,
                      quote_for_message(text) + " has no '='; write setting=value.");
  return set_policy_value(change, trimmed(text.substr(0, sign)), trimmed(text.substr(sign + 1)));
}

std::vector<membership::initial_node> initial_nodes_of(const node_options& x) {
  std::vector<membership::initial_node> out;
  for (const auto& text : x.initial_nodes)
    if (auto node = parse_initial_node(text))
      out.push_back(std::move(*node));
  return out;
}

/// Returns the policy of the bootstrapped cluster. All initial nodes become members, so a lower
/// `target_members` is raised to their count, rounded up to an odd number unless `allow_even` is
/// set.
membership_policy initial_policy_of(const node_options& config) {
  policy_change change;
  for (const auto& text : config.initial_policy)
    static_cast<void>(parse_policy_setting(change, text));
  auto out = change.applied_to({});
  const auto nodes = static_cast<std::uint32_t>(config.initial_nodes.size());
  if (out.target_members < nodes)
    out.target_members = out.allow_even ? nodes : nodes | 1U;
  return out;
}

bool is_initial_node(const node_options& options) {
  const auto nodes = initial_nodes_of(options);
  return std::any_of(nodes.begin(), nodes.end(),
                     [&](const auto& node) { return node.name == options.name; });
}

result<void> check_bootstrap(const node_options& options, const option_name_formatter& name_of) {
  const auto list = name_of("initial-nodes");
  const auto nodes = initial_nodes_of(options);
  if (nodes.empty())
    return options.initial_policy.empty()
             ? result<void>{}
             : conflict_error(name_of("initial-policy") + " applies only to a cluster that " + list
                              + " bootstraps.");
  for (auto i = nodes.begin(); i != nodes.end(); ++i)
    for (auto other = nodes.begin(); other != i; ++other)
      if (i->name == other->name || i->address == other->address)
        return conflict_error(list + " has "
                              + quote_for_message(i->name == other->name ? i->name : i->address)
                              + " twice.");
  const bool is_listed = is_initial_node(options);
  // This node's address under another name is probably a typo, which would block the bootstrap.
  for (const auto& node : nodes)
    if (!is_listed && node.address == options.advertised_address())
      return conflict_error(list + " doesn't contain " + quote_for_message(options.name)
                            + ", the name of this node, but has its address under the name "
                            + quote_for_message(node.name) + '.');
  if (options.parked && is_listed)
    return conflict_error(name_of("parked") + " and " + list
                          + " contradict each other: initial nodes are members.");
  return validate_options(initial_policy_of(options), [&](std::string_view knob) {
    return name_of("initial-policy") + ": " + std::string{knob};
  });
}

namespace {

/// The node's own address in the list of initial nodes.
std::optional<std::string> address_in_initial_nodes(const node_options& x) {
  for (const auto& node : initial_nodes_of(x))
    if (node.name == x.name)
      return node.address;
  return std::nullopt;
}

} // namespace

} // namespace options

std::string node_options::listen_address() const {
  static const auto preset = node_options{}.listen;
  if (listen_is_explicit || listen != preset)
    return listen;
  return options::address_in_initial_nodes(*this).value_or(listen);
}

std::string node_options::advertised_address() const {
  return advertise.empty() ? options::address_in_initial_nodes(*this).value_or(listen) : advertise;
}

process_options presets_beside(const node_options& node) {
  process_options out;
  const auto listed = options::address_in_initial_nodes(node);
  const auto local = listed ? parse_endpoint(*listed) : make_error(errc::address_unusable, "");
  if (!local)
    return out;
  std::set<std::uint16_t> node_ports;
  std::size_t before = 0; // Earlier nodes in the list that share this host.
  bool passed = false;
  for (const auto& initial : options::initial_nodes_of(node)) {
    const auto other = parse_endpoint(initial.address);
    if (!other || other->host != local->host)
      continue;
    node_ports.insert(other->port);
    passed = passed || initial.name == node.name;
    before += passed ? 0 : 1;
  }
  auto http = *parse_endpoint(out.http);
  for (; node_ports.count(http.port) != 0 || before > 0; ++http.port)
    before -= node_ports.count(http.port) != 0 ? 0 : 1;
  out.http = to_string(http);
  return out;
}

} // namespace quorate
