// How the world does what a driver wants done: the disk, the network, the callers, the controller.
#include "tests/sim/checks/question_checks.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/limit_client.hpp"
#include "tests/sim/cluster/world.hpp"
#include "tests/sim/runner/describe.hpp"

#include <algorithm>
#include <optional>
#include <utility>

namespace quorate::sim {

/// After every call of a driver: look at it, then do what it says.
void world::touch(process& p) {
  const auto held_until = p.node->round_due_us();
  if (conditions_.paces_rounds)
    p.node->set_round_clock(now());
  if (p.node->is_handing_over()) // The deadlines of the other phases start after this one.
    p.stop_asked_ms = local_ms(p);
  auto e = p.node->take_effects();
  if (const auto due = p.node->round_due_us(); due > now() && due != held_until)
    later(p, *due - now(), [this](process& x) { touch(x); });
  checks_.stepped(p, base::take_measured_work(), e);
  if (lines_.on())
    show(p);
  if (p.node->state_machine() != nullptr && p.node->state_machine()->has_partly_applied_entry())
    situations_.hit(situation::erasure_in_steps);
  if (p.node->halt_reason().code != errc::none && !std::exchange(p.seen_halted, true))
    lines_.line(now(), p.index, "halts", to_string(p.node->halt_reason()));
  perform(p, e);
  base::take_measured_work();
  if (p.running() && p.node->stopped())
    end_in_order(p);
  if (p.running() && p.node->has_pending_work())
    later(p, p.actor_draw.between(1, conditions_.work_step_max), [this](process& x) { touch(x); });
}

/// Whether the process lives on to do one more effect.
bool world::spend(process& p) {
  if (!p.effects_left)
    return true;
  if (*p.effects_left > 0) {
    --*p.effects_left;
    return true;
  }
  situations_.hit(situation::crash_between_effects);
  crash(p.index, false);
  return false;
}

/// Whether it has founded a cluster of its own beside the one that is watched.
bool world::is_foreign(const process& p) const {
  const auto& ours = ledger_.state().nodes().identity().cluster;
  const auto& its = p.node->identity().cluster;
  return ours && its && its != ours;
}

void world::perform(process& p, driver::effects& e) {
  // What it did until its departure counts, and so does the step that ends with it.
  if (!is_foreign(p) && !p.departed)
    checks_.observe(p, now());
  if (!p.departed && p.node->has_announced_shutdown())
    p.had_successor = p.core() != nullptr && has_successor(p);
  p.departed = p.node->has_announced_shutdown();
  require(p.node->is_active() || e.messages.empty(), "a halted node is silent", p.options.name);
  for (auto& batch : e.writes) {
    if (!spend(p))
      return;
    write(p, std::move(batch));
  }
  for (const auto& order : e.archive_requests) {
    if (!spend(p))
      return;
    archive(p, order);
  }
  for (const auto& request : e.io_requests) {
    if (!spend(p))
      return;
    execute(p, request);
  }
  for (auto& mail : e.messages) {
    if (!spend(p))
      return;
    const bool parting = std::holds_alternative<goodbye>(mail.message);
    require(parting || !p.said_goodbye, "a goodbye is a node's last word", p.options.name);
    p.said_goodbye = p.said_goodbye || parting;
    if (!is_foreign(p))
      checks_.sent(p, mail);
    mail.speaker = p.name;
    network_.send(std::move(mail));
  }
  for (auto& said : e.replies) {
    if (!spend(p))
      return;
    answer(p, std::move(said));
  }
  for (auto& news : e.watch_updates) {
    if (!spend(p))
      return;
    tell(p, std::move(news));
  }
  for (auto& input : e.controller_inputs) {
    if (!spend(p))
      return;
    to_controller(p, std::move(input));
  }
}

// -- disk -----------------------------------------------------------------------------------------------------------

void world::write(process& p, storage::write_batch batch) {
  if (p.options.consensus.has_paged_disk)
    p.files.resolve(batch);
  lines_.line(now(), p.index, "writes", [&] { return describe(batch); });
  if (!is_foreign(p))
    checks_.written(p, batch);
  if (watched())
    require_entries_fit_in_frame(batch.entries);
  if (batch.drop_log)
    situations_.hit(situation::log_retired);
  if (p.disk_failed)
    return; // Its node will hear of it, or has.
  if (p.disk_full) {
    situations_.hit(situation::disk_full);
    return storage_fails(p, "is full");
  }
  require(static_cast<bool>(p.disk.write(std::move(batch))), "a write is accepted", p.index);
  if (p.syncing)
    return; // It is gathered for the next sync.
  p.syncing = true;
  auto takes = p.disk_draw.between(conditions_.disk_min, conditions_.disk_max);
  if (now() < p.slow_until) {
    situations_.hit(situation::slow_sync);
    checks_.sync_delayed(p);
    takes += p.slower;
  }
  later(p, takes, [this](process& x) { sync(x); });
}

void world::archive(process& p, const kv::archive_io_request& order) {
  const auto read = p.archive.execute(order);
  if (!read)
    return;
  situations_.hit(situation::chunk_read);
  later(p, p.disk_draw.between(conditions_.disk_min, conditions_.disk_max),
        [this, found = *read](process& x) {
          x.node->on_chunk_read(found);
          touch(x);
        });
}

namespace {

/// Records that the node has tried to append to a snapshot file of its own.
void track_snapshot_backoff(process& p, std::uint64_t file, bool has_failed) {
  const auto* state = p.node->state_machine();
  if (state == nullptr)
    return;
  auto& all = p.snapshot_backoffs;
  if (!all.empty() && all.back().last == snapshot_backoff::unfinished) {
    if (all.back().file == file)
      return;
    all.back().last = state->applied().index;
  }
  if (has_failed)
    all.push_back({file, state->applied().index});
}

} // namespace

void world::execute(process& p, const storage::io_request& request) {
  const auto* piece = std::get_if<storage::append_piece>(&request.operation);
  // Only a few operations are reads for a transfer, so those fail more often.
  const auto* read = std::get_if<storage::read_piece>(&request.operation);
  const std::uint64_t odds = read != nullptr && !read->is_for_loading ? 400 : 1'000;
  auto fault = storage::io_fault_of(
    p.disk_draw.below(odds) < conditions_.file_fault_permille ? p.disk_draw.between(1, 3) : 0);
  if (piece != nullptr
      && (conditions_.refuses_files
          || (p.disk.room() == disk_room::none && p.disk_draw.chance(50))))
    fault = storage::io_fault::transient;
  auto done = p.files.execute(request, fault);
  if (piece != nullptr && done.failure.code != errc::none)
    situations_.hit(situation::snapshot_file_refused);
  if (piece != nullptr && !piece->is_received)
    track_snapshot_backoff(p, piece->file, done.failure.code != errc::none);
  if (fault == storage::io_fault::damage && !done.bytes.empty())
    situations_.hit(situation::snapshot_file_damaged);
  if (const auto* page = std::get_if<storage::read_entries>(&request.operation))
    situations_.hit(page->is_for_loading ? situation::log_replayed_from_disk
                                         : situation::log_sent_from_disk);
  // Most file operations don't wait for a sync.
  const auto takes = p.disk_draw.between(
    conditions_.disk_min, p.disk_draw.chance(10) ? conditions_.disk_max : conditions_.disk_min);
  p.files_busy_until = std::max(p.files_busy_until, now()) + takes;
  later(p, p.files_busy_until - now(),
        [this, done = std::move(done)](process& x) { deliver(x, done); });
}

/// A stuck disk delays the result, which may then overtake others.
void world::deliver(process& p, const storage::io_result& done) {
  if (now() < p.stuck_until || p.hangs)
    return later(p, ms(50), [this, done](process& x) { deliver(x, done); });
  p.node->on_io_result(done);
  touch(p);
}

void world::sync(process& p) {
  if (now() < p.stuck_until) {
    situations_.hit(situation::stuck_sync);
    checks_.sync_delayed(p);
    return later(p, p.stuck_until - now(), [this](process& x) { sync(x); });
  }
  if (p.hangs)
    return; // `hang` goes on with it.
  p.syncing = false;
  if (p.disk_failed)
    return;
  if (std::exchange(p.sync_fails, false))
    p.disk.fail_next_sync();
  auto done = p.disk.sync();
  if (!done)
    return storage_fails(p, "can't sync");
  checks_.durable(p);
  // The word of it takes a little: a crash between leaves the disk ahead of what its node knows.
  later(p, p.disk_draw.below(conditions_.sync_word_max), [this, sequence = *done](process& x) {
    x.node->on_persisted({sequence, {}});
    touch(x);
  });
}

void world::hang(std::size_t i, bool now) {
  auto& p = at(i);
  lines_.line(time_.now(), i, "disk", now ? "hangs" : "answers again");
  if (std::exchange(p.hangs, now) && !now && p.running() && p.syncing)
    sync(p);
}

void world::set_room(std::size_t i, disk_room now) {
  auto& p = at(i);
  p.disk.set_free_space_level(now);
  tell_room(p);
}

/// A little later, too. What it is told is how it is then.
void world::tell_room(process& p) {
  if (!p.running() || p.disk.room().value_or(disk_room::enough) == p.node->free_space())
    return;
  later(p, p.disk_draw.below(conditions_.sync_word_max), [this](process& x) {
    const auto room = x.disk.room().value_or(disk_room::enough);
    situations_.hit(room == disk_room::enough ? situation::room_again
                    : room == disk_room::low  ? situation::room_low
                                              : situation::room_none);
    lines_.line(this->now(), x.index, "disk", "has room: ", to_string(room));
    x.node->on_disk_space_changed(room);
    touch(x);
  });
}

/// The node hears of it a little later, like of a success, and is silent from then on.
void world::storage_fails(process& p, const char* how) {
  p.disk_failed = true;
  situations_.hit(situation::storage_failed);
  lines_.line(now(), p.index, "disk", how);
  later(p, p.disk_draw.below(conditions_.sync_word_max), [this](process& x) {
    x.node->on_persisted({{}, make_error(errc::storage_failed)});
    require(x.node->halt_reason().code != errc::none, "a node whose disk failed halts",
            x.options.name);
    touch(x);
  });
}

// -- network --------------------------------------------------------------------------------------------------------

void world::receive(std::size_t to, const std::shared_ptr<const node_mail>& mail) {
  run_on(to, at(to).life, [this, mail](process& p) {
    lines_.line(now(), p.index, "hears", [&] { return describe(*mail); });
    if (!is_foreign(p) && p.node->is_online())
      checks_.received(p, *mail);
    if (std::holds_alternative<goodbye>(mail->message))
      situations_.hit(situation::goodbye_heard);
    if (const auto* m = std::get_if<kv::archive_message>(&mail->message))
      if (const auto* said = std::get_if<kv::chunk_reply>(&m->content);
          said != nullptr && said->content.size() != 0)
        situations_.hit(situation::chunk_from_member);
    if (const auto* m = std::get_if<raft::envelope>(&mail->message))
      p.heard[m->from.storage] = std::max(p.heard[m->from.storage], m->from_boot.counter);
    note_leader(p, *mail);
    p.node->receive(*mail);
    touch(p);
  });
}

// -- controller -----------------------------------------------------------------------------------------------------

void world::to_controller(process& p, membership::controller_input input) {
  p.to_controller.push_back(std::move(input));
  later(p, p.actor_draw.below(conditions_.controller_delay_max + 1),
        [this](process& x) { run_controller(x); });
}

void world::run_controller(process& p) {
  const auto input = std::move(p.to_controller.front());
  p.to_controller.pop_front();
  std::vector<membership::controller_output> out;
  const auto* asked = std::get_if<membership::question_received>(&input);
  const auto before = asked != nullptr ? std::optional{*p.control} : std::nullopt;
  p.control->handle(input, out);
  if (before) {
    require(p.control->config().current_digest() == before->config().current_digest()
              && p.control->has_change_in_flight() == before->has_change_in_flight(),
            "a question changes nothing", p.options.name);
    check_answer(*before, asked->what, out);
  }
  for (auto& said : out) {
    lines_.line(now(), p.index, "controls:", [&] { return describe(said); });
    if (std::holds_alternative<membership::hand_over>(said))
      situations_.hit(situation::hand_over);
    // Consensus would refuse it; but whoever decides has to know better.
    if (const auto* x = std::get_if<membership::propose_change>(&said))
      require(!x->change->config.voters.empty(), "a change that is proposed leaves a member",
              p.options.name);
    p.from_controller.push_back(std::move(said));
    later(p, p.actor_draw.below(conditions_.controller_delay_max + 1),
          [this](process& x) { from_controller(x); });
  }
}

void world::from_controller(process& p) {
  const auto said = std::move(p.from_controller.front());
  p.from_controller.pop_front();
  p.node->on_controller_output(said);
  touch(p);
}

} // namespace quorate::sim
