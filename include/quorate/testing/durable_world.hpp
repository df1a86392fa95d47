// Tests a whole `durable_service` without a cluster, threads or real time: its sets, indexes,
// workers, hooks and operations. Link `quorate::service`.
//
//   quorate::testing::durable_world world{make_service()};
//   world.call(log_in{"ada", "secret"});
//   world.request(orders["17"], place{});
//   world.advance(std::chrono::hours{24});
//   EXPECT_EQ(world.state(orders, "17")->status, phase::shipped);
#pragma once

#include <quorate/service/durable_service.hpp>
#include <quorate/testing/durable_testbed.hpp>

#include <map>
#include <string>

namespace quorate::testing {

/// A job runs once the entities are idle, and a failed job is retried at its time. While an
/// operation, a hook or a worker waits for an entity, the clock advances.
class durable_world : public durable_testbed {
public:
  /// `options` has the values for `durable_service::configure`; the others have their defaults.
  /// The database is ignored. Aborts the process with the error for which the service wouldn't
  /// start.
  explicit durable_world(service::durable_service service,
                         std::map<std::string, std::string> options = {});
  durable_world(durable_world&&) = delete;
  durable_world& operator=(durable_world&&) = delete;
  ~durable_world() = default;

  /// Calls an operation through the service's hooks, with the `cookies` and these headers. Without
  /// `authenticate`, the caller is that of `set_caller`.
  template <class Message>
  result<reply_to<Message>> call(const Message& message, web::headers headers = {}) {
    return quorate::detail::read_reply<reply_to<Message>>(
      run_operation(quorate::detail::description_of<Message>(),
                    quorate::detail::write_message(message), std::move(headers)));
  }
  /// Like `request`, but passes the hooks as `call` does. The message needn't be exposed.
  template <class Message, class... Listed>
  result<reply_to<Message>> call(const entity_ref<Listed...>& receiver, const Message& message,
                                 web::headers headers = {}) {
    auto options = admit(receiver.set, receiver.key, quorate::detail::description_of<Message>(),
                         headers);
    return options ? client_.request(receiver, message, *options) : options.error();
  }

  /// The cookies that operations have set, by name. They expire only by a `max_age` of zero.
  std::map<std::string, std::string> cookies;

private:
  result<request_options> admit(std::string_view set, std::string_view key,
                                const quorate::detail::type_description& message,
                                web::headers& headers);
  result<std::string> run_operation(const quorate::detail::type_description& type,
                                    const result<std::string>& message, web::headers headers);

  service::durable_service service_;
  service::service_client client_;
};

} // namespace quorate::testing
