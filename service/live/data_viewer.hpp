// Reads the names of sets and the askers of jobs for a viewer of the console. Finding them needs
// access to all sets, so the node does that, and omits the sets that the viewer may not read.
//
// Thread safety: all methods may be called from any thread, and block.
#pragma once

#include "service/live/viewer_rights.hpp"

#include <quorate/client.hpp>
#include <quorate/durable/history.hpp>
#include <quorate/durable/inspection.hpp>
#include <quorate/principal.hpp>
#include <quorate/queue.hpp>

#include <optional>
#include <string>
#include <utility>
#include <vector>

namespace quorate::service {

class data_viewer {
public:
  /// `node` must be a client obtained from a node.
  data_viewer(const client& node, principal user)
    : node_(node),
      user_(std::move(user)),
      store_(node.on_behalf_of(user_)) {
    // nop
  }

  /// Returns a client with the viewer's permissions.
  const client& store() const noexcept {
    return store_;
  }

  viewer_rights read_rights() const {
    return viewer_rights::read(node_, user_);
  }

  struct set_names {
    std::vector<std::string> readable;
    bool hides_sets = false; ///< The viewer may not read a further set.
  };

  result<set_names> list_sets() const;
  /// Errors: also `key_absent`, if the set doesn't exist.
  result<void> check_set(const std::string& set) const;
  /// Returns whether there is a queue that the viewer may not read.
  result<bool> hides_queues() const;
  result<std::vector<durable_set_info>> describe_sets() const;
  /// Unlike the viewer, the node may always call the entity's owner.
  result<entity_history> read_history(const std::string& set, const std::string& key) const;
  /// Returns the client that lists the set's items. For a set in SQL, that needs a call to a host.
  const client& item_reader(const std::string& set) const;
  /// Returns one element for each job, which is also empty after an error.
  std::vector<std::optional<asking_entity>> find_askers(const std::string& queue_name,
                                                        const std::vector<std::string>& jobs) const;
  result<void> check_read(const std::string& set) const;

private:
  const client node_;
  const principal user_;
  const client store_;
};

} // namespace quorate::service
