// The worker behind `job_queue::work` (quorate/durable/names.hpp).
#include "actors/durable/job_text.hpp"
#include "actors/durable/schema_registry.hpp"
#include "runtime/schema/job_types.hpp"
#include "runtime/schema/stored_type.hpp"

#include <memory>
#include <set>
#include <utility>

namespace quorate {

result<api::job_function> api::make_job_function(const client* store, const std::string& queue_name,
                                                 std::vector<detail::job_handler> handlers) {
  std::set<std::string_view> tags;
  for (const auto& handler : handlers)
    if (const auto& tag = handler.message.description->tag; !tags.insert(tag).second)
      return make_error(errc::invalid_argument, "The queue '" + queue_name + "' lists "
                                                  + durable::describe_tag(tag)
                                                  + " twice. Give each job type its own name.");
  for (const auto& handler : handlers)
    for (const auto* type : {handler.message.description, handler.reply})
      if (const auto complete = durable::check_complete(*type); !complete)
        return complete.error();
  const auto registry = std::make_shared<api::schema_registry>();
  if (store != nullptr)
    registry->use_store(*store);
  job_function run = [registry, queue_name,
                      all = std::move(handlers)](const job& claimed) -> result<std::string> {
    for (const auto& handler : all) {
      const auto& type = *handler.message.description;
      if (!durable::is_job_of(type, claimed.name))
        continue;
      const auto types = registry->find_job(queue_name, claimed.name, type, *handler.reply);
      return types ? api::run_typed_job(handler, claimed, **types)
                   : postpone(types.error().message);
    }
    return postpone("The worker has no handler for the job's type and version.");
  };
  return run;
}

result<queue_workers> detail::work_on_typed_jobs(const client& store, const std::string& queue_name,
                                                 std::size_t concurrency,
                                                 std::vector<job_handler> handlers,
                                                 const work_options& options) {
  auto run = api::make_job_function(&store, queue_name, std::move(handlers));
  return run ? queue{store, queue_name}.work(concurrency, std::move(*run), options) : run.error();
}

} // namespace quorate
