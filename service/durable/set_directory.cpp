#include "service/durable/set_directory.hpp"

#include <quorate/durable/inspection.hpp>

#include <utility>

namespace quorate::service {

set_directory::set_directory(client store, const port_reach& reach) : store_(std::move(store)) {
  for (const auto* set : reach.hosted)
    sets_.emplace(set->name(), served_set{set, true});
  for (const auto& name : reach.others)
    sets_.emplace(name, served_set{});
}

result<served_set> set_directory::find(std::string_view path) {
  const auto asked_at = std::chrono::steady_clock::now();
  const std::lock_guard guard{mutex_};
  const auto found = find_name(path);
  if (found == sets_.end())
    return served_set{};
  const bool needs_listing = found->second.entities == nullptr
                             && existing_.count(found->first) == 0;
  // Concurrent requests share a listing that has started after them.
  if (needs_listing && names_read_at_ < asked_at)
    if (const auto refreshed = refresh_names(); !refreshed)
      return refreshed.error();
  if (found->second.entities == nullptr)
    if (const auto connected = connect(found->first, found->second); !connected)
      return connected.error();
  return found->second;
}

/// Connecting to a set that has never had a host would create that set.
result<void> set_directory::connect(const std::string& name, served_set& set) {
  if (existing_.count(name) == 0)
    return make_error(errc::unreachable, "No process has hosted the set '" + name + "' yet.");
  auto connected = durable_entities::connect(store_, name);
  if (!connected)
    return connected.error();
  set.entities = &connected_.emplace_back(std::move(*connected));
  return {};
}

set_directory::set_map::iterator set_directory::find_name(std::string_view path) {
  constexpr std::size_t name_bytes_max = 255;
  for (auto end = path.rfind('/', name_bytes_max + 1); end != path.npos && end > 1;
       end = path.rfind('/', end - 1))
    if (const auto found = sets_.find(path.substr(1, end - 1)); found != sets_.end())
      return found;
  return sets_.end();
}

result<void> set_directory::refresh_names() {
  const auto started_at = std::chrono::steady_clock::now();
  const auto names = list_durable_set_names(store_);
  if (!names)
    return names.error();
  existing_.insert(names->begin(), names->end());
  names_read_at_ = started_at;
  return {};
}

} // namespace quorate::service
