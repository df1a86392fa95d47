#include "tests/wire/examples.hpp"

#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/wire/late_fields.hpp"
#include "tests/base/randomizer.hpp"
#include "tests/support/describer.hpp"
#include "tests/wire/numbered.hpp"

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <utility>

namespace quorate::wire {

namespace {

/// Makes a hello with any content one that may be said.
void settle(hello& x) {
  auto& versions = x.versions;
  // The three highest bits of `protocol_max` describe the node.
  versions.protocol_min = std::max<std::uint16_t>(versions.protocol_min % (1U << 13), 1);
  versions.protocol_max = std::max(versions.protocol_min, versions.protocol_max);
  x.limits.frame_bytes = limits::frame_payload_bytes_min + x.limits.frame_bytes % 1'000;
  x.limits.window_bytes = x.limits.frame_bytes + x.limits.window_bytes % 1'000;
  x.name += 'n';
  if (x.role == peer_role::node) {
    x.cluster_name += 'c';
    x.address += 'a';
    x.storage.low |= 1;
  } else {
    x.address.clear();
    x.storage = {};
    x.boot = {};
  }
}

template <class T>
void settle(T& x) {
  if constexpr (std::is_same_v<T, hello_ack>)
    if (auto* greeting = std::get_if<hello>(&x.answer))
      settle(*greeting);
}

/// Returns whether there are any.
template <class Filler, class T>
bool fill_late_fields(Filler& f, T& x) {
  bool any = false;
  const auto fill_field = [&](std::uint8_t, auto& value) {
    f.value(value);
    any = true;
  };
  const auto fill_part = [&](auto& part) { late_fields(fill_field, part); };
  late_field_traverser{fill_part}.traverse(x);
  return any;
}

template <class T>
void add_examples(std::vector<example>& to) {
  numberer f;
  do {
    T x{};
    f.value(x);
    if constexpr (std::is_same_v<T, hello>)
      x.role = peer_role::node; // It says the most.
    settle(x);
    auto name = std::string{to_string(kind_of(x))};
    if (!f.path().empty())
      name += '.' + f.path();
    to.push_back({name, x});
    if (fill_late_fields(f, x))
      to.push_back({name + ".late_fields", std::move(x)});
  } while (f.next());
}

template <class T>
message random_message(base::random& draw) {
  auto x = base::random_value<T>(draw);
  settle(x);
  base::randomizer f{draw};
  if (draw.chance(50))
    fill_late_fields(f, x);
  return x;
}

template <std::size_t... Is>
std::vector<example> all_examples(std::index_sequence<Is...>) {
  std::vector<example> out;
  (add_examples<std::variant_alternative_t<Is, message>>(out), ...);
  return out;
}

template <std::size_t... Is>
std::vector<message> one_each(base::random& draw, std::index_sequence<Is...>) {
  return {random_message<std::variant_alternative_t<Is, message>>(draw)...};
}

using every_kind = std::make_index_sequence<std::variant_size_v<message>>;

} // namespace

std::vector<example> examples() {
  return all_examples(every_kind{});
}

std::vector<message> random_messages(base::random& draw) {
  return one_each(draw, every_kind{});
}

hello node_hello() {
  hello x;
  x.versions = membership::this_build;
  x.cluster_name = "cluster";
  x.cluster = {1, 2};
  x.role = peer_role::node;
  x.name = "n1";
  x.address = "127.0.0.1:4100";
  x.storage = {3, 4};
  x.boot = {5, 6};
  x.limits = {limits::frame_payload_bytes_max, limits::link_window_bytes};
  return x;
}

std::string frame_of(const message& x) {
  std::string out;
  frame_writer writer{out};
  QUORATE_CHECK(write(writer, x));
  return out;
}

std::string fixed_fields_of(const message& x) {
  return std::visit([](const auto& each) { return base::encode(each); }, x);
}

std::string text_of(const message& x) {
  auto out = std::visit([](const auto& each) { return base::describe_fields(each); }, x);
  const auto add_field = [&out](std::uint8_t number, const auto& value) {
    out += ", " + std::to_string(number) + ": " + base::describe_fields(value);
  };
  const auto add_part = [&](auto& part) { late_fields(add_field, part); };
  auto copy = x;
  late_field_traverser{add_part}.traverse(copy);
  return out;
}

} // namespace quorate::wire
