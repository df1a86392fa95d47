#include "actors/sharding/entities/context.hpp"

#include "actors/sharding/entities/entities.hpp"

#include <mutex>
#include <shared_mutex>
#include <unordered_map>

namespace quorate {

const shard& entity::owned_shard() const noexcept {
  return context_->shard_state->owned_shard;
}

caf::actor entity::at(std::string key) const {
  const auto set = context_->shard_state->entity_set.lock();
  return set != nullptr ? set->make_entity_handle(std::move(key)) : caf::actor{};
}

void entity::passivate() const {
  api::notify_host(context_->shard_state->host_actor, api::passivate_entity{context_->id});
}

stop_reason entity::stop_reason() const noexcept {
  return context_->reason;
}

namespace api {

namespace {

struct entity_context_registry {
  std::shared_mutex mutex;
  std::unordered_map<const void*, std::shared_ptr<const entity::context>> contexts;

  static entity_context_registry& instance() {
    static auto& index = *new entity_context_registry; // Actors may outlive static objects.
    return index;
  }
};

} // namespace

void set_entity_context(const caf::strong_actor_ptr& actor,
                        std::shared_ptr<const entity::context> context) {
  auto& index = entity_context_registry::instance();
  const std::lock_guard guard{index.mutex};
  if (context != nullptr)
    index.contexts.insert_or_assign(actor.get(), std::move(context));
  else
    index.contexts.erase(actor.get());
}

std::shared_ptr<const entity::context> entity_context_of(const caf::strong_actor_ptr& actor) {
  auto& index = entity_context_registry::instance();
  const std::shared_lock guard{index.mutex};
  const auto found = index.contexts.find(actor.get());
  return found != index.contexts.end() ? found->second : nullptr;
}

} // namespace api
} // namespace quorate
