#include "actors/node/node_actor.hpp"

#include "actors/client/lease_signals.hpp"
#include "actors/framework/scheduling.hpp"
#include "actors/node/controller_actor.hpp"
#include "platform/process_memory.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <chrono>
#include <utility>

namespace quorate::actors {

namespace {

/// Ticks that are later show that the process stood still, or was overloaded.
constexpr std::uint64_t ticks_late_max = 2;
/// How often slow requests are looked for: that goes through all pending requests.
constexpr std::uint64_t check_requests_every_ms = 1'000;
/// For how long turn follows turn before the sockets have theirs.
constexpr std::uint64_t continued_us_max = 2'000;

std::uint64_t microseconds_of(caf::actor_clock::time_point time) {
  return static_cast<std::uint64_t>(time.time_since_epoch() / std::chrono::microseconds{1});
}

} // namespace

node_actor::node_actor(caf::actor_config& config, process shared, node_setup setup)
  : event_actor(config),
    process_(std::move(shared)),
    monitors_(*this),
    setup_(std::move(setup)),
    wants_tick_ms_(never),
    slow_(setup_.slow_request_ms) {
  setup_.options.consensus.has_paged_disk = setup_.storage.paged != nullptr;
  uses_sockets_ = setup_.network != nullptr && !has_manual_scheduler(system());
}

const char* node_actor::name() const {
  return "node";
}

// -- messages -------------------------------------------------------------------------------------

caf::behavior node_actor::make_behavior() {
  if (setup_.network != nullptr) // In a local cluster, many nodes share one storage actor.
    monitors_.add(process_.storage, [this](const caf::error& why) {
      quit(why); // Without its storage the node would wait for ever.
    });
  send(process_.storage,
       open_store{setup_.storage, driver::driver::paging_options(setup_.options)});
  set_default_handler(caf::skip); // Requests wait in the mailbox until the storage is open.
  return {
    [this](store_opened& found) { start(found); },
    [](diagnostics_request) {
      node_diagnostics out;
      out.waits_for = make_error(
        errc::deadline_exceeded,
        "The node is still opening its storage: the disk may be slow, or another process may "
        "still hold the data directory.");
      return out;
    },
    [this](actor_ended& x) { monitors_.handle_exit(x); },
  };
}

caf::behavior node_actor::running() {
  return {
    // -- time and disk
    [this](tick) { on_tick(); },
    [this](const storage::persisted& x) {
      driver_->on_persisted(x);
      flush_soon();
    },
    [this](const storage::room_changed& x) {
      disk_waits_for_ = x.why;
      driver_->on_disk_space_changed(x.room);
      send_notices(); // The next change may arrive before the flush.
      flush_soon();
    },
    [this](kv::chunk_read_result& found) {
      driver_->on_chunk_read(std::move(found));
      flush_soon();
    },
    [this](storage::io_result& completed) {
      driver_->on_io_result(std::move(completed));
      flush_soon();
    },
    [this](reopen) { reopen_storage(); },
    [this](store_opened& found) { storage_reopened(found); },
    // -- other nodes
    [this](node_mail& mail) {
      if (driver::wait_reason::is_register_or_join_reply(mail))
        waits_.record_peer_reply(mail);
      contacts_.on_message_received(mail);
      driver_->receive(std::move(mail));
      flush_soon();
    },
    [this](peer_found& peer) { peers_[std::move(peer.address)] = std::move(peer.node); },
    [this](const peer_closed& peer) {
      peers_.erase(peer.address);
      if (!peer.died)
        return; // The process didn't die: the core's own timers judge silence.
      driver_->on_peer_down(peer.address);
      flush_soon();
    },
    // -- its controller
    [this](const controller_outputs& x) {
      for (const auto& output : x.outputs)
        driver_->on_controller_output(output);
      flush_soon();
    },
    // -- callers
    [this](client_requests& requests) { handle(requests); },
    [this](watch_requests& requests) { handle(requests); },
    [this](membership::provision_request& what) { return handle(std::move(what)); },
    [this](membership::forced_provision_request& what) { return handle(std::move(what)); },
    [this](ops::joined_request what) { return handle(what); },
    [this](const forwarding_question& x) {
      return forwarding_decision{driver_->check_forwarding_target(x.to, x.role)};
    },
    [this](ops::status_request) { return status(); },
    [this](diagnostics_request) { return troubles(); },
    [this](nodes_table_request) { return nodes_table_reply{driver_->applied_nodes_config()}; },
    // -- its end, and the tasks of its leader
    [this](stop_node& x) { stop(x); },
    [this](attach_leader_task) { attach(caf::actor_cast<caf::actor>(current_sender())); },
    // -- itself
    [this](flush) { act(); },
    [this](alarm) { on_round_alarm(); },
    [this](actor_ended& x) { monitors_.handle_exit(x); },
  };
}

void node_actor::start(store_opened& found) {
  if (!open(found))
    return;
  send(process_.hub, node_up{setup_.options.address});
  for (auto& task : std::exchange(setup_.tasks, {}))
    attach(std::move(task));
  set_default_handler(caf::print_and_drop);
  become(running());
  flush_soon();
}

/// Starts the driver on the recovered state, or a halted one that says why there is none. False:
/// neither works, and the actor ends.
bool node_actor::open(store_opened& found) {
  if (found.failure.code != errc::none)
    found.content.damage = found.failure;
  ticked_ms_ = process_.now_ms(clock());
  const auto begin = [&](storage::recovered on) {
    return driver::driver::start(setup_.options, std::move(on), base::random{setup_.seed++},
                                 ticked_ms_, std::move(found.archive),
                                 std::exchange(found.omitted, {}));
  };
  auto started = begin(std::move(found.content));
  if (!started) { // The storage is another node's, for example. Halt as with a damaged one.
    storage::recovered unusable;
    unusable.damage = started.error();
    started = begin(std::move(unusable));
  }
  if (!started) { // The reason goes to the actors that monitor the node.
    quit(caf::make_error(caf::sec::runtime_error, to_string(started.error())));
    return false;
  }
  driver_ = std::move(started).value();
  driver_->set_wall_clock(unix_time_ms());
  if (const auto* core = driver_->raft_core())
    audit_.set_startup_commit_index(core->current_status().commit);
  disk_waits_for_ = {};
  own_hello_cluster_.reset();
  update_own_hello();
  reopens_storage_ = storage::reopen_policy::is_transient(found.failure.code);
  if (reopens_storage_)
    delayed_send(this, std::chrono::milliseconds{reopening_.next_backoff_ms()}, reopen{});
  return true;
}

void node_actor::reopen_storage() {
  if (driver_->stopping())
    return;
  send(process_.storage, close_store{setup_.storage.content.get()});
  send(process_.storage,
       open_store{setup_.storage, driver::driver::paging_options(setup_.options)});
}

void node_actor::storage_reopened(store_opened& found) {
  if (driver_->stopping())
    return;
  act(); // Answer what came meanwhile before that driver ends.
  if (open(found))
    flush_soon();
}

/// Ticks that piled up while the processor was elsewhere count as one: a node that was held up must
/// not believe that the others were silent for so long. A tick that was requested for a time comes
/// alone.
void node_actor::on_tick() {
  const auto now_ms = process_.now_ms(clock());
  if (wants_tick_ms_ != 0)
    wants_tick_ms_ = never;
  else if (now_ms - ticked_ms_ < setup_.options.tick_ms / 2)
    return;
  const auto late_ms = ticks_late_max * setup_.options.tick_ms;
  const bool had_ticks = requests_checked_ms_ != 0
                         && ticked_ms_ - requests_checked_ms_ < check_requests_every_ms + late_ms;
  if (had_ticks && now_ms - ticked_ms_ > late_ms)
    stood_still_ms_ = ticked_ms_ + setup_.options.tick_ms;
  ticked_ms_ = now_ms;
  if (driver_->pending_restoration() != nullptr && setup_.network != nullptr)
    for (const auto& [address, failure] : setup_.network->links->get())
      driver_->on_handshake_refused(address, failure);
  if (setup_.network != nullptr) {
    auto client_url = setup_.network->protocols->location_of("etcd");
    driver_->set_archive_wanted(!client_url.empty());
    driver_->set_client_url(std::move(client_url));
  }
  driver_->set_wall_clock(unix_time_ms());
  report_resident_memory();
  driver_->tick(now_ms);
  audit_.tick(now_ms);
  if (slow_.is_enabled() && driver_->raft_core() != nullptr)
    check_slow_requests(now_ms);
  flush_soon();
}

void node_actor::report_resident_memory() {
  constexpr std::uint64_t measurement_interval_ms = 10;
  if (!setup_.measures_memory || !driver_->needs_resident_memory())
    return;
  if (driver_->state_machine()->store().is_defragmenting())
    platform::flush_allocator_cache();
  const auto now_ms = process_.now_ms(clock());
  if (now_ms - memory_measured_ms_ < measurement_interval_ms)
    return;
  memory_measured_ms_ = now_ms;
  driver_->set_resident_memory(platform::resident_memory_bytes().value_or(UINT64_MAX));
}

void node_actor::check_slow_requests(std::uint64_t now_ms) {
  slow_.tick(driver_->raft_core()->current_status(), now_ms);
  if (now_ms - requests_checked_ms_ < check_requests_every_ms)
    return;
  requests_checked_ms_ = now_ms;
  if (const auto* oldest = callers_.longest_watched())
    slow_.check_oldest_pending(*oldest, now_ms);
}

// -- effects --------------------------------------------------------------------------------------

void node_actor::flush_soon() {
  if (flushes_soon_)
    return;
  if (driver_->stopped() && !driver_->has_effects() && replies_.empty())
    return quit(caf::exit_reason::user_shutdown);
  if (!driver_->has_effects() && replies_.empty())
    return follow_role(); // There are no effects, but the next tick may be due at another time.
  flushes_soon_ = true;
  send(this, flush{});
}

void node_actor::act() {
  flushes_soon_ = false;
  stood_still_ms_ = 0;
  report_resident_memory();
  if (uses_sockets_) {
    const auto now_us = microseconds_of(clock().now());
    continued_since_us_ = continued_since_us_.value_or(now_us);
    driver_->set_round_clock(now_us);
  }
  auto todo = driver_->take_effects();
  publish_term();                              // Before any answer of that term.
  publish_witness(driver_->current_witness()); // Before any vote.
  for (auto& mail : todo.messages)
    send_mail(std::move(mail));
  for (const auto& batch : todo.writes)
    if (!batch.entries.empty())
      slow_.on_log_submitted_to_disk(batch.entries.back().index);
  if (!todo.writes.empty())
    send(process_.storage, write_store{setup_.storage.content.get(), std::move(todo.writes)});
  if (!todo.archive_requests.empty())
    send(process_.storage,
         archive_orders{setup_.storage.content.get(), std::move(todo.archive_requests)});
  if (!todo.io_requests.empty())
    send(process_.storage, io_requests{setup_.storage.content.get(), std::move(todo.io_requests)});
  follow_role();
  if (!todo.controller_inputs.empty() && controller_)
    send(controller_, controller_inputs{std::move(todo.controller_inputs)});
  // Send these before the answers: a client that subscribes after its answer gets no older
  // transition.
  const auto version = driver_->applied_config_version();
  if (std::exchange(reported_version_, version) < version || !todo.membership_transitions.empty())
    send(process_.subscription,
         transitions_applied{std::move(todo.membership_transitions), version});
  audit_.tick(process_.now_ms(clock()));
  for (const auto& change : todo.auth_changes)
    audit_.record_if_auditable(change);
  const auto now = clock().now();
  for (auto& reply : todo.replies) {
    if (reply.read_lease_expiry_ms != 0)
      driver::fail_if_read_lease_expired(reply, process_.now_ms(clock()));
    answer(std::move(reply), now);
  }
  replies_.send_batches(*this);
  send_watch_replies(std::move(todo.watch_updates));
  if (auto news = refusals_.select_for_reporting(todo.membership_refusals,
                                                 process_.now_ms(clock()));
      !news.empty())
    send(process_.subscription, refusals_reported{std::move(news)});
  notify_tasks();
  update_own_hello();
  set_round_alarm(microseconds_of(now));
  if (driver_->stopped())
    quit(caf::exit_reason::user_shutdown);
  else if (driver_->has_pending_work())
    continue_soon();
  else
    continued_since_us_.reset();
}

/// The multiplexer polls no socket and no timer while any of its actors has a message. So long work
/// pauses regularly until after the next poll, and no other message resumes the work earlier.
void node_actor::continue_soon() {
  if (!uses_sockets_ || microseconds_of(clock().now()) - *continued_since_us_ < continued_us_max)
    return flush_soon();
  continued_since_us_.reset();
  flushes_soon_ = true;
  send(process_.ticker, request_flush{});
}

void node_actor::set_round_alarm(std::uint64_t now_us) {
  const auto due_us = driver_->round_due_us();
  if (!due_us || (round_alarm_us_ && *round_alarm_us_ <= *due_us))
    return;
  round_alarm_us_ = due_us;
  delayed_send(this, std::chrono::microseconds{*due_us - std::min(*due_us, now_us)}, alarm{});
}

void node_actor::on_round_alarm() {
  round_alarm_us_.reset();
  if (driver_->round_due_us() && !flushes_soon_)
    act();
}

/// The first mail to an address goes through the hub, which answers by the handle. The next mail
/// may overtake it.
void node_actor::send_mail(node_mail mail) {
  contacts_.on_message_sent(*driver_, mail);
  const auto known = peers_.find(mail.to);
  send(known != peers_.end() ? known->second : process_.hub, std::move(mail));
}

/// A node with a log has a controller, and gets every tick; any other gets the next that it needs.
void node_actor::follow_role() {
  send_notices();
  const bool has_log = driver_->raft_core() != nullptr;
  if (const auto due_ms = driver_->next_tick_due_ms(); due_ms != wants_tick_ms_) {
    wants_tick_ms_ = due_ms;
    send(process_.ticker, request_ticks{due_ms});
  }
  if (has_log && !controller_) {
    controller_ = spawn<controller_actor, caf::linked>(this, setup_.controller);
    process_.alive.add(controller_);
  } else if (!has_log && controller_) {
    unlink_from(controller_);
    send(controller_, dismissed{});
    controller_ = nullptr;
  }
}

// -- its end, and the tasks of its leader ---------------------------------------------------------

void node_actor::stop(stop_node& x) {
  stops_.push_back(std::move(x));
  driver_->stop();
  notify_tasks(); // Tasks end before another node is asked to lead.
  flush_soon();
}

void node_actor::attach(caf::actor task) {
  monitors_.add(task, [this, id = task.id()](const caf::error&) {
    tasks_.erase(std::remove_if(tasks_.begin(), tasks_.end(),
                                [id](const caf::actor& each) { return each.id() == id; }),
                 tasks_.end());
  });
  send(task, leadership_changed{notified_term_});
  tasks_.push_back(std::move(task));
}

void node_actor::notify_tasks() {
  const auto now = driver_->leading_term();
  if (std::exchange(notified_term_, now) == now)
    return;
  for (const auto& task : tasks_)
    send(task, leadership_changed{now});
}

void node_actor::publish_term() {
  if (const auto* core = driver_->raft_core(); core != nullptr && setup_.network != nullptr)
    setup_.network->local_term->store(core->current_status().current_term,
                                      std::memory_order_relaxed);
}

void node_actor::publish_witness(const raft::read_witness& witness) {
  if (process_.witness == nullptr || witness == published_witness_)
    return;
  published_witness_ = witness;
  process_.witness->store(witness);
}

void node_actor::update_own_hello() {
  const auto now = driver_->advertised_cluster();
  if (setup_.network == nullptr || own_hello_cluster_ == now)
    return;
  own_hello_cluster_ = now;
  setup_.network->own_hello->set_identity(driver_->identity().storage, driver_->boot(), now);
}

void node_actor::on_exit() {
  publish_witness({}); // Before the next node on this disk can vote.
  for (auto& caller : callers_.take_all())
    if (caller.promise.pending())
      caller.promise.deliver(caf::make_error(caf::sec::request_receiver_down));
  for (const auto& task : std::exchange(tasks_, {}))
    send(task, leadership_changed{});
  peers_.clear();
  controller_ = nullptr;
  // Tell the hub before the storage: else it could take the next node on this disk for this one.
  send(process_.ticker, stop_ticks{});
  send(process_.hub, node_down{setup_.options.address});
  send(process_.storage, close_store{setup_.storage.content.get()});
  setup_.storage = disk{};
  process_ = process{};
  const auto stop_outcome = driver_ != nullptr ? driver_->shutdown_outcome() : result<void>{};
  for (const auto& stop : std::exchange(stops_, {}))
    if (stop.done)
      stop.done(stop_outcome);
}

} // namespace quorate::actors
