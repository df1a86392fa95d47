#include "service/live/data_viewer.hpp"

#include <quorate/durable/database.hpp>
#include <quorate/internal/durable.hpp>

#include <algorithm>
#include <map>

namespace quorate::service {

result<void> data_viewer::check_read(const std::string& set) const {
  const auto page = list_durable_items(store_, set, durable_item_kind::dead_letter, {}, {}, 1);
  return page ? result<void>{} : page.error();
}

result<data_viewer::set_names> data_viewer::list_sets() const {
  const auto names = list_stored_durable_sets(node_);
  if (!names)
    return names.error();
  set_names out;
  for (const auto& set : *names)
    if (const auto allowed = check_read(set))
      out.readable.push_back(set);
    else if (allowed.error().code == errc::permission_denied)
      out.hides_sets = true;
    else
      return allowed.error();
  return out;
}

result<void> data_viewer::check_set(const std::string& set) const {
  const auto allowed = check_read(set);
  const auto names = allowed ? list_stored_durable_sets(node_) : allowed.error();
  if (!names)
    return names.error();
  if (!std::ranges::contains(*names, set))
    return make_error(errc::key_absent, "No set has this name.");
  return {};
}

result<bool> data_viewer::hides_queues() const {
  const auto all = list_queues(node_);
  if (!all)
    return all.error();
  const auto readable = list_queues(store_);
  if (!readable)
    return readable.error();
  // A queue may have been emptied between the two listings.
  return std::ranges::any_of(*all, [&](const queue_info& each) {
    if (std::ranges::binary_search(*readable, each.name, {}, &queue_info::name))
      return false;
    const auto page = queue{store_, each.name}.list(job_state::failed, {}, 1);
    return !page && page.error().code == errc::permission_denied;
  });
}

result<std::vector<durable_set_info>> data_viewer::describe_sets() const {
  const auto names = list_sets();
  if (!names)
    return names.error();
  std::vector<durable_set_info> out;
  for (const auto& set : names->readable) {
    auto described = describe_durable_set(store_, set);
    if (!described)
      return described.error();
    out.push_back(std::move(*described));
  }
  return out;
}

result<entity_history> data_viewer::read_history(const std::string& set,
                                                 const std::string& key) const {
  const auto allowed = check_set(set);
  return allowed ? read_entity_history(node_, set, key) : allowed.error();
}

const client& data_viewer::item_reader(const std::string& set) const {
  return has_durable_database(node_, set).value_or(false) && check_durable_read_access(store_, set)
           ? node_
           : store_;
}

std::vector<std::optional<asking_entity>> data_viewer::find_askers(
  const std::string& queue_name, const std::vector<std::string>& jobs) const {
  auto out = queue{node_, queue_name}.find_askers(jobs).value_or(
    std::vector<std::optional<asking_entity>>(jobs.size()));
  std::map<std::string, bool> is_readable;
  for (auto& asker : out) {
    if (asker && is_readable.count(asker->set) == 0)
      is_readable[asker->set] = check_read(asker->set).has_value();
    if (asker && !is_readable[asker->set])
      asker.reset();
  }
  return out;
}

} // namespace quorate::service
