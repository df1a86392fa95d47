#include "actors/node/storage_actor.hpp"

#include "actors/process/process_exit.hpp"

#include <caf/all.hpp>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <utility>

namespace quorate::actors {

namespace {

constexpr std::chrono::seconds check_every{1};

} // namespace

storage_actor::storage_actor(caf::actor_config& config) : event_actor(config) {
  // nop
}

const char* storage_actor::name() const {
  return "storage";
}

caf::behavior storage_actor::make_behavior() {
  return {
    [this](open_store& x) { open(std::move(x), sender()); },
    [this](write_store& x) { write(x); },
    [this](const archive_orders& x) { carry_out(x); },
    [this](const io_requests& x) { carry_out(x); },
    [this](const close_store& x) { close(x.store); },
    [this](flush) { flush_all(); },
    [this](alarm) { check_all_disks(); },
  };
}

void storage_actor::open(open_store request, caf::actor node) {
  auto& opened = request.storage;
  const auto* store = opened.content.get();
  if (disks_.count(store) != 0)
    return waiting_.push_back({std::move(request), std::move(node)});
  storage::paged_contents omitted;
  auto loaded = opened.paged != nullptr ? opened.paged->load_paged(request.paging, omitted)
                                        : opened.content->load();
  const auto& content = *opened.content;
  process_exit::register_atexit_for_type(typeid(content));
  auto archive = loaded && opened.archive != nullptr ? opened.archive->list()
                                                     : kv::archive_contents{};
  send(node, loaded
               ? store_opened{{}, std::move(loaded).value(), std::move(archive), std::move(omitted)}
               : store_opened{loaded.error(), {}});
  auto& disk = disks_
                 .emplace(store, open_disk{std::move(opened), std::move(node), false, false, {}})
                 .first->second;
  if (loaded)
    report_room(disk);
}

void storage_actor::write(write_store& what) {
  const auto found = disks_.find(what.store);
  if (found == disks_.end())
    return; // Its node has ended.
  auto& disk = found->second;
  for (auto& batch : what.batches) {
    disk.accepted = batch.sequence;
    if (auto accepted = disk.storage.content->write(std::move(batch)); !accepted)
      disk.failure = accepted.error();
  }
  touch(what.store, disk);
}

void storage_actor::carry_out(const archive_orders& orders) {
  const auto found = disks_.find(orders.store);
  if (found == disks_.end() || found->second.storage.archive == nullptr)
    return;
  for (const auto& each : orders.all)
    if (auto read = found->second.storage.archive->execute(each))
      send(found->second.owner, std::move(*read));
}

void storage_actor::carry_out(const io_requests& requests) {
  const auto found = disks_.find(requests.store);
  if (found == disks_.end() || found->second.owner != sender())
    return;
  auto& disk = found->second;
  for (const auto& request : requests.all) {
    auto completed = disk.storage.paged->execute(request);
    if (completed.failure.code == errc::storage_failed)
      send(disk.owner, storage::persisted{{}, completed.failure});
    else if (completed.failure.code == errc::storage_full)
      report_room(disk);
    send(disk.owner, std::move(completed));
  }
}

void storage_actor::touch(const storage::store* where, open_disk& disk) {
  if (std::exchange(disk.touched, true))
    return;
  touched_.push_back(where);
  flush_soon();
}

void storage_actor::flush_soon() {
  if (!std::exchange(flushes_soon_, true))
    send(this, flush{});
}

void storage_actor::flush_all() {
  flushes_soon_ = false;
  auto busy = std::exchange(busy_, {});
  for (const auto* store : std::exchange(touched_, {})) {
    const auto found = disks_.find(store);
    if (found == disks_.end())
      continue;
    sync(found->second);
    if (!std::exchange(found->second.busy, true)) // The store may have put some work off with this
                                                  // write.
      busy.push_back(store);
  }
  for (const auto* store : busy) {
    const auto found = disks_.find(store);
    if (found == disks_.end())
      continue;
    found->second.busy = work(found->second);
    if (found->second.busy)
      busy_.push_back(store);
  }
  if (!busy_.empty())
    flush_soon();
}

void storage_actor::sync(open_disk& of) {
  of.touched = false;
  const auto began = std::chrono::steady_clock::now();
  auto synced = of.storage.content->sync();
  const auto took = std::chrono::duration_cast<std::chrono::microseconds>(
    std::chrono::steady_clock::now() - began);
  if (of.failure.code != errc::none)
    return send(of.owner, storage::persisted{{}, of.failure});
  if (!synced) {
    of.failure = synced.error();
    return send(of.owner, storage::persisted{{}, of.failure});
  }
  of.durable = *synced;
  report_room(of); // First, so that the node knows it when it acts on the acknowledgement.
  send(of.owner,
       storage::persisted{*synced, {}, static_cast<std::uint64_t>(took.count()), of.busy});
}

/// Returns whether some work is left.
bool storage_actor::work(open_disk& of) {
  const auto more = of.storage.content->work();
  if (!more)
    send(of.owner, storage::persisted{{}, more.error()});
  return more && *more;
}

/// Sends the node `room_changed` if that differs from the last one.
void storage_actor::report_room(open_disk& of) {
  const auto room = of.storage.content->room();
  if (!room)
    return;
  if (!std::exchange(checks_all_soon_, true))
    delayed_send(this, check_every, alarm{});
  if (std::exchange(of.room, *room) != *room)
    send(of.owner, storage::room_changed{*room, of.storage.content->waits_for()});
}

/// Other programs use the same disks: those fill up, and are cleared, while nothing is written
/// here.
void storage_actor::check_all_disks() {
  checks_all_soon_ = false;
  for (auto& [store, disk] : disks_) {
    const auto before = disk.room;
    report_room(disk);
    const bool may_have_work = disk.room == disk_room::low
                               || (before == disk_room::none && disk.room != before);
    if (may_have_work && !std::exchange(disk.busy, true))
      busy_.push_back(store); // Its work may have waited for room, or may free some.
    if (disk.durable < disk.accepted && disk.failure.code == errc::none)
      touch(store, disk);
  }
  if (!busy_.empty())
    flush_soon();
}

void storage_actor::close(const storage::store* store) {
  const auto found = disks_.find(store);
  if (found == disks_.end())
    return;
  const auto next_for = [&](auto wanted) {
    return std::find_if(waiting_.begin(), waiting_.end(), [&](const waiting_node& node) {
      return node.request.storage.content.get() == store && wanted(node);
    });
  };
  if (found->second.owner != sender()) { // The sender doesn't own the disk: it still waits for it.
    const auto gone = next_for([&](const waiting_node& node) { return node.node == sender(); });
    if (gone != waiting_.end())
      waiting_.erase(gone);
    return;
  }
  found->second.storage.content->abandon();
  disks_.erase(found);
  const auto next = next_for([](const waiting_node&) { return true; });
  if (next == waiting_.end())
    return;
  auto turn = std::move(*next);
  waiting_.erase(next);
  open(std::move(turn.request), std::move(turn.node));
}

caf::actor storage_actor::sender() {
  return caf::actor_cast<caf::actor>(current_sender());
}

void storage_actor::on_exit() {
  for (const auto& [where, disk] : std::exchange(disks_, {}))
    disk.storage.content->abandon();
  waiting_.clear();
}

} // namespace quorate::actors
