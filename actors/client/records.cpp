#include "actors/client/records.hpp"

#include "quorate/range.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <memory>
#include <utility>
#include <vector>

namespace quorate {

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature is released.
key_range prefix(std::string text) {
  auto out = kv::prefix_range(text);
  return {std::move(out.from), std::move(out.to)};
}

// NOLINTNEXTLINE(performance-unnecessary-value-param): the signature is released.
key_range only(std::string key) {
  auto out = kv::single_key(key);
  return {std::move(out.from), std::move(out.to)};
}

comparison is_absent(std::string key) {
  return {only(std::move(key)), compared_field::version, relation::equal, 0, {}};
}

comparison is_present(std::string key) {
  return {only(std::move(key)), compared_field::version, relation::greater, 0, {}};
}

comparison has_value(std::string key, std::string value) {
  return {only(std::move(key)), compared_field::value, relation::equal, 0, std::move(value)};
}

comparison is_unchanged(std::string key, revision since) {
  return {only(std::move(key)), compared_field::modified, relation::equal, since.value, {}};
}

comparison was_created_at(std::string key, revision created) {
  return {only(std::move(key)), compared_field::created, relation::equal, created.value, {}};
}

namespace api {

namespace {

/// Converts a public enum to its wire enum, which has the same order but starts at 1.
template <class To, class From>
To to_wire_enum(From x) {
  return static_cast<To>(static_cast<std::uint8_t>(x) + 1);
}

std::vector<key_value> to_key_values(std::vector<kv::record> all) {
  std::vector<key_value> out;
  out.reserve(all.size());
  for (auto& each : all)
    out.push_back(to_public(std::move(each)));
  return out;
}

} // namespace

kv::key_range to_message(const key_range& x) {
  return {x.from, x.to};
}

kv::comparison to_message(const comparison& x) {
  return {to_message(x.keys), to_wire_enum<kv::compare_target>(x.field),
          to_wire_enum<kv::relation>(x.how), x.number, shared_bytes{x.value}};
}

kv::consistency to_message(read_level x) {
  return x == read_level::local ? kv::consistency::local : kv::consistency::linearizable;
}

kv::range_query to_message(const range_request& request) {
  kv::range_query out;
  out.keys = to_message(request.keys);
  out.at_revision = request.how.at;
  out.limit = request.how.limit;
  out.sort_by = to_wire_enum<kv::sort_target>(request.how.order);
  out.descending = request.how.descending;
  out.keys_only = request.how.keys_only;
  out.count_only = request.how.count_only;
  out.with_count = request.how.counted;
  out.min_create_revision = request.how.created_min;
  out.max_create_revision = request.how.created_max;
  out.min_mod_revision = request.how.modified_min;
  out.max_mod_revision = request.how.modified_max;
  return out;
}

kv::put_step to_message(put_request x) {
  return {std::move(x.key), shared_bytes{std::move(x.value)}, x.lease, x.keep_value, x.keep_lease,
          x.previous};
}

kv::erase_step to_message(const erase_request& x) {
  return {to_message(x.keys), x.previous};
}

kv::txn to_message(const txn& transaction) {
  kv::txn out;
  std::vector<const txn*> transactions{&transaction}; // Element i becomes block i.
  const auto step_of = [&](const txn_step& step) -> kv::txn_step {
    if (const auto* put = std::get_if<put_request>(&step))
      return to_message(*put);
    if (const auto* erase = std::get_if<erase_request>(&step))
      return to_message(*erase);
    if (const auto* range = std::get_if<range_request>(&step))
      return to_message(*range);
    static const txn nothing;
    const auto& inner = std::get<std::shared_ptr<const txn>>(step);
    transactions.push_back(inner != nullptr ? inner.get() : &nothing);
    return kv::block_step{static_cast<std::uint32_t>(transactions.size() - 1)};
  };
  const auto add_all = [](const auto& from, auto& to, const auto& convert) {
    to.reserve(from.size());
    for (const auto& each : from)
      to.push_back(convert(each));
  };
  for (std::size_t i = 0; i < transactions.size(); ++i) {
    const auto& from = *transactions[i];
    kv::txn_block block;
    add_all(from.when, block.conditions, [](const comparison& x) { return to_message(x); });
    add_all(from.then, block.then, step_of);
    add_all(from.otherwise, block.otherwise, step_of);
    out.blocks.push_back(std::move(block));
  }
  return out;
}

key_value to_public(kv::record x) {
  return {std::move(x.key),  std::string{x.value.view()},
          x.create_revision, x.mod_revision,
          x.version,         x.lease};
}

range_result to_public(kv::range_result x, revision at) {
  return {to_key_values(std::move(x.records)), x.has_more, x.count, at, at};
}

/// Converts the blocks in reverse order, because a nested block comes after its parent.
txn_result to_public(kv::txn_result result, revision store_revision) {
  std::vector<txn_result> results(result.blocks.size());
  for (auto i = result.blocks.size(); i-- > 0;) {
    results[i].succeeded = result.blocks[i].succeeded;
    results[i].at = store_revision;
    auto& steps = results[i].steps;
    steps.reserve(result.blocks[i].steps.size());
    for (auto& step : result.blocks[i].steps) {
      if (auto* put = std::get_if<kv::put_done>(&step))
        steps.emplace_back(put_result{
          store_revision,
          put->previous ? std::optional{to_public(std::move(*put->previous))} : std::nullopt});
      else if (auto* erased = std::get_if<kv::erase_done>(&step))
        steps.emplace_back(
          erase_result{store_revision, erased->count, to_key_values(std::move(erased->previous))});
      else if (auto* found = std::get_if<kv::range_result>(&step))
        steps.emplace_back(to_public(std::move(*found), store_revision));
      else
        steps.emplace_back(std::make_shared<const txn_result>(
          std::move(results.at(std::get<kv::block_step>(step).block_index))));
    }
  }
  return results.empty() ? txn_result{} : std::move(results.front());
}

key_event to_public(kv::watch_event event) {
  key_event out;
  out.erased = event.erased;
  out.now = to_public(std::move(event.current));
  if (event.previous)
    out.before = to_public(std::move(*event.previous));
  return out;
}

} // namespace api

} // namespace quorate
