// What keeps a node from its work, as it says to its own process.
#pragma once

#include <quorate/result.hpp>

#include <cstdint>
#include <string>
#include <vector>

namespace quorate {

/// A request that took long, and where its time went. Times are as exact as the node's ticks. The
/// last two overlap: others write beside the node's own disk.
struct slow_request {
  std::uint64_t number = 0;    ///< Rises with each that took long in this life of the node.
  std::string what{};          ///< `put`, `erase`, `get` or `open_session`.
  std::string key{};           ///< Its beginning, if it is long; empty: it is about none.
  std::uint64_t took_ms = 0;   ///< Until it was answered, or so far.
  std::uint64_t queue_ms = 0;  ///< Until the node's disk got it.
  std::uint64_t disk_ms = 0;   ///< From then on, until the node's disk had it.
  std::uint64_t quorum_ms = 0; ///< From then on, until enough members had it, or had said who
                               ///< leads.
  bool answered = true;        ///< Else it still waits.
  errc outcome = errc::none;   ///< What it was refused with, if it was.
};

/// A procedure of which a run took longer than 50 ms. All writes have waited for it.
struct slow_procedure {
  std::string name{};
  std::uint64_t slow_runs = 0;
  std::uint64_t longest_ms = 0;
};

/// A procedure whose calls have crashed or blocked another node. Such calls are not run again.
struct faulty_procedure {
  std::string name{};
  std::uint64_t calls = 0;
  std::string node{};   ///< That ran the latest of these calls.
  bool crashed = false; ///< Else that call was stuck for about half an election timeout or longer.
};

/// Thread safety: plain values.
struct node_troubles {
  /// For what the node waits that isn't registered yet, that knows no leader, or that has halted
  /// and tries again by itself: what was tried, and why that failed. `none`: for nothing.
  error waits_for{};
  /// Requests that took longer than `node_options::slow_request`, in this life of the node.
  std::uint64_t slow_total = 0;
  /// The newest 16 of them of which more is known, oldest first. Where many are slow at once, more
  /// is known of a few.
  std::vector<slow_request> slow{};
  /// A node of another cluster that has the same name was met, where one cluster was meant, as a
  /// rule: which, and what to do. `none`: there was none in this life of the process.
  error other_cluster{};
  /// So many nodes, this one among them, have founded their cluster in this life of the node,
  /// because their disks were empty. If there was one before, its disks are missing. Zero: it was
  /// there already, or was founded on one node.
  std::uint64_t founders = 0;
  /// The process may open fewer files than `node_options::connections_max` needs: how many, and
  /// what to do. `none`: there are enough.
  error few_files{};
  /// Shards of this process whose callback takes too long or has thrown, so that others have them:
  /// `feeds/17`.
  std::vector<std::string> hanging_shards{};
  /// Calls to this process that its `on_call` hasn't answered for longer than
  /// `shards_options::patience`, by set and key: `carts/customer/17`.
  std::vector<std::string> hanging_calls{};
  /// In this life of the node, by name.
  std::vector<slow_procedure> slow_procedures{};
  /// Since this node started, by name.
  std::vector<faulty_procedure> faulty_procedures{};
};

} // namespace quorate
