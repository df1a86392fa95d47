#include "api/sharding/entities/context.hpp"

#include "api/sharding/entities/entities.hpp"

#include <mutex>
#include <shared_mutex>
#include <unordered_map>

namespace quorate {

const shard& entity::held() const noexcept {
  return context_->common->held;
}

caf::actor entity::at(std::string key) const {
  const auto set = context_->common->set.lock();
  return set != nullptr ? set->handle_for(std::move(key)) : caf::actor{};
}

void entity::passivate() const {
  api::notify_host(context_->common->host, api::passivate_entity{context_->id});
}

stop_reason entity::stop_reason() const noexcept {
  return context_->reason;
}

namespace api {

namespace {

struct entity_index {
  std::shared_mutex mutex;
  std::unordered_map<const void*, std::shared_ptr<const entity::context>> contexts;

  static entity_index& get() {
    static auto& index = *new entity_index; // Actors may outlive static objects.
    return index;
  }
};

} // namespace

void set_entity_of(const caf::strong_actor_ptr& actor,
                   std::shared_ptr<const entity::context> context) {
  auto& index = entity_index::get();
  const std::lock_guard guard{index.mutex};
  if (context != nullptr)
    index.contexts.insert_or_assign(actor.get(), std::move(context));
  else
    index.contexts.erase(actor.get());
}

std::shared_ptr<const entity::context> entity_of(const caf::strong_actor_ptr& actor) {
  auto& index = entity_index::get();
  const std::shared_lock guard{index.mutex};
  const auto found = index.contexts.find(actor.get());
  return found != index.contexts.end() ? found->second : nullptr;
}

} // namespace api
} // namespace quorate
