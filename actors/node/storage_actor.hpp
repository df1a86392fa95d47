// Writes to the disks of several nodes.
#pragma once

#include "actors/framework/actor.hpp"
#include "actors/framework/signals.hpp"

#include <deque>
#include <map>
#include <vector>

namespace quorate::actors {

/// Carries out `open_store`, `write_store` and `close_store` of nodes, and answers by
/// `store_opened`, `storage::persisted` and `storage::room_changed`. It also carries out their
/// `archive_orders` and `io_requests`, at once.
///
/// Writes are accepted at once. Before the first sync this actor sends itself a `flush`: what
/// arrives until then shares one sync for each disk, and one answer. While a sync runs, the next
/// batch gathers in the mailbox. Work that a store puts off (`store::work`) is done in pieces
/// behind that, and new writes are synced between two pieces. A disk that had no room for all of it
/// is tried again once a second.
///
/// A disk belongs to one node at a time, from `open_store` to `close_store`. A node that opens it
/// before the previous owner has closed it has to wait. Closing loses what wasn't synced, as a
/// power failure would.
///
/// Runs in a thread of its own where stores wait for a disk; never in tests with virtual time.
class storage_actor final : public event_actor {
public:
  explicit storage_actor(caf::actor_config& config);

  const char* name() const override;

protected:
  caf::behavior make_behavior() override;
  void on_exit() override;

private:
  struct open_disk {
    disk storage;
    caf::actor owner;
    bool touched = false; ///< Some writes aren't synced yet.
    bool busy = false;    ///< The store has put some work off.
    error failure;        ///< The first failure of a write; all writes after it fail, too.
    disk_room room = disk_room::enough; ///< As last reported to its node.
    storage::write_sequence accepted{};
    storage::write_sequence durable{};
  };
  struct waiting_node {
    open_store request;
    caf::actor node;
  };

  void open(open_store request, caf::actor node);
  void write(write_store& what);
  void carry_out(const archive_orders& orders);
  void carry_out(const io_requests& requests);
  void touch(const storage::store* where, open_disk& disk);
  void flush_soon();
  void flush_all();
  void sync(open_disk& of);
  bool work(open_disk& of);
  void report_room(open_disk& of);
  void check_all_disks();
  void close(const storage::store* store);
  caf::actor sender();

  /// Not a hash table: the order of its iteration would differ between the replays of a simulation.
  std::map<const storage::store*, open_disk> disks_;
  std::vector<const storage::store*> touched_; ///< Disks to sync, in the order of their first
                                               ///< write.
  std::vector<const storage::store*> busy_;    ///< Disks that may have put some work off.
  bool flushes_soon_ = false;
  bool checks_all_soon_ = false;
  std::deque<waiting_node> waiting_;
};

} // namespace quorate::actors
