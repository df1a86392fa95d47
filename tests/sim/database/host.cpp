#include "tests/sim/database/host.hpp"

#include "runtime/base/text/hex.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>

namespace quorate::sim {

database_host::database_host(simulated_stores& stores, const failure_rates& rates,
                             std::string process_name, const durable::engine_options& settings,
                             base::random rng)
  : name(std::move(process_name)),
    options(settings),
    stores_(stores),
    rates_(rates),
    store_epoch_(stores.store_epoch),
    rng_(rng),
    engine_(settings, rng.fork(1)) {
  // nop
}

template <class Event>
void database_host::update(Event event) {
  if (!is_alive)
    return;
  const auto now_ms = stores_.time.now() / 1'000;
  engine_.set_time({now_ms, now_ms});
  event();
  do {
    while (const auto next = engine_.next_invocation())
      run_handler(*next);
    perform(engine_.take_effects());
  } while (engine_.has_runnable());
  require(engine_.due_ms() > now_ms, "an engine does what is due", name);
  set_timer();
}

void database_host::set_timer() {
  if (engine_.due_ms() >= timer_ms_)
    return;
  timer_ms_ = engine_.due_ms();
  stores_.time.at(ms(timer_ms_), [this, fired_ms = timer_ms_] {
    if (timer_ms_ == fired_ms)
      update([this] { timer_ms_ = durable::never; });
  });
}

void database_host::acquire(std::uint32_t shard, revision token) {
  if (token < tokens[shard])
    return;
  tokens[shard] = token;
  update([&] { engine_.acquire(shard, token); });
}

void database_host::release(std::uint32_t shard, revision token) {
  if (const auto owned = tokens.find(shard); owned != tokens.end() && owned->second == token) {
    tokens.erase(owned);
    update([&] { engine_.release(shard); });
  }
}

void database_host::request(const std::string& entity, action kind) {
  const auto is_same = [&](const auto& x) { return x.second == entity; };
  const sharding::shard_layout layout{options.shard_count, shard_hash::mixed};
  if (tokens.count(layout.shard_of(entity)) == 0
      || std::any_of(requests_.begin(), requests_.end(), is_same))
    return;
  const durable::call_id call{++last_call_};
  requests_.emplace(call, entity);
  update([&] {
    engine_.request(call, entity, {{}, std::string(1, static_cast<char>(kind))}, durable::never);
  });
}

void database_host::on_control(const kv::record& control) {
  stores_.time.after(ms(rng_.below(rng_.chance(20) ? 300 : 10)), [this, control] {
    if (control_watch_)
      update([&] {
        engine_.on_watch(*control_watch_, kv::watch_batch{*control_watch_, {{false, control, {}}}});
      });
  });
}

void database_host::run_handler(const durable::invocation& input) {
  entity_image seen{std::string{input.state.view()}};
  for (const auto& each : *input.reminders)
    seen.reminders.emplace(each.reminder, each.due_ms);
  if (input.rows != nullptr && !input.rows->rows().empty())
    seen.row = input.rows->rows().begin()->second.view();
  const sharding::shard_layout layout{options.shard_count, shard_hash::mixed};
  const auto owner = stores_.find(
    sharding::shard_keys{options.set}.ownership_key(layout.shard_of(input.key)));
  if (owner.create_revision == input.token) {
    require(options.database || !stores_.attachment().uses_database(),
            "only a host with the database owns a shard of an attached set", name);
    if (outputs_[input.key] != std::pair{input.activation, seen})
      stores_.check_read(input.key, seen);
  }
  durable::handler_result out;
  out.passivates = rng_.chance(50);
  auto next = seen;
  if (input.is_reminder) {
    const auto fired = next.reminders.extract(std::string{input.message.view()});
    require(fired && fired.mapped() <= input.wall_ms, "only a due reminder fires", input.key);
    if (!stores_.find(stores_.keys.key(durable::folder::reminders, input.key)).mod_revision)
      stores_.hit("evicted reminder fired");
  }
  change(input.is_reminder ? (rng_.chance(50) ? action::read : action::write)
                           : static_cast<action>(input.message.view().front()),
         input, next, out);
  if (!(next == seen)) {
    const auto index = stores_.calls.size();
    out.jobs.push_back(
      {{},
       {txns::put(std::string{simulated_stores::journal_prefix} + base::fixed_hex(index, 8),
                  std::to_string(index))},
       {}});
    stores_.calls.push_back({input.key, std::move(seen), next});
    outputs_[input.key] = {input.activation, std::move(next)};
  }
  engine_.finished(input.activation, std::move(out));
}

/// Applies an action to both `image` and `out`.
void database_host::change(action kind, const durable::invocation& input, entity_image& image,
                           durable::handler_result& out) {
  const auto draw_value = [this] { return std::to_string(rng_.below(1'000'000'000)); };
  if (kind == action::erase) {
    image = {};
    out.erases = true;
  } else if (kind == action::remind) {
    const auto reminder = "r" + std::to_string(rng_.below(3));
    const auto delay_ms = rng_.chance(20) ? distant_ms : rng_.between(1, 15'000);
    const bool cancels = rng_.chance(30);
    out.reminders.push_back(
      cancels ? durable::reminder_cancellation(reminder)
              : durable::reminder_after(reminder, input.wall_ms, delay_ms, reminder));
    image.reminders.erase(reminder);
    if (!cancels)
      image.reminders.emplace(reminder, input.wall_ms + delay_ms);
  } else if (kind == action::write_row) {
    out.rows.puts.emplace(entity_image::row_key, image.row = draw_value());
  }
  if (kind == action::write || (kind != action::read && kind != action::erase && rng_.chance(30)))
    image.state = "s" + draw_value();
  out.state = image.state;
}

void database_host::perform(const durable::effects& effects) {
  for (const auto& [id, request] : effects.requests) {
    const auto reply = std::make_shared<durable::store_response>(make_error(errc::unreachable));
    stores_.submit(
      [this, reply, sent = request] {
        if (stores_.store_epoch == store_epoch_)
          *reply = stores_.execute(sent);
      },
      [this, reply, sent = id](bool has_failed) {
        update(
          [&] { engine_.on_reply(sent, has_failed ? make_error(errc::outcome_unknown) : *reply); });
      },
      rates_.store_percent);
  }
  for (const auto& [id, request] : effects.database_requests)
    submit(id, request);
  for (const auto& watch : effects.opened_watches)
    if (watch.keys.from == stores_.keys.control()) {
      control_watch_ = watch.id;
      if (const auto control = stores_.find(watch.keys.from);
          control.mod_revision >= watch.start_revision)
        on_control(control);
    }
  if (effects.requests_turn)
    stores_.time.after(ms(1), [this] { update([this] { engine_.grant_turn(); }); });
  for (const auto& [call, reply] : effects.replies) {
    const auto entity = requests_.extract(call).mapped();
    replies[entity] += reply ? 1 : 0;
    if (!reply && reply.error().code == errc::database_unavailable)
      stores_.hit("request refused");
  }
  for (const auto& each : effects.problems)
    stores_.log(" ", name, " reports: ", each.reason.message.substr(0, 110));
}

void database_host::submit(durable::request_id id, const durable::database_request& request) {
  if (!stores_.parts_rng && std::holds_alternative<durable::index_request>(request)) {
    // The recorded seeds of entities with only states rely on no delay being drawn here.
    stores_.time.after(
      0, [this, id] { update([&] { engine_.on_database_reply(id, durable::database_reply{}); }); });
    return;
  }
  const auto failure = make_error(errc::database_unavailable);
  const auto reply = std::make_shared<result<durable::database_reply>>(failure);
  const auto run = [this, request, failure,
                    epoch = stores_.connection_epoch]() -> result<durable::database_reply> {
    if (epoch != stores_.connection_epoch)
      return failure;
    // An attachment to the wrong database would make that database the right one.
    if (!wrong_database || std::holds_alternative<durable::bind_request>(request))
      return stores_.execute(request);
    return wrong_database->execute(request, 0);
  };
  // The pool repeats a request after a lost connection, whose server may still run the first copy.
  if (rates_.has_faults && std::holds_alternative<durable::export_request>(request)
      && rng_.chance(10))
    stores_.time.after(ms(rng_.below(4'000)), [this, run, server = stores_.server_number] {
      if (server != stores_.server_number)
        return;
      // The pool never repeats an export with refusals, so a refusal aborts the first copy.
      auto before = stores_.tables;
      if (const auto copy = run(); copy && !copy->refusals.empty())
        stores_.tables = std::move(before);
    });
  stores_.submit([reply, run] { *reply = run(); },
                 [this, reply, failure, id](bool has_failed) {
                   update([&] { engine_.on_database_reply(id, has_failed ? failure : *reply); });
                 },
                 rates_.database_percent);
}

} // namespace quorate::sim
