// Tests the handlers of one set of durable entities without a cluster, threads or real time.
//
//   quorate::testing::durable_set subject{orders, order_behavior()};
//   subject.request("o1", place{{{"tea", 1}}, 100});
//   subject.reply<reserve>("o1", {}, "tea");
//   subject.advance(std::chrono::minutes{1});
//   EXPECT_EQ(subject.state("o1")->status, phase::expired);
//   EXPECT_EQ(subject.sent<settle>().size(), 1U);
//
// `durable_world` tests a whole service.
#pragma once

#include <quorate/testing/durable_testbed.hpp>

#include <optional>
#include <string>
#include <vector>

namespace quorate::testing {

/// A testbed with one set, whose methods also take an entity's key in place of its address.
template <class State>
class durable_set : public durable_testbed {
public:
  /// Only the options for retries, for the retention of replies and for waiters apply.
  durable_set(const std::string& name, const durable_behavior<State>& behavior,
              const durable_options& options = {})
    : name_(name) {
    add_set(name_, behavior.to_program(), options);
  }
  /// Also checks that the behavior handles each of the set's messages.
  template <class... Messages>
  durable_set(const entity_set<State, Messages...>& set, const durable_behavior<State>& behavior,
              const durable_options& options = {})
    : name_(set.name) {
    add_set(name_, behavior.template to_program<Messages...>(), options);
  }

  using durable_testbed::request;
  using durable_testbed::start_request;

  template <class Message>
  result<reply_to<Message>> request(const std::string& key, const Message& message,
                                    const std::string& idempotency_key = {}) {
    return request(entity_ref<Message>{name_, key}, message, idempotency_key);
  }
  template <class Message>
  pending_reply<reply_to<Message>> start_request(const std::string& key, const Message& message,
                                                 const request_options& options = {}) {
    return start_request(entity_ref<Message>{name_, key}, message, options);
  }
  template <class Message>
  bool reply(const std::string& key, const result<reply_to<Message>>& outcome,
             const std::string& sender = {}) {
    return durable_testbed::reply<Message>(entity_ref<>{name_, key}, outcome, sender);
  }

  /// Delivers a message from the entity `sender` of another set, and returns the reply that `ask`
  /// would get. Fails with `deadline_exceeded` if the message still waits: for another attempt, for
  /// a change of the entity, or for its deferred reply.
  template <class Message>
  result<reply_to<Message>> deliver(const std::string& key, const Message& message,
                                    const std::string& sender,
                                    const std::string& sender_set = "_test") {
    const auto pending = start_question(key, message, sender, sender_set);
    if (pending.is_waiting())
      return make_error(errc::deadline_exceeded, "The message waits for another attempt.");
    return pending.get();
  }
  /// Like `deliver`, for a question that may wait.
  template <class Message>
  pending_reply<reply_to<Message>> start_question(const std::string& key, const Message& message,
                                                  const std::string& sender,
                                                  const std::string& sender_set = "_test") {
    return pending_reply<reply_to<Message>>{
      begin_question(name_, key, quorate::detail::request_type_of<Message>(),
                     quorate::detail::write_message(message), sender, sender_set)};
  }

  std::optional<State> state(const std::string& key) const {
    return durable_testbed::state(entity_set<State>{name_}, key);
  }
  template <class Key, class Row>
  row_list<Key, Row> rows(const table<Key, Row>& listed, const std::string& key) const {
    return durable_testbed::rows(listed, entity_ref<>{name_, key});
  }
  std::vector<durable_item> items(durable_item_kind kind, const std::string& key = {}) const {
    return durable_testbed::items(name_, kind, key);
  }

private:
  std::string name_;
};

} // namespace quorate::testing
