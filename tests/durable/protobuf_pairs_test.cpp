// The property of release_pairs_test.cpp for protobuf, with oneofs, enums, defaults and both
// syntaxes.
#include "quorate/protobuf.hpp"
#include "runtime/base/random.hpp"
#include "runtime/base/text/base64.hpp"
#include "runtime/schema/text_forms.hpp"
#include "tests/durable/release_pairs.hpp"

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/text_format.h>
#include <nlohmann/json.hpp>

#include <deque>
#include <map>
#include <vector>

namespace quorate::durable::release_pairs {
namespace {

namespace pb = google::protobuf;
using declared_type = pb::FieldDescriptorProto;

struct model_field {
  int id = 0; ///< The field's meaning, which a rename keeps.
  int number = 0;
  declared_type::Type type = declared_type::TYPE_INT32;
  bool is_in_oneof = false;
  int renames = 0;
  int default_number = 0; ///< For an integer in proto2. A field's first default is zero.

  std::string name(int after_renames) const {
    return 'f' + std::to_string(id) + 'v' + std::to_string(after_renames);
  }
};

struct model_file {
  bool is_proto3 = false;
  int enumerators = 2;
  std::vector<model_field> fields{};
};

/// The fields that are set, by their ids. A number stands for a string of its digits, too.
struct model_message {
  std::map<int, int> values;
  int chosen = 0; ///< The id of the oneof's field.
};

class protobuf_release {
public:
  explicit protobuf_release(model_file declared) : file(std::move(declared)) {
    pb::FileDescriptorProto proto;
    proto.set_name("t");
    proto.set_syntax(file.is_proto3 ? "proto3" : "proto2");
    proto.add_enum_type()->set_name("e");
    for (int number = 0; number < file.enumerators; ++number) {
      auto& value = *proto.mutable_enum_type(0)->add_value();
      value.set_name('E' + std::to_string(number));
      value.set_number(number);
    }
    proto.add_message_type()->set_name("t");
    for (const bool is_in_oneof : {false, true})
      for (const auto& field : file.fields)
        if (field.is_in_oneof == is_in_oneof)
          declare(field, *proto.mutable_message_type(0));
    type_ = pool_.BuildFile(proto)->message_type(0);
    description.layout = detail::protobuf_describer::describe(type_);
  }

  /// Returns null if the release refuses the value.
  std::unique_ptr<pb::Message> parse(const result<api::local_value>& local) {
    std::unique_ptr<pb::Message> out{factory_.GetPrototype(type_)->New()};
    std::string bytes;
    if (local && !local->bytes.empty())
      fields::read(split_tag(local->bytes.view()).fields, bytes);
    return local && detail::parse_protobuf(bytes, *out) ? std::move(out) : nullptr;
  }

  std::string tagged(const pb::Message& message) const {
    auto out = description.tag;
    fields::write(detail::serialize_protobuf(message), out, fields::durable_bytes_max);
    return out;
  }

  void modify(pb::Message& message, model_message& truth, base::random& rng) const {
    for (const auto& field : file.fields) {
      if (!rng.chance(40))
        continue;
      const auto value = static_cast<int>(rng.between(
        1, field.type == declared_type::TYPE_ENUM ? static_cast<std::uint64_t>(file.enumerators) - 1
                                                  : 9'999));
      pb::TextFormat::ParseFieldValueFromString(text_of(field, value),
                                                type_->FindFieldByNumber(field.number), &message);
      if (field.is_in_oneof)
        truth.values.erase(std::exchange(truth.chosen, field.id));
      truth.values[field.id] = value;
    }
  }

  /// Compares what the accessors return.
  bool has_values(const pb::Message& message, const model_message& truth) const {
    return std::all_of(file.fields.begin(), file.fields.end(), [&](const model_field& field) {
      const auto* declared = type_->FindFieldByNumber(field.number);
      if (field.type == declared_type::TYPE_ENUM) // An open enum may lack the enumerator.
        return message.GetReflection()->GetEnumValue(message, declared) == value_in(truth, field);
      std::string seen;
      pb::TextFormat::PrintFieldValueToString(message, declared, -1, &seen);
      return seen == text_of(field, value_in(truth, field));
    });
  }

  nlohmann::json json_of(const model_message& truth) const {
    auto out = nlohmann::json::object();
    for (const auto& field : file.fields) {
      const auto value = value_in(truth, field);
      const auto digits = value == 0 ? "" : std::to_string(value);
      if (value != 0 || (file.is_proto3 && !field.is_in_oneof))
        out[field.name(field.renames)] = field.type == declared_type::TYPE_INT32
                                           ? nlohmann::json(value)
                                         : field.type == declared_type::TYPE_ENUM
                                           ? nlohmann::json(text_of(field, value))
                                           : nlohmann::json(field.type == declared_type::TYPE_BYTES
                                                              ? base::to_base64(digits)
                                                              : digits);
    }
    return out;
  }

  const model_file file;
  detail::type_description description{"\1t\1"};

private:
  static void declare(const model_field& field, pb::DescriptorProto& message) {
    auto& out = *message.add_field();
    out.set_name(field.name(field.renames));
    out.set_number(field.number);
    out.set_type(field.type);
    if (field.type == declared_type::TYPE_ENUM)
      out.set_type_name("e");
    if (field.default_number != 0)
      out.set_default_value(std::to_string(field.default_number));
    if (field.is_in_oneof && message.oneof_decl_size() == 0)
      message.add_oneof_decl()->set_name("choice");
    if (field.is_in_oneof)
      out.set_oneof_index(0);
    for (int former = 0; former < field.renames; ++former)
      message.add_reserved_name(field.name(former));
  }

  static int value_in(const model_message& truth, const model_field& field) {
    return truth.values.count(field.id) != 0 ? truth.values.at(field.id) : 0;
  }

  static std::string text_of(const model_field& field, int value) {
    const auto digits = std::to_string(value);
    return field.type == declared_type::TYPE_INT32  ? digits
           : field.type == declared_type::TYPE_ENUM ? 'E' + digits
                                                    : '"' + (value == 0 ? "" : digits) + '"';
  }

  pb::DescriptorPool pool_;
  pb::DynamicMessageFactory factory_;
  const pb::Descriptor* type_ = nullptr;
};

struct protobuf_pair_counts {
  int pairs = 0;
  int refused_releases = 0;
  int refused_values = 0;
};

class protobuf_pairs {
public:
  protobuf_pairs(std::uint64_t seed, protobuf_pair_counts& counts) : rng_(seed), counts_(counts) {
    // nop
  }

  void run() {
    model_file file{rng_.chance(50)};
    for (int count = 0; count < 3; ++count)
      add_field(file);
    for (int step = 0; step < 3; ++step) {
      if (record_.join(releases_.emplace_back(file).description) == nullptr) {
        ++counts_.refused_releases;
        releases_.pop_back();
      }
      change(file = releases_.back().file);
    }
    for (auto& writer : releases_)
      for (auto& other : releases_) {
        check_pair(writer, other);
        check_copied_message(writer, other);
      }
  }

private:
  void add_field(model_file& file) {
    constexpr declared_type::Type types[]{declared_type::TYPE_INT32, declared_type::TYPE_ENUM,
                                          declared_type::TYPE_STRING, declared_type::TYPE_BYTES};
    ++last_id_;
    file.fields.push_back({last_id_, last_id_, types[rng_.below(4)], rng_.chance(50)});
  }

  void change(model_file& file) {
    const auto chosen = file.fields.begin() + static_cast<int>(rng_.below(file.fields.size()));
    const auto choice = rng_.below(10);
    if (choice == 0)
      file.fields.erase(chosen);
    else if (choice == 1)
      ++chosen->renames;
    else if (choice == 2) // Another field takes the number.
      chosen->id = ++last_id_;
    else if (choice == 3)
      ++file.enumerators;
    else if (choice < 6 && chosen->type == declared_type::TYPE_BYTES)
      chosen->type = declared_type::TYPE_STRING;
    else if (choice < 6 && chosen->type == declared_type::TYPE_INT32 && !file.is_proto3)
      ++chosen->default_number;
    else if (choice == 6) // Another field takes the name.
      *chosen = {chosen->id, ++last_id_,
                 chosen->type == declared_type::TYPE_INT32 ? declared_type::TYPE_STRING
                                                           : declared_type::TYPE_INT32,
                 chosen->is_in_oneof, chosen->renames};
    else if (choice == 7 && chosen->type == declared_type::TYPE_STRING)
      chosen->type = declared_type::TYPE_BYTES;
    else
      add_field(file);
  }

  void check_pair(protobuf_release& writer, protobuf_release& other) {
    const auto first = record_.join(writer.description);
    require(first != nullptr, "a rollback is accepted: " + record_.text());
    model_message truth;
    const auto written = writer.parse(api::local_value{});
    writer.modify(*written, truth, rng_);
    const auto stored = first->write(writer.tagged(*written)).value();
    const auto earlier_export = record_.exported(stored);
    const auto second = record_.join(other.description);
    require(second != nullptr, "a rollback is accepted: " + record_.text());
    const auto seen = other.parse(second->read(stored));
    ++(seen != nullptr ? counts_.pairs : counts_.refused_values);
    if (seen == nullptr)
      return require(&writer != &other, "a release reads its own value");
    const auto expect = [&](const result<std::string>& value, const std::string& property) {
      const auto read = writer.parse(value ? first->read(*value) : value.error());
      require(read != nullptr && writer.has_values(*read, truth), property + ": " + record_.text());
    };
    require(other.has_values(*seen, truth), "a read is right: " + record_.text());
    expect(second->import(record_.exported(stored)), "an import keeps the value");
    expect(second->import(earlier_export), "an earlier export keeps its value");
    require(nlohmann::json::parse(record_.queried(stored)) == other.json_of(truth),
            "a query sees what the latest host sees: " + record_.text());
    other.modify(*seen, truth, rng_);
    const auto modified = second->write(other.tagged(*seen), stored).value();
    if (writer.parse(first->read(modified)) != nullptr)
      expect(modified, "an acknowledged write lasts");
  }

  /// The sender upgrades before any host, and the handler copies the message into its state.
  void check_copied_message(protobuf_release& sender, protobuf_release& receiver) {
    set_record record;
    const auto before = record.join(receiver.description);
    const auto& type = before->type();
    model_message truth;
    const auto sent = sender.parse(api::local_value{});
    sender.modify(*sent, truth, rng_);
    const auto peer = type.check_peer(stored_type{sender.description}.layout_text());
    const auto stored = peer ? type.from_sender(sender.tagged(*sent), *peer) : peer.error();
    const auto state = receiver.parse(stored ? api::to_local_message(type, 0, *stored)
                                             : stored.error());
    if (state == nullptr)
      return require(&sender != &receiver, "a release reads its own message");
    receiver.modify(*state, truth, rng_);
    const auto written = before->write(receiver.tagged(*state)).value();
    const auto after = record.join(sender.description);
    const auto read = after != nullptr ? sender.parse(after->read(written)) : nullptr;
    require(read == nullptr || sender.has_values(*read, truth),
            "a write to a copied message lasts: " + record.text());
  }

  base::random rng_;
  protobuf_pair_counts& counts_;
  int last_id_ = 0;
  set_record record_;
  std::deque<protobuf_release> releases_;
};

TEST(durable_evolution, keeps_a_protobuf_message_right_in_each_pair_of_releases) {
  protobuf_pair_counts counts;
  EXPECT_EQ(first_violation(600,
                            [&](std::uint64_t seed) {
                              protobuf_pairs{seed, counts}.run();
                            }),
            "");
  EXPECT_GT(counts.pairs, 2'000);
  EXPECT_GT(counts.refused_releases, 100);
  EXPECT_GT(counts.refused_values, 100);
}

TEST(durable_evolution, catches_each_mutant_of_protobuf) {
  protobuf_pair_counts counts;
  expect_to_catch({mutant::types_rename_undeclared, mutant::types_default_follows_release,
                   mutant::types_oneof_unchecked, mutant::types_bytes_become_text,
                   mutant::types_removed_field_printed, mutant::types_query_omits_defaults,
                   mutant::types_sent_alternative_unchecked, mutant::types_name_changes_number,
                   mutant::types_import_lacks_recorded_fields},
                  600, [&](std::uint64_t seed) {
                    protobuf_pairs{seed, counts}.run();
                  });
}

} // namespace
} // namespace quorate::durable::release_pairs
