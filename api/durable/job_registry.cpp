#include "api/durable/job_registry.hpp"

#include "runtime/queues/keys.hpp"
#include "runtime/schema/job_types.hpp"

namespace quorate::api {

result<std::string> job_registry::add(std::string_view queue,
                                      const detail::type_description& message,
                                      const detail::type_description& reply) {
  const auto record = durable::job_record_of(message, reply);
  auto signature = durable::job_signature_of(message, record);
  const auto key = queues::queue_keys{queue}.types_key(signature);
  if (!store_ || cached(key))
    return signature;
  const auto written = store_->put(key, record);
  if (written) {
    remember(key, record);
    return signature;
  }
  // The commit reports these refusals, because they apply to the job, too.
  for (const auto code :
       {errc::memory_full, errc::storage_full, errc::permission_denied, errc::permission_denied})
    if (written.error().code == code)
      return signature;
  return make_error(errc::unreachable,
                    "The job's types can't be recorded: " + to_string(written.error()));
}

result<std::string> job_registry::find(std::string_view queue, std::string_view job_name,
                                       const detail::type_description& message,
                                       const detail::type_description& reply) {
  const auto signature = durable::job_signature_in(job_name);
  if (signature.empty())
    return std::string{};
  for (const auto* expected : {&reply, &detail::description_of<void>()})
    if (auto local = durable::job_record_of(message, *expected);
        durable::job_signature_of(message, local) == signature)
      return local;
  const auto key = queues::queue_keys{queue}.types_key(signature);
  if (auto known = cached(key))
    return std::move(*known);
  const auto found = store_ ? store_->get(key) : std::optional<versioned_value>{};
  if (!found)
    return found.error();
  if (!*found || durable::job_signature_of(message, (*found)->value) != signature)
    return make_error(errc::key_absent,
                      "The job has other types than this process, and their record " + key
                        + " is missing or damaged.");
  remember(key, (*found)->value);
  return (*found)->value;
}

std::optional<std::string> job_registry::cached(const std::string& key) {
  const std::lock_guard guard{mutex_};
  const auto found = records_.find(key);
  return found != records_.end() ? std::optional{found->second} : std::nullopt;
}

void job_registry::remember(const std::string& key, const std::string& record) {
  constexpr std::size_t cached_bytes_max = std::size_t{4} << 20;
  const std::lock_guard guard{mutex_};
  if (cached_bytes_ > cached_bytes_max) {
    records_.clear();
    cached_bytes_ = 0;
  }
  if (records_.emplace(key, record).second)
    cached_bytes_ += key.size() + record.size();
}

} // namespace quorate::api
