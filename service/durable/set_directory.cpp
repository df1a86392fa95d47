#include "service/durable/set_directory.hpp"

#include <quorate/durable/inspection.hpp>

#include <utility>

namespace quorate::service {

set_directory::set_directory(client store, const std::vector<const durable_entities*>& local)
  : store_(std::move(store)) {
  for (const auto* set : local)
    sets_.emplace(set->name(), set);
}

result<const durable_entities*> set_directory::find(std::string_view path) {
  const auto asked_at = std::chrono::steady_clock::now();
  const std::lock_guard guard{mutex_};
  auto found = find_name(path);
  // Concurrent requests share a listing that has started after them.
  if (found == sets_.end() && names_read_at_ < asked_at) {
    if (const auto refreshed = refresh_names(); !refreshed)
      return refreshed.error();
    found = find_name(path);
  }
  if (found == sets_.end())
    return static_cast<const durable_entities*>(nullptr);
  if (found->second == nullptr) {
    auto connected = durable_entities::connect(store_, found->first);
    if (!connected)
      return connected.error();
    found->second = &connected_.emplace_back(std::move(*connected));
  }
  return found->second;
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
  for (const auto& name : *names)
    sets_.emplace(name, nullptr);
  names_read_at_ = started_at;
  return {};
}

} // namespace quorate::service
