// Stores and caches the records of typed jobs (runtime/schema/job_types.hpp).
#pragma once

#include "quorate/client.hpp"
#include "quorate/durable/description.hpp"

#include <map>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>

namespace quorate::api {

/// A record never changes, so each method blocks only until it has succeeded for that record.
///
/// Thread safety: all methods may be called from any thread after `use_store`.
class job_registry {
public:
  /// Without a store, only the types of this process are known.
  void use_store(const client& store) {
    store_ = store;
  }

  /// Stores the record of a job that is about to be added, and returns its signature. Errors:
  /// `unreachable`.
  result<std::string> add(std::string_view queue, const detail::type_description& message,
                          const detail::type_description& reply);

  /// Returns the record of a job, or an empty string if the job has no signature. Needs no store
  /// if the job has the given types. Errors: `key_absent`, and those of a read.
  result<std::string> find(std::string_view queue, std::string_view job_name,
                           const detail::type_description& message,
                           const detail::type_description& reply);

private:
  std::optional<std::string> cached(const std::string& key);
  void remember(const std::string& key, const std::string& record);

  std::optional<client> store_;
  std::mutex mutex_;
  std::map<std::string, std::string> records_;
  std::size_t cached_bytes_ = 0;
};

} // namespace quorate::api
