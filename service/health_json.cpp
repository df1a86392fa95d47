// Separate from readiness.cpp, which the simulator compiles without a JSON library.
#include "service/json.hpp"
#include "service/readiness.hpp"
#include "service/render.hpp"

namespace quorate::service {

std::string health_json(const health& health) {
  auto checks = json::array();
  auto failed = json::array();
  for (const auto& check : health.checks) {
    checks.push_back({{"name", check.name}, {"ok", check.ok}, {"detail", check.detail}});
    if (!check.ok)
      failed.push_back(check.name);
  }
  return written(json{
    {"schema", schema_name("health")}, {"ok", health.ok}, {"failed", failed}, {"checks", checks}});
}

} // namespace quorate::service
