// Sends random values between random releases, in every way that a value travels. Each value
// arrives as it was meant, or is refused. evolution_test.cpp covers handlers that change a state,
// and release_pairs_test.cpp exports and queries.
#include "actors/durable/job_text.hpp"
#include "actors/durable/json_messages.hpp"
#include "actors/durable/schema_registry.hpp"
#include "runtime/schema/job_types.hpp"
#include "tests/durable/schema_model_json.hpp"

#include <gtest/gtest.h>

#include <deque>

namespace quorate::durable::schema_model {
namespace {

/// JSON has only one `null`, so it can't express an empty optional within an optional.
bool has_nested_null(const schema_node& type, const model_value& value) {
  return std::any_of(value.parts.begin(), value.parts.end(), [&](const auto& part) {
    const bool is_named = type.kind == 'S' || type.kind == 'V';
    const auto& member = type.members.at(is_named ? index_of(type, part.first) : 0);
    return (type.kind == 'O' && member.kind == 'O' && part.second.parts.empty())
           || has_nested_null(member, part.second);
  });
}

/// A build of a service, with one type that serves as state, message and reply.
struct release {
  explicit release(schema_node type) : schema(std::move(type)) {
    description.layout = describe(schema, description);
    collect_names(schema, names);
  }
  detail::json_type json_type() const {
    return {&description, [](std::string_view x) { return result<std::string>{std::string{x}}; }};
  }

  schema_node schema;
  detail::type_description description{"\1t\1"};
  member_names names;
  message_types hosted; ///< Empty unless the release has joined the set.
};

struct sent_value {
  const release& sender;
  model_value meaning;
  std::string tagged;
};

/// Counts only the values that have travelled between different types.
struct way_counts {
  int read = 0;
  int refused = 0;
};

class mixed_releases {
public:
  mixed_releases(std::uint64_t seed, std::map<std::string, way_counts>& counts)
    : draw_(seed),
      counts_(counts) {
    deploy(draw_.make_type('S', 0));
  }

  void step() {
    deploy(draw_.rng.chance(15) ? any_host().schema : changed(hosts_.back()));
    const auto& host = any_host();
    const release stranger{changed(host)}; // No set has checked its change.
    const auto& peer = draw_.rng.chance(50) ? stranger : any_host();
    store(value_of(any_host()), host);
    call(value_of(peer), host);
    send(value_of(peer), host);
    call_by_http(value_of(any_host()), host);
    run_job(value_of(host), peer, host);
    run_job(value_of(host), host, peer);
    run_job(value_of(host), any_host(), any_host());
  }

private:
  const release& any_host() {
    return hosts_[draw_.rng.below(hosts_.size())];
  }
  schema_node changed(const release& original) {
    auto out = original.schema;
    draw_.change_schema(out);
    return out;
  }
  sent_value value_of(const release& sender) {
    const auto value = draw_.make_value(sender.schema);
    return {sender, value, encoded(sender.schema, value, sender.description.tag)};
  }

  void deploy(schema_node schema) {
    auto& host = hosts_.emplace_back(std::move(schema));
    const auto merged = record_of(host.description, recorded_);
    if (!merged)
      return hosts_.pop_back();
    recorded_ = to_text(*merged);
    host.hosted.add({host.description, *merged}, {host.description, *merged});
  }

  void check(const std::string& way, const sent_value& sent, const release& reader,
             const result<std::string>& tagged) {
    model_value seen;
    fields::reader in{tagged ? split_tag(*tagged).fields : ""};
    const bool is_read = tagged && decode(reader.schema, in, seen) && in.left() == 0;
    const auto& from = sent.sender.description.layout;
    const auto& to = reader.description.layout;
    EXPECT_TRUE(is_read ? seen == view_of(reader.schema, sent.meaning) : from != to)
      << way << " from " << from << " to " << to << (tagged ? "" : ": " + tagged.error().message);
    if (from != to)
      ++(is_read ? counts_[way].read : counts_[way].refused);
  }

  static result<std::string> load(const stored_type& type, const result<shared_bytes>& stored) {
    const auto local = stored ? type.read(stored->view()) : stored.error();
    if (!local)
      return local.error();
    return local->bytes.empty() ? std::string{stored->view()} : local->bytes;
  }

  static shared_bytes reply_in(const reply_form& form, const sent_value& reply,
                               const release& host) {
    const reply_record stored{0, 0, reply.sender.hosted.reply(0).write(reply.tagged).value()};
    return read_record<reply_record>(host.hosted.reply_in(form, write_record(stored)).value())
      .value()
      .content;
  }

  void store(const sent_value& sent, const release& owner) {
    const auto& writer = sent.sender.hosted.message(0);
    const auto& reader = owner.hosted.message(0);
    const shared_bytes state = writer.write(sent.tagged).value();
    check("state", sent, owner, load(reader, state));
    check("reminder", sent, owner, load(reader, writer.from_local(sent.tagged)));
  }

  static result<std::shared_ptr<const peer_type>> check_peer(const stored_type& type,
                                                             const std::string& layout) {
    return api::schema_registry{}.check_peer("set", type, layout);
  }

  void call(const sent_value& sent, const release& host) {
    const auto& caller = api::local_type_of(sent.sender.description);
    reply_form form;
    const auto request = host.hosted.accept({{}, sent.tagged}, request_types{caller, caller}.full,
                                            form, check_peer);
    check("request", sent, host,
          request ? load(host.hosted.message(0), request->message) : request.error());
    if (const auto reply = value_of(host); request)
      check("reply", reply, sent.sender, load(caller, reply_in(form, reply, host)));
  }

  void send(const sent_value& sent, const release& host) {
    const auto receive = [&sent](const stored_type& type) {
      const auto sender = check_peer(type,
                                     api::local_type_of(sent.sender.description).layout_text());
      return load(type, sender ? type.from_sender(sent.tagged, **sender) : sender.error());
    };
    check("message", sent, host, receive(host.hosted.message(0)));
    check("reply to a question", sent, host, receive(stored_type{host.description}));
  }

  void call_by_http(const sent_value& sent, const release& host) {
    const auto reply = value_of(host);
    EXPECT_EQ(parse_with_quoted_integers(reply_in({reply_form::kind::json}, reply, host).view()),
              json_of(host.schema, reply.meaning, host.names));
    if (has_nested_null(sent.sender.schema, sent.meaning))
      return;
    api::json_messages exposed;
    detail::durable_program program;
    program.message_kinds = {detail::message_handler_kind::write};
    ASSERT_TRUE(exposed.expose(host.json_type(), host.hosted, program));
    const auto body = json_of(sent.sender.schema, sent.meaning, sent.sender.names).dump();
    const auto read = exposed.read({kv::envelope_kind::json_request, {}, {}, {}, body, "t"}, {});
    check("HTTP", sent, host, read ? result<std::string>{read->first} : read.error());
    check("job without a signature", sent, host, detail::from_job_text(host.json_type(), body));
  }

  /// `asker` hosts the entity when the result arrives.
  void run_job(const sent_value& sent, const release& worker, const release& asker) {
    const auto& type = sent.sender.description;
    const auto value = detail::to_job_text(type, sent.tagged);
    ASSERT_EQ(!value, has_nested_null(sent.sender.schema, sent.meaning));
    if (!value)
      return;
    EXPECT_EQ(parse_with_quoted_integers(*value),
              json_of(sent.sender.schema, sent.meaning, sent.sender.names));
    const auto reply = value_of(worker);
    result<std::string> received = make_error(errc::malformed);
    const auto handler = [&](const job&, std::string_view message) {
      received = std::string{message};
      return reply.tagged;
    };
    const auto record = job_record_of(api::local_type_of(type), api::local_type_of(type));
    const auto types_at = [&record](const release& process) {
      const auto& local = api::local_type_of(process.description);
      return job_types{local, local, record};
    };
    const auto text = api::run_typed_job({worker.json_type(), &worker.description, handler},
                                         {"t/1", *value}, types_at(worker));
    check("job", sent, worker, received);
    if (text)
      check("result", reply, asker,
            api::read_job_result(asker.json_type(), *text, types_at(asker)));
    else if (received)
      EXPECT_TRUE(has_nested_null(worker.schema, reply.meaning));
    else
      EXPECT_EQ(text.error().code, postpone("").code);
  }

  generator draw_;
  std::map<std::string, way_counts>& counts_;
  std::deque<release> hosts_;
  std::string recorded_;
};

TEST(durable_evolution, keeps_the_meaning_of_a_value_in_every_way_that_it_travels) {
  std::map<std::string, way_counts> counts;
  for (std::uint64_t seed = 1; seed <= 200 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    mixed_releases service{seed, counts};
    for (int step = 0; step < 15 && !HasFailure(); ++step)
      service.step();
  }
  EXPECT_EQ(counts.size(), 10U);
  for (const auto& [way, each] : counts) {
    EXPECT_GT(each.read, 300) << way;
    EXPECT_GT(each.refused, 20) << way;
  }
}

} // namespace
} // namespace quorate::durable::schema_model
