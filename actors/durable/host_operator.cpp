// The part of `durable_host` that serves operators: their requests, and the log of calls.
#include "actors/durable/database.hpp"
#include "actors/durable/durable_host.hpp"
#include "actors/process/simulation_hooks.hpp"
#include "actors/sharding/calls/call_host.hpp"
#include "actors/sharding/sharding_host.hpp"

namespace quorate::api {

namespace {

template <class Request, class Handle>
void answer_operator(incoming_call& call, std::string_view message, const Handle& handle) {
  const auto request = durable::read_operator_request<Request>(message);
  const result<typename Request::reply> reply = request ? handle(*request) : request.error();
  if (!reply)
    return call.reply(reply.error());
  call.reply(durable::write_record(durable::reply_record{0, 0, durable::write_record(*reply)}));
}

} // namespace

/// Returns whether the call is answered. An authorized import goes on to its entity.
bool durable_host::serve_operator(incoming_call& call, std::string_view message,
                                  durable::caller_info& from) {
  using durable::check_import_request;
  using durable::history_request;
  const bool is_history = durable::is_request_of<history_request>(message);
  const bool is_import = durable::is_request_of<durable::import_request>(message);
  const bool is_listing = durable::is_request_of<durable::items_request>(message);
  if (!is_history && !is_listing && !is_import
      && !durable::is_request_of<check_import_request>(message))
    return false;
  const auto allowed = operators_.authorize(client{store_}, handlers_.set(), call, from,
                                            is_history || is_listing ? operator_access::read
                                                                     : operator_access::write);
  if (!allowed)
    call.reply(allowed.error());
  else if (is_import)
    from.caller = call.caller();
  else if (is_listing)
    answer_operator<durable::items_request>(call, message,
                                            [this](const auto& x) { return list_items(x); });
  else if (is_history)
    answer_operator<history_request>(call, message,
                                     [this](const auto& x) { return find_history(x); });
  else
    answer_operator<check_import_request>(call, message, [this](const auto& x) {
      return result<durable::checked_parts>{handlers_.check_import(x)};
    });
  return !allowed || !is_import;
}

result<durable::folder_page> durable_host::list_items(const durable::items_request& request) const {
  if (database_ == nullptr)
    return make_error(errc::precondition_failed, "The set's database was detached meanwhile.");
  return access_set(client{store_}, handlers_.set(), *database_, cluster_).list(request.query);
}

result<entity_history> durable_host::find_history(const durable::history_request& request) {
  std::unique_lock lock{mutex_};
  const auto found = engine_.find_calls(request.key, request.limit);
  lock.unlock();
  if (!found)
    return found.error();
  auto out = durable::to_entity_history(*found);
  out.owner = store_->sharding().shard_call_host()->process_name();
  return out;
}

void durable_host::log_calls(const std::vector<durable::shared_call_record>& calls,
                             std::uint64_t now_ms) {
  for (const auto& record : calls) {
    const auto call = durable::to_recorded_call(*record);
    auto line = problem_of_set(handlers_.set(), std::string{durable::key_of(*record)},
                               {errc::none, to_string(call)}, durable::traceparent_of(*record));
    if (active_simulation != nullptr && active_simulation->on_call)
      active_simulation->on_call(line.name, line.key, line.reason.message);
    line.message = call.message;
    line.is_call = true;
    if (logs_calls_)
      store_->sharding().problems().report(std::move(line), *callbacks_, now_ms);
  }
}

} // namespace quorate::api
