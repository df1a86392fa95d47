#include "actors/durable/test_set.hpp"

#include "actors/durable/durable_entities.hpp"
#include "actors/durable/durable_host.hpp"
#include "actors/durable/items.hpp"
#include "actors/queues/queue_requests.hpp"
#include "runtime/durable/edits.hpp"
#include "runtime/durable/request_retry.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <utility>

namespace quorate::api {

namespace {

durable_options with_one_shard(durable_options options) {
  options.shards.count = 1;
  options.database = nullptr;
  return options;
}

} // namespace

test_set::test_set(test_context& context, const std::string& name, detail::durable_program program,
                   const durable_options& options)
  : context_(context),
    handlers_(name, std::move(program)),
    engine_(engine_options_of(handlers_, with_one_shard(options)),
            base::random{++context.last_number}) {
  handlers_.use_local_types().value();
  if (const auto valid = check_durable_options(options); !valid)
    context_.problems.push_back(valid.error());
  on_time();
  engine_.acquire(0, context_.store.write(
                       {{}, {txns::put(sharding::shard_keys{name}.ownership_key(0), "test")}, {}}));
}

durable::waiter_id test_set::request(const std::string& key, const detail::request_type& type,
                                     const std::string& message, const request_options& options,
                                     client::callback<std::string> done) {
  const auto& id = options.only_reads ? std::string{} : options.idempotency_key;
  const auto timeout_ms = clamp_job_duration_ms(options.timeout);
  const durable::waiter_id waiter{context_.now.wall_ms, ++context_.last_number};
  context_.wait_ends_ms.insert(context_.now.wall_ms + timeout_ms);
  attempt(
    {key,
     &type,
     {{id, id.empty() ? message : local_type_of(type.message).canonical(message)},
      timeout_ms != 0 ? waiter : durable::waiter_id{},
      options.only_reads},
     waiter,
     {options.caller, options.port},
     context_.now.steady_ms + std::max<std::uint64_t>(timeout_ms, 1) + durable::wait_margin_ms,
     std::move(done)});
  return waiter;
}

void test_set::attempt(pending_call pending) {
  const durable::request_types types{local_type_of(pending.type->message),
                                     local_type_of(pending.type->reply)};
  auto accepted = handlers_.accept(pending.content, types.full, pending.form, pending.from);
  if (!accepted)
    return finish(pending, context_.problems.emplace_back(accepted.error()));
  const durable::call_id call{++context_.last_number};
  const auto& sent = requests_.emplace(call, std::move(pending)).first->second;
  engine_.request(call, sent.key, std::move(*accepted), sent.deadline_ms);
}

void test_set::on_reply(durable::call_id call, const result<shared_bytes>& stored) {
  auto pending = std::move(requests_.extract(call).mapped());
  auto& content = pending.content;
  if (const auto key = stored ? durable::read_deferral(stored->view()) : std::nullopt) {
    content = {{std::string{*key}, content.request.message}, pending.waiter, false, true};
    return attempt(std::move(pending));
  }
  if (!stored && content.awaits_reply)
    return finish(
      pending, durable::unfinished_request_error(content.request.idempotency_key, stored.error()));
  finish(pending,
         to_local_reply(local_type_of(pending.type->reply),
                        stored ? handlers_.messages().reply_in(pending.form, stored->view())
                               : stored.error()));
}

void test_set::finish(pending_call& pending, result<std::string> outcome) {
  context_.completions.emplace_back(
    [done = std::move(pending.done), reply = std::move(outcome)] { done(reply); });
}

void test_set::on_created(const std::vector<kv::record>& created) {
  for (const auto& record : created)
    for (const auto& watch : watches_)
      if (kv::in_range(watch.keys, record.key))
        engine_.on_watch(watch.id, kv::watch_batch{watch.id, {{false, record, {}}}});
}

durable::handler_result test_set::run_handler(durable::invocation input) {
  input.has_seeded_random = true;
  try {
    auto out = handlers_.run(input);
    if (out.wait_delay_ms)
      context_.wait_ends_ms.insert(context_.now.wall_ms + *out.wait_delay_ms);
    return out;
  } catch (...) { // `run` catches only a `std::exception`.
    return {make_error(errc::handler_failed)};
  }
}

bool test_set::step() {
  while (const auto next = engine_.next_invocation())
    engine_.finished(next->activation, run_handler(*next));
  auto effects = engine_.take_effects();
  for (const auto& [call, reply] : effects.replies)
    on_reply(call, reply);
  for (const auto& call : effects.committed_calls)
    context_.log.append_range(call->log);
  for (auto& each : effects.problems)
    if (!each.key.empty() || each.reason.code != errc::key_absent) // No set records its types.
      context_.problems.push_back(std::move(each.reason));
  watches_.append_range(effects.opened_watches);
  for (const auto& [id, request] : effects.requests)
    engine_.on_reply(id, context_.store.serve(request));
  return !effects.requests.empty() || !effects.replies.empty() || engine_.has_runnable();
}

std::vector<durable_item> test_set::items(durable_item_kind kind, const std::string& key) const {
  const durable::set_keys keys{handlers_.set()};
  const auto listed = folder_of(kind);
  return items_in(context_.store.read(durable::range_of(keys, listed, key)), keys, listed,
                  [this](std::string_view stored) { return handlers_.layout_of(stored); });
}

} // namespace quorate::api
