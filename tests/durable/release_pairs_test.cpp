// Draws a struct and two changes of it. For each pair of the releases that the set accepts, one
// writes a value, and the other modifies, exports, imports, queries and receives it. The value is
// right, or something has refused.
#include "tests/durable/release_pairs.hpp"

#include "tests/durable/schema_model_json.hpp"

#include <deque>

namespace quorate::durable::release_pairs {
namespace {

using namespace schema_model;

struct struct_release {
  explicit struct_release(schema_node type) : schema(std::move(type)) {
    description.layout = describe(schema, description);
    collect_names(schema, names);
  }

  std::string tagged(const model_value& value) const {
    return encoded(schema, value, description.tag);
  }
  /// Returns nothing if the release can't decode the value.
  std::optional<model_value> decoded(const result<api::local_value>& local) const {
    model_value out;
    fields::reader in{local ? split_tag(local->bytes.view()).fields : ""};
    return local && decode(schema, in, out) && in.left() == 0 ? std::optional{out} : std::nullopt;
  }

  schema_node schema;
  detail::type_description description{"\1t\1"};
  member_names names;
};

struct struct_pair_counts {
  int pairs = 0; ///< Of different releases, where the second can read the value.
  int refused_releases = 0;
  int held_messages = 0;
};

class struct_pairs {
public:
  struct_pairs(std::uint64_t seed, struct_pair_counts& counts) : draw_(seed), counts_(counts) {
    // nop
  }

  void run() {
    auto schema = draw_.make_type('S', 0);
    for (int step = 0; step < 3; ++step) {
      if (record_.join(releases_.emplace_back(schema).description) == nullptr) {
        ++counts_.refused_releases;
        releases_.pop_back();
      }
      schema = changed(releases_.back().schema);
    }
    for (const auto& writer : releases_)
      for (const auto& other : releases_)
        check_pair(writer, other);
  }

private:
  schema_node changed(schema_node schema) {
    if (auto& last = schema.members.back(); last.members.empty() && draw_.rng.chance(30))
      ++last.default_count;
    else
      draw_.change_schema(schema);
    return schema;
  }

  void check_pair(const struct_release& writer, const struct_release& other) {
    const auto first = record_.join(writer.description);
    require(first != nullptr, "a rollback is accepted: " + record_.text());
    const auto value = draw_.make_value(writer.schema);
    const auto stored = first->write(writer.tagged(value)).value();
    const auto earlier_export = record_.exported(stored);
    const auto second = record_.join(other.description);
    require(second != nullptr, "a rollback is accepted: " + record_.text());
    const auto seen = other.decoded(second->read(stored));
    if (!seen)
      return require(&writer != &other, "a release reads its own value");
    counts_.pairs += &writer != &other ? 1 : 0;
    const auto expect = [&](const result<std::string>& written, const model_value& truth,
                            const std::string& property) {
      const auto read = writer.decoded(written ? first->read(*written) : written.error());
      require(read == view_of(writer.schema, truth), property + ": " + record_.text());
    };
    require(*seen == view_of(other.schema, value), "a read is right: " + record_.text());
    expect(second->import(record_.exported(stored)), value, "an import keeps the value");
    expect(second->import(earlier_export), value, "an earlier export keeps its value");
    set_record alone;
    const auto stored_alone = alone.join(writer.description)->write(writer.tagged(value)).value();
    const auto imported = second->import(alone.exported(stored_alone));
    require(!imported || other.decoded(second->read(*imported)) == seen,
            "an export from before a field keeps its meaning: " + record_.text());
    require(parse_with_quoted_integers(record_.queried(stored))
              == json_of(other.schema, *seen, other.names),
            "a query sees what the latest host sees: " + record_.text());

    auto modified = value;
    fill_in(modified, *seen);
    draw_.change_value(other.schema, modified);
    if (const auto written = second->write(other.tagged(modified), stored);
        written && writer.decoded(first->read(*written)))
      expect(written, modified, "a change keeps the other fields");
    is_delivered(writer, value, other, *second);
    require(is_delivered(writer, view_of(writer.schema, *seen), other, *second),
            "a message doesn't wait for fields that have their defaults: " + record_.text());
  }

  bool is_delivered(const struct_release& writer, const model_value& value,
                    const struct_release& other, const host& receiver) {
    const auto sender = receiver.type().check_peer(stored_type{writer.description}.layout_text());
    const auto stored = receiver.type().from_sender(writer.tagged(value), sender.value()).value();
    const auto seen = other.decoded(api::to_local_message(receiver.type(), 0, stored));
    counts_.held_messages += seen ? 0 : 1;
    require(!seen || view_of(writer.schema, *seen) == value,
            "a handler gets the whole message: " + record_.text());
    return seen.has_value();
  }

  generator draw_;
  struct_pair_counts& counts_;
  set_record record_;
  std::deque<struct_release> releases_;
};

TEST(durable_evolution, keeps_a_struct_right_in_each_pair_of_releases) {
  struct_pair_counts counts;
  EXPECT_EQ(first_violation(1'000,
                            [&](std::uint64_t seed) {
                              struct_pairs{seed, counts}.run();
                            }),
            "");
  EXPECT_GT(counts.pairs, 1'000);
  EXPECT_GT(counts.refused_releases, 300);
  EXPECT_GT(counts.held_messages, 100);
}

TEST(durable_evolution, catches_each_mutant_of_structs) {
  struct_pair_counts counts;
  expect_to_catch({mutant::types_rename_undeclared, mutant::types_default_follows_release,
                   mutant::types_unknown_field_ignored, mutant::types_removed_field_printed,
                   mutant::types_query_omits_defaults, mutant::types_default_holds_message,
                   mutant::types_import_lacks_recorded_fields},
                  1'000, [&](std::uint64_t seed) {
                    struct_pairs{seed, counts}.run();
                  });
}

} // namespace
} // namespace quorate::durable::release_pairs
