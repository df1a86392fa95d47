#include "actors/queues/zones.hpp"

#include <algorithm>
#include <cctype>
#include <filesystem>
#include <system_error>

namespace quorate::api {

namespace {

constexpr const char* zoneinfo_directory = "/usr/share/zoneinfo/";

/// Restricts the characters of a zone name, because the name becomes part of a path.
bool is_valid_zone_name(const std::string& name) {
  const auto fits = [](unsigned char x) {
    return std::isalnum(x) != 0 || x == '/' || x == '_' || x == '-' || x == '+';
  };
  return !name.empty() && name.size() < 64 && name.front() != '/'
         && std::all_of(name.begin(), name.end(), fits);
}

} // namespace

std::shared_ptr<const queues::time_zone> find_time_zone(const std::string& name) {
  if (!is_valid_zone_name(name))
    return nullptr;
  // Pass only existing, canonical paths to cctz, because it caches every name forever, even if
  // loading fails.
  std::error_code failure;
  const auto path = std::filesystem::canonical(zoneinfo_directory + name, failure);
  cctz::time_zone zone;
  if (failure || !cctz::load_time_zone(path.string(), &zone))
    return nullptr;
  return std::make_shared<const queues::time_zone>(zone);
}

} // namespace quorate::api
