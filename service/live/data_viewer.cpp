#include "service/live/data_viewer.hpp"

#include <quorate/internal/durable.hpp>

#include <map>

namespace quorate::service {

result<void> data_viewer::check_read(const std::string& set) const {
  const auto page = list_durable_items(store_, set, durable_item_kind::dead_letter, {}, {}, 1);
  return page ? result<void>{} : page.error();
}

result<std::vector<std::string>> data_viewer::readable_sets() const {
  const auto names = list_stored_durable_sets(node_);
  if (!names)
    return names.error();
  std::vector<std::string> out;
  for (const auto& set : *names)
    if (const auto allowed = check_read(set))
      out.push_back(set);
    else if (allowed.error().code != errc::permission_denied)
      return allowed.error();
  return out;
}

result<std::vector<durable_set_info>> data_viewer::describe_sets() const {
  const auto names = readable_sets();
  if (!names)
    return names.error();
  std::vector<durable_set_info> out;
  for (const auto& set : *names) {
    auto described = describe_durable_set(store_, set);
    if (!described)
      return described.error();
    out.push_back(std::move(*described));
  }
  return out;
}

result<entity_history> data_viewer::read_history(const std::string& set,
                                                 const std::string& key) const {
  const auto allowed = check_read(set);
  return allowed ? read_entity_history(node_, set, key) : allowed.error();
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
