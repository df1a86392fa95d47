#include "runtime/durable/database/database_fit.hpp"

#include "runtime/base/mutants.hpp"

namespace quorate::durable {

namespace {

/// A binding counts even without rows, because a restore may not have reached the rows yet.
database_fit unattached_fit(const database_reply& found, const timeline& next) {
  const auto& binding = found.binding;
  if (!found.has_rows && (!binding || (binding->owner == next && !binding->newest_revision)))
    return database_fit::unused;
  const bool is_outdated = binding.value_or(set_binding{}).owner.generation < next.generation;
  return is_outdated || mutated(mutant::database_new_store_serves) ? database_fit::outdated
                                                                   : database_fit::foreign;
}

} // namespace

database_fit fit_of(const database_reply& found, const fingerprint& cluster,
                    const set_editor& store, revision horizon) {
  const auto& attached = store.database();
  if (attached.phase == attachment_phase::cleaning)
    return database_fit::outdated;
  if (attached.phase == attachment_phase::none)
    return unattached_fit(found, {cluster, attached.generation});
  const auto& binding = found.binding;
  if (!binding)
    return found.has_rows ? database_fit::foreign : database_fit::missing;
  if (binding->id != attached.id)
    return database_fit::foreign;
  if (attached.cluster != cluster && !mutated(mutant::database_restore_unnoticed))
    return database_fit::newer;
  if (binding->owner.cluster != attached.cluster || binding->owner.generation < attached.generation)
    return database_fit::foreign;
  // Only release 0.5.0 rolls back without writing the horizon. It leaves the newest revision of the
  // discarded history, which precedes the control record of the restored store.
  if (!horizon && binding->former_cluster)
    horizon = store.control_revision();
  const bool has_newer_rows = binding->newest_revision > horizon
                              && !mutated(mutant::database_older_store_unnoticed);
  return has_newer_rows || binding->owner.generation > attached.generation ? database_fit::newer
                                                                           : database_fit::matching;
}

error fit_error(database_fit fit, const std::string& set) {
  const auto name = "the set '" + set + "'";
  const auto refuse = [](const std::string& message) {
    return make_error(errc::database_unavailable, message + " (docs/postgres.md).");
  };
  switch (fit) {
  case database_fit::matching:
  case database_fit::unused:
    break;
  case database_fit::outdated:
    return refuse(
      "The database has " + name
      + " from before a detachment. Start the hosts without the database, or with another database or schema");
  case database_fit::missing:
    return refuse(
      "The database lacks " + name
      + ". Check its URL, or restore its newest data; see also 'quorate entity reconcile'");
  case database_fit::newer:
    return refuse(
      "The store has been restored or recovered, so the database of " + name
      + " may be newer than the store. A copy for tests needs its own database, and must never get the original's URL. If this cluster replaces the original, run 'quorate entity reconcile --roll-back', or keep the newer states with 'quorate entity adopt'; both take the set's name or --all");
  case database_fit::foreign:
    return refuse(
      "The database has " + name
      + " from another cluster or attachment. Check its URL and schema; a copy for tests needs its own database. If that cluster is lost, restore a backup that has the set, or keep the database's states with 'quorate entity adopt'");
  }
  return {};
}

result<void> check_may_host(const std::string& set, const attachment& current,
                            const fingerprint& cluster) {
  if (!current.uses_database() || current.cluster == cluster
      || mutated(mutant::database_restore_unnoticed))
    return {};
  return fit_error(database_fit::newer, set);
}

} // namespace quorate::durable
