#include "quorate/testing/durable_world.hpp"

#include "service/durable/client_state.hpp"
#include "service/durable/operation_route.hpp"
#include "service/json_api/responses.hpp"

#include <quorate/internal/durable.hpp>

#include <algorithm>
#include <ranges>
#include <stdexcept>
#include <utility>

namespace quorate::testing {

namespace {

/// The sets of a testbed, which must outlive the client's calls.
class tested_sets final : public service::service_client::state {
public:
  explicit tested_sets(durable_testbed& sets) noexcept : sets_(sets) {
    // nop
  }

  quorate::client client() const override {
    throw std::logic_error{"A durable_world has no cluster, and so no client of the store."};
  }
  void send(std::string_view set, std::string key, const detail::request_type& type,
            result<std::string> message, const request_options& options,
            quorate::client::callback<std::string> done) const override {
    sets_.begin_request(set, key, type, message, options, std::move(done));
  }
  std::vector<result<std::string>> send_to_all(std::string_view set,
                                               const std::vector<std::string>& keys,
                                               const detail::request_type& type,
                                               const result<std::string>& message,
                                               const request_options& options) const override {
    const auto begin = [&](const std::string& key) {
      return sets_.begin_request(set, key, type, message, options);
    };
    const auto await = [this](const auto& outcome) { return sets_.await(outcome); };
    return keys | std::views::transform(begin) | std::ranges::to<std::vector>()
           | std::views::transform(await) | std::ranges::to<std::vector>();
  }
  result<detail::index_entries> list_entries(const detail::index_bounds& range,
                                             const page_options& options) const override {
    return sets_.list_entries(range, options);
  }
  void post_failure(error failure, std::function<void(error)> done) const override {
    done(std::move(failure));
  }

private:
  durable_testbed& sets_;
};

} // namespace

durable_world::durable_world(service::durable_service service,
                             std::map<std::string, std::string> options)
  : service_(std::move(service)),
    client_(std::make_shared<tested_sets>(*this)) {
  for (const auto& [declared, apply] : service_.options_)
    options.try_emplace(declared.name, declared.preset);
  if (options.size() != service_.options_.size())
    abort_with(make_error(errc::invalid_argument, "The service lacks one of the given options."));
  service_.open_database_ = nullptr;
  service_.apply_options(options).value();
  service::describe_operations(service_.operations_,
                               service_.pages_ | std::views::keys | std::ranges::to<std::vector>())
    .value();
  for (const auto& set : service_.sets_)
    add_set(set.name, set.program, set.options);
  for (const auto& worker : service_.workers_)
    add_worker(worker.queue, worker.handlers(client_), worker.options);
}

/// Adds the cookies to `headers`, and returns the options with the caller and the idempotency key.
result<request_options> durable_world::admit(std::string_view set, std::string_view key,
                                             const detail::type_description& message,
                                             web::headers& headers) {
  for (const auto& [name, value] : cookies)
    headers.emplace_back("Cookie", (name + '=').append(value));
  const auto name = name_of_message(message);
  service::entity_request request{set, key, name, headers, {}};
  const auto verified = service_.authenticator_ ? service_.authenticator_(request, client_)
                                                : caller();
  if (!verified)
    return service::to_denial(verified.error());
  request.caller = *verified;
  if (const auto admitted = service_.authorizer_ ? service_.authorizer_(request, client_)
                                                 : result<void>{};
      !admitted)
    return service::to_denial(admitted.error());
  request_options out{std::string{request.header("Idempotency-Key")}};
  out.caller = *verified;
  out.port.source = detail::request_source::own_port;
  return out;
}

result<std::string> durable_world::run_operation(const detail::type_description& type,
                                                 const result<std::string>& message,
                                                 web::headers headers) {
  const auto name = name_of_message(type);
  const auto found = std::ranges::find_if(service_.operations_, [&type](const auto& x) {
    return x.message.description->tag == type.tag;
  });
  if (found == service_.operations_.end())
    return make_error(errc::invalid_argument, "The service has no operation '" + name + "'.");
  const auto admitted = message ? admit(service::operations_set, {}, type, headers)
                                : message.error();
  if (!admitted)
    return admitted.error();
  const service::entity_request http{service::operations_set, {}, name, headers, {}, {}, {},
                                     admitted->caller};
  service::operation_call call{http, client_, {}};
  auto reply = service::run_operation(*found, call, *message);
  if (!reply && reply.error().code == errc::handler_failed)
    add_problem(reply.error());
  if (!reply)
    return reply;
  for (const auto& cookie : *call.cookies()) {
    const auto value = cookie.find('=') + 1;
    const auto cookie_name = cookie.substr(0, value - 1);
    if (cookie.contains("; Max-Age=0"))
      cookies.erase(cookie_name);
    else
      cookies[cookie_name] = cookie.substr(value, cookie.find(';') - value);
  }
  return reply;
}

} // namespace quorate::testing
