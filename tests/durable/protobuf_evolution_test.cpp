// The property of evolution_test.cpp for protobuf: changes a .proto file at random. Each release is
// refused, or reads every state, job and result as it was meant, or refuses the value.
#include "quorate/protobuf.hpp"
#include "actors/durable/job_text.hpp"
#include "actors/durable/schema_registry.hpp"
#include "runtime/base/random.hpp"
#include "runtime/schema/job_types.hpp"
#include "runtime/schema/stored_type.hpp"
#include "tests/durable/type_samples.hpp"

#include <google/protobuf/descriptor.pb.h>
#include <google/protobuf/dynamic_message.h>
#include <google/protobuf/text_format.h>

#include <deque>

namespace quorate::type_samples::protobuf_evolution {
namespace {

namespace pb = google::protobuf;
using field_proto = pb::FieldDescriptorProto;

/// The fields of a message, by identities that all changes keep. The message also contains itself.
using field_list = std::map<int, field_proto>;
/// The values of a field in protobuf's text format, by its nesting and its identity.
using meaning = std::map<std::pair<int, int>, std::string>;

constexpr int nesting_max = 2;

/// A program that was built from one version of the .proto file.
class release {
public:
  explicit release(field_list declared) : listed(std::move(declared)) {
    pb::FileDescriptorProto file;
    EXPECT_TRUE(pb::TextFormat::ParseFromString(
      R"(name: "t" syntax: "proto3" message_type { name: "t"
           field { name: "child" number: 1 type: TYPE_MESSAGE type_name: "t" } })",
      &file));
    for (const auto& [id, field] : listed) {
      *file.mutable_message_type(0)->add_field() = field;
      for (auto former = field.name(); former.back() == 'r';) // Each rename appends a letter.
        file.mutable_message_type(0)->add_reserved_name(former.erase(former.size() - 1));
    }
    type_ = pool_.BuildFile(file)->message_type(0);
    description.layout = detail::protobuf_describer::describe(type_);
  }

  /// Compares the value with `truth`, and changes a field in both. Fails for an unreadable value.
  result<std::string> handle(std::string_view tagged, meaning& truth, base::random& rng) {
    std::string bytes;
    EXPECT_TRUE(fields::read(durable::split_tag(tagged).fields, bytes));
    const std::unique_ptr<pb::Message> root{factory_.GetPrototype(type_)->New()};
    if (const auto parsed = detail::parse_protobuf(bytes, *root); !parsed)
      return parsed.error();
    auto* message = root.get();
    for (int depth = 0; depth < nesting_max; ++depth) {
      for (const auto& [id, declared] : listed) {
        const auto* field = type_->FindFieldByNumber(declared.number());
        auto& expected = truth[{depth, id}];
        EXPECT_EQ(text_of(*message, field), expected) << description.layout;
        if (rng.chance(20)) {
          EXPECT_TRUE(
            pb::TextFormat::ParseFieldValueFromString(random_text(field, rng), field, message));
          expected = text_of(*message, field);
        }
      }
      message = message->GetReflection()->MutableMessage(message, type_->field(0));
    }
    auto out = description.tag;
    fields::write(detail::serialize_protobuf(*root), out, fields::durable_bytes_max);
    return out;
  }

  detail::json_type json_type() const {
    return {&description, [](std::string_view x) { return result<std::string>{std::string{x}}; }};
  }

  const field_list listed;
  detail::type_description description{"\1t\1"};

private:
  static std::string text_of(const pb::Message& message, const pb::FieldDescriptor* field) {
    const auto* access = message.GetReflection();
    const auto count = field->is_repeated() ? access->FieldSize(message, field)
                                            : int{access->HasField(message, field)};
    std::string out;
    for (int i = 0; i < count; ++i) {
      std::string value;
      pb::TextFormat::PrintFieldValueToString(message, field, field->is_repeated() ? i : -1,
                                              &value);
      out += value + ' ';
    }
    return out;
  }

  static std::string random_text(const pb::FieldDescriptor* field, base::random& rng) {
    const std::string type{field->cpp_type_name()};
    const bool is_large = type.back() == '4' && rng.chance(30);
    const auto digits = std::to_string(rng.below(is_large ? 1ULL << 33 : 100));
    return type == "string" ? '"' + digits + '"'
                            : (type.front() != 'u' && rng.chance(30) ? "-" : "") + digits;
  }

  pb::DescriptorPool pool_;
  pb::DynamicMessageFactory factory_;
  const pb::Descriptor* type_ = nullptr;
};

struct tally {
  int refused_releases = 0;
  int refused_values = 0;
  int reads = 0;
  int results = 0;
};

/// A set with one entity, and the releases that have joined it.
class deployment {
public:
  deployment(std::uint64_t seed, tally& counts) : rng_(seed), counts_(counts) {
    EXPECT_TRUE(deploy({}));
  }

  void step() {
    if (rng_.chance(35)) {
      auto listed = hosts_.back().listed;
      const bool is_safe = change(listed);
      const bool is_accepted = deploy(listed);
      EXPECT_TRUE(is_accepted || !is_safe) << recorded_;
      counts_.refused_releases += is_accepted ? 0 : 1;
    } else if (rng_.chance(5)) {
      EXPECT_TRUE(deploy(any_host().listed)) << "a rollback from " << recorded_;
    } else if (rng_.chance(30)) {
      run_job(any_host(), any_host());
    } else {
      const auto written = any_host().handle(stored_, truth_, rng_);
      ++(written ? counts_.reads : counts_.refused_values);
      stored_ = written.value_or(stored_);
      EXPECT_TRUE(durable::value_as_json(recorded_, stored_));
    }
  }

private:
  release& any_host() {
    return hosts_[rng_.below(hosts_.size())];
  }

  bool deploy(const field_list& listed) {
    const auto& type = hosts_.emplace_back(listed).description;
    const auto merged = durable::record_of(type, recorded_);
    if (!merged) {
      hosts_.pop_back();
      return false;
    }
    recorded_ = to_text(*merged);
    EXPECT_EQ(to_text(*durable::record_of(type, recorded_)), recorded_);
    return true;
  }

  /// Returns true if the change must be accepted.
  bool change(field_list& listed) {
    constexpr field_proto::Type types[]{
      field_proto::TYPE_INT32,    field_proto::TYPE_INT64,  field_proto::TYPE_UINT32,
      field_proto::TYPE_UINT64,   field_proto::TYPE_SINT32, field_proto::TYPE_SINT64,
      field_proto::TYPE_STRING,   field_proto::TYPE_BYTES,  field_proto::TYPE_FIXED32,
      field_proto::TYPE_SFIXED32, field_proto::TYPE_FLOAT,  field_proto::TYPE_DOUBLE};
    const auto type = types[rng_.below(std::size(types))];
    const auto label = rng_.chance(30) ? field_proto::LABEL_REPEATED : field_proto::LABEL_OPTIONAL;
    const auto name = "field_" + std::to_string(++last_id_);
    if (listed.empty() || rng_.chance(25)) {
      auto& added = listed[last_id_];
      added.set_name(name);
      added.set_number(last_id_);
      added.set_type(type);
      added.set_label(label);
      return true;
    }
    const auto chosen = std::next(listed.begin(), static_cast<int>(rng_.below(listed.size())));
    auto& field = chosen->second;
    const auto number = field.number();
    const auto position = std::find(std::begin(types), std::end(types), field.type()) - types;
    switch (rng_.below(8)) {
    case 0:
      listed.erase(chosen);
      return true;
    case 1:
      field.set_name(field.name() + 'r');
      return true;
    case 2:
      field.set_number(last_id_);
      return false;
    case 3:
      field.set_number(listed.begin()->second.number());
      listed.begin()->second.set_number(number);
      return false;
    case 4:
      field.set_label(label);
      return false;
    case 5:
      field.set_type(type);
      return false;
    default: // The first three pairs of types are compatible.
      field.set_type(types[position ^ 1]);
      return position < 6;
    }
  }

  /// The state is the job, so that the job also has fields that its sender lacks.
  void run_job(release& sender, release& worker) {
    auto truth = truth_;
    const auto sent = sender.handle(stored_, truth, rng_);
    if (!sent)
      return;
    const auto& sent_type = api::local_type_of(sender.description);
    const auto types_at =
      [record = durable::job_record_of(sent_type, sent_type)](const release& x) {
        const auto& local = api::local_type_of(x.description);
        return durable::job_types{local, local, record};
      };
    const auto handler = [&](const job&, std::string_view x) {
      return worker.handle(x, truth, rng_);
    };
    const auto text = api::run_typed_job({worker.json_type(), &worker.description, handler},
                                         {"t/1", *detail::to_job_text(sender.description, sent)},
                                         types_at(worker));
    auto& asker = any_host();
    const auto reply = text ? api::read_job_result(asker.json_type(), *text, types_at(asker))
                            : text;
    ++(reply && asker.handle(*reply, truth, rng_) ? counts_.results : counts_.refused_values);
  }

  base::random rng_;
  tally& counts_;
  int last_id_ = 1;
  std::deque<release> hosts_;
  std::string recorded_;
  std::string stored_{"\1t\1\0", 4};
  meaning truth_;
};

TEST(durable_evolution, reads_each_changed_protobuf_message_correctly_or_refuses_it) {
  tally counts;
  for (std::uint64_t seed = 1; seed <= 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    deployment set{seed, counts};
    for (int step = 0; step < 60 && !HasFailure(); ++step)
      set.step();
  }
  EXPECT_GT(counts.refused_releases, 500);
  EXPECT_GT(counts.refused_values, 20);
  EXPECT_GT(counts.reads, 4'000);
  EXPECT_GT(counts.results, 1'500);
}

/// Joins with each list of types in turn.
std::string conflict_in(std::initializer_list<std::string> releases) {
  durable::layout recorded;
  result<void> outcome;
  for (const auto& types : releases)
    if (outcome)
      outcome = merge_layout(recorded, durable::parse_layout("s(" + types + ')'),
                             durable::layout_user::host);
  return failure_of(outcome);
}

TEST(durable_evolution, checks_protobuf_oneofs_enums_and_removed_fields) {
  EXPECT_THAT(conflict_in({"t:P(a:F1{bool},b:F2{bool})", "t:P(a:F1{bool@o},b:F2{bool@o})"}),
              HasSubstr("t.b = 2 now shares a oneof"));
  EXPECT_THAT(conflict_in({"t:P(a:F1{bool})", "t:P()", "t:P(b:F1{string})"}),
              HasSubstr("from bool to string"));
  EXPECT_THAT(conflict_in({"t:P(a:F1{enum#1}),e:E(A:=0,B:=1)", "t:P(a:F1{enum#1}),e:E(B:=0,A:=1)"}),
              HasSubstr("e.B = 0 had the number 1"));
  EXPECT_THAT(
    conflict_in({"t:P(a:F1{enum#1}),e:E(A:=0,B:=1)", "t:P(a:F1{enum#1}),e:E(A:=0,N:=1,B:=2)"}),
    HasSubstr("e.N = 1 takes the place of B"));
  EXPECT_THAT(conflict_in({"t:P(a:F1{bool})", "t:P(b:F1{bool})"}),
              HasSubstr("add `reserved \"a\";` to t"));
  EXPECT_THAT(conflict_in({"t:P(a:F1{bool})", "t:P{a}()", "t:P{a}(b:F1{bool})"}),
              HasSubstr("reuses the number of the removed a"));
  // A record of release 0.7.0 has no attributes, and has the wider of the two types.
  EXPECT_EQ(conflict_in({"t:P(a:F1{bytes})", "t:P(a:F1{string}(A))"}), "no error");
  const auto* first = "t:P(a:F1{int32})";
  for (const auto* next : {"t:P(a:F1{int32@o},b:F2{bool@o})", "t:P{a}(renamed:F1{int32})",
                           "t:P(a:F1{enum#1}),e:E(A:=0)"})
    EXPECT_EQ(conflict_in({first, next, first, next}), "no error");
}

} // namespace
} // namespace quorate::type_samples::protobuf_evolution
