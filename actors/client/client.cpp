// The public client: calls in, answers of the client's actor out.
#include "quorate/client.hpp"

#include "messages/kv.hpp"
#include "actors/client/replies.hpp"
#include "actors/process/callbacks/user_callbacks.hpp"
#include "actors/process/facade.hpp"

#include <functional>
#include <string>
#include <utility>
#include <variant>

namespace quorate {

namespace {

kv::precondition to_message(condition pre) {
  switch (pre.what()) {
  case condition::kind::absent:
    return {kv::condition::absent, {}};
  case condition::kind::matches:
    return {kv::condition::matches, pre.expected()};
  case condition::kind::any:
    break;
  }
  return {};
}

kv::consistency to_message(read_level level) {
  return level == read_level::local ? kv::consistency::local : kv::consistency::linearizable;
}

result<revision> to_revision(client_side::client_reply from) {
  if (auto* unanswered = std::get_if<error>(&from))
    return std::move(*unanswered);
  const auto* written = std::get_if<kv::write_result>(&from);
  if (written == nullptr)
    return unexpected_reply_error();
  if (written->outcome == errc::none)
    return written->at;
  if (written->outcome != errc::precondition_failed)
    return make_error(written->outcome);
  auto failed = make_error(written->outcome,
                           written->current
                             ? "the key's revision is " + std::to_string(written->at.value)
                             : std::string{"the key has no value."});
  failed.at = written->at;
  return failed;
}

result<std::optional<versioned_value>> to_value(client_side::client_reply from) {
  if (auto* failed = std::get_if<error>(&from))
    return std::move(*failed);
  auto* found = std::get_if<kv::read_result>(&from);
  if (found == nullptr)
    return unexpected_reply_error();
  std::optional<versioned_value> out;
  if (found->value)
    out = versioned_value{std::string{found->value->view()}, found->at};
  return out;
}

} // namespace

client::client(std::shared_ptr<state> from) : state_(std::move(from)) {
  // nop
}

client client::on_behalf_of(principal who) const {
  return client{std::make_shared<state>(state_, std::move(who), state_->handle().limits())};
}

client client::with_limits(call_limits limits) const {
  return client{std::make_shared<state>(state_, state_->handle().identity(), std::move(limits))};
}

// -- put ------------------------------------------------------------------------------------------

void client::put(std::string key, std::string value, condition pre, callback<revision> done) {
  state_->handle().submit(kv::put{std::move(key), std::move(value), to_message(pre)},
                          api::make_reply_callback(std::move(done), to_revision));
}

std::future<result<revision>> client::async_put(std::string key, std::string value, condition pre) {
  return api::call_async<revision>(
    [&](auto done) { put(std::move(key), std::move(value), pre, std::move(done)); });
}

result<revision> client::put(std::string key, std::string value, condition pre) {
  if (auto may = api::check_may_block(); !may)
    return may.error();
  return async_put(std::move(key), std::move(value), pre).get();
}

// -- get ------------------------------------------------------------------------------------------

void client::get(std::string key, read_level level, callback<std::optional<versioned_value>> done) {
  state_->handle().submit(kv::read_request{std::move(key), to_message(level)},
                          api::make_reply_callback(std::move(done), to_value));
}

std::future<result<std::optional<versioned_value>>> client::async_get(std::string key,
                                                                      read_level level) {
  return api::call_async<std::optional<versioned_value>>(
    [&](auto done) { get(std::move(key), level, std::move(done)); });
}

result<std::optional<versioned_value>> client::get(std::string key, read_level level) {
  if (auto may = api::check_may_block(); !may)
    return may.error();
  return async_get(std::move(key), level).get();
}

// -- erase ----------------------------------------------------------------------------------------

void client::erase(std::string key, condition pre, callback<revision> done) {
  state_->handle().submit(kv::erase{std::move(key), to_message(pre)},
                          api::make_reply_callback(std::move(done), to_revision));
}

std::future<result<revision>> client::async_erase(std::string key, condition pre) {
  return api::call_async<revision>([&](auto done) { erase(std::move(key), pre, std::move(done)); });
}

result<revision> client::erase(std::string key, condition pre) {
  if (auto may = api::check_may_block(); !may)
    return may.error();
  return async_erase(std::move(key), pre).get();
}

} // namespace quorate
