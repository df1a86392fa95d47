// Changes schemas at random. Each release is refused, or reads every value as it was meant.
#include "runtime/schema/layout_json.hpp"
#include "runtime/schema/stored_type.hpp"
#include "tests/durable/schema_model.hpp"

#include <gtest/gtest.h>

#include <algorithm>
#include <deque>
#include <map>

namespace quorate::durable::schema_model {

namespace {

struct tally {
  int refused_releases = 0;
  int refused_values = 0;
  int reads = 0;
  int preserving_writes = 0;
};

/// A set with one entity, and the releases that have joined it.
class deployment {
public:
  deployment(std::uint64_t seed, tally& counts) : draw_(seed), counts_(counts) {
    EXPECT_TRUE(deploy(draw_.make_type('S', 0)));
    truth_ = draw_.make_value(hosts_.back().schema);
    stored_ = encoded(hosts_.back().schema, truth_, tag_);
  }

  void step() {
    const auto& last = hosts_.back();
    const auto& any = hosts_[draw_.rng.below(hosts_.size())];
    if (draw_.rng.chance(25)) {
      auto schema = last.schema;
      const bool is_safe = draw_.change_schema(schema);
      const bool knows_all = recorded_.find('-') == recorded_.npos;
      const bool is_accepted = deploy(schema);
      EXPECT_TRUE(is_accepted || !is_safe || !knows_all) << recorded_;
      counts_.refused_releases += is_accepted ? 0 : 1;
    } else if (draw_.rng.chance(5)) {
      EXPECT_TRUE(deploy(any.schema)) << "a rollback to " << any.type->description().layout;
    } else if (draw_.rng.chance(15)) {
      call(any);
    } else {
      handle(draw_.rng.chance(50) ? last : any);
    }
  }

private:
  struct host {
    schema_node schema;
    std::optional<stored_type> type;
  };

  const detail::type_description& description_of(const schema_node& schema) {
    auto& out = descriptions_.emplace_back(detail::type_description{tag_});
    out.layout = describe(schema, out);
    return out;
  }

  bool deploy(const schema_node& schema) {
    const auto& type = description_of(schema);
    const auto merged = record_of(type, recorded_);
    if (!merged)
      return false;
    recorded_ = to_text(*merged);
    hosts_.push_back({schema, stored_type{type, *merged}});
    return true;
  }

  /// Returns nothing if the host refuses the value.
  std::optional<bool> read(const host& reader, const std::string& stored,
                           const model_value& truth) {
    const auto local = reader.type->read(stored);
    model_value seen;
    fields::reader in{split_tag(!local || local->bytes.empty() ? stored : local->bytes).fields};
    if (!local || !decode(reader.schema, in, seen) || in.left() != 0) {
      ++counts_.refused_values;
      return std::nullopt;
    }
    ++counts_.reads;
    EXPECT_TRUE(seen == view_of(reader.schema, truth))
      << reader.type->description().layout << " in " << recorded_;
    return local->had_unknown_fields;
  }

  void handle(const host& owner) {
    EXPECT_TRUE(value_as_json(recorded_, stored_)) << recorded_;
    const auto has_unknown_fields = read(owner, stored_, truth_);
    if (!has_unknown_fields)
      return;
    auto next = truth_;
    fill_in(next, view_of(owner.schema, next));
    draw_.change_value(owner.schema, next);
    const auto written = owner.type->write(encoded(owner.schema, next, tag_),
                                           *has_unknown_fields ? stored_ : "");
    EXPECT_TRUE(written || *has_unknown_fields);
    counts_.refused_values += written ? 0 : 1;
    if (written) {
      counts_.preserving_writes += *has_unknown_fields ? 1 : 0;
      stored_ = *written;
      truth_ = std::move(next);
    }
  }

  /// A caller of an unrelated build sends a value.
  void call(const host& owner) {
    auto schema = owner.schema;
    draw_.change_schema(schema);
    const auto& layout = description_of(schema).layout;
    const auto sent = draw_.make_value(schema);
    const auto caller = owner.type->check_peer(layout);
    if (!caller)
      return;
    const auto stored = owner.type->from_sender(encoded(schema, sent, tag_), *caller).value();
    read(owner, std::string{stored.view()}, sent);
  }

  const std::string tag_ = "\1t\1";
  generator draw_;
  tally& counts_;
  std::deque<detail::type_description> descriptions_;
  std::deque<host> hosts_;
  std::string recorded_;
  std::string stored_;
  model_value truth_;
};

TEST(durable_evolution, reads_each_changed_schema_correctly_or_refuses_it) {
  tally counts;
  for (std::uint64_t seed = 1; seed <= 1'000 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    deployment set{seed, counts};
    for (int step = 0; step < 60 && !HasFailure(); ++step)
      set.step();
  }
  EXPECT_GT(counts.refused_releases, 2'000);
  EXPECT_GT(counts.preserving_writes, 2'000);
  EXPECT_GT(counts.refused_values, 100);
  EXPECT_GT(counts.reads, 5 * counts.refused_values);
}

TEST(durable_evolution, accepts_any_layout_and_any_bytes) {
  generator draw{1};
  const auto damage = [&draw](std::string text, std::string_view alphabet) {
    for (auto left = draw.rng.below(3); left > 0 && !text.empty(); --left)
      text[draw.rng.below(text.size())] = alphabet[draw.rng.below(alphabet.size())];
    return text;
  };
  int converted = 0;
  for (int round = 0; round < 20'000; ++round) {
    const auto schema = draw.make_type('S', 0);
    detail::type_description type;
    type.layout = describe(schema, type);
    const auto layout = parse_layout(
      damage(stored_type{type}.layout_text(), "STLOV^?dfs0(),:+|.="));
    const auto plain = damage(encoded(schema, draw.make_value(schema)), {"\0\1\2\x7f\xff", 5});
    to_canonical(layout, plain);
    const auto framed = to_framed(layout, plain);
    if (!framed)
      continue;
    ++converted;
    const auto damaged = damage(*framed, {"\0\1\2\x7f\xff", 5});
    to_plain(layout, damaged, type.defaults);
    to_framed_preserving(layout, plain, damaged, type.defaults, field_defaults_of(layout));
    to_shortest_framed(layout, damaged, true);
    ASSERT_TRUE(to_plain(layout, *framed, type.defaults)) << to_text(layout);
  }
  EXPECT_GT(converted, 2'000);
}

} // namespace

} // namespace quorate::durable::schema_model
