// Stores each schema once, so that a value carries only a hash of it: the signature in a typed
// job's name (runtime/schema/job_types.hpp), or the reference in place of a long layout.
#pragma once

#include "quorate/client.hpp"
#include "quorate/durable/description.hpp"
#include "runtime/schema/job_types.hpp"

#include <atomic>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <string_view>
#include <tuple>

namespace quorate::api {

/// Returns the type without a set's record. The description caches it.
const durable::stored_type& local_type_of(const detail::type_description& type);

/// A message or a reply, as it is written to a set that may have another version of its type.
struct described_value {
  std::string layout;
  shared_bytes bytes;
};

/// A record never changes, so a method blocks only to read a record once, or to store it once a
/// minute. The types must outlive this object.
///
/// Thread safety: all methods may be called from any thread after `use_store`.
class schema_registry {
public:
  /// Without a store, only the types of this process are known.
  void use_store(const client& store) {
    store_ = store;
  }
  /// Release 0.7.0 can't check a value with a reference, so `describe` waits for the next level.
  void set_feature_level(std::uint16_t level) noexcept;

  /// Stores the record of a job that is about to be added, and returns its signature. Errors:
  /// `unreachable`.
  result<std::string> add_job(std::string_view queue, const detail::type_description& message,
                              const detail::type_description& reply);
  /// Needs no store if the job has no signature. Errors: `key_absent`, and those of a read.
  result<std::shared_ptr<const durable::job_types>> find_job(
    std::string_view queue, std::string_view job_name, const detail::type_description& message,
    const detail::type_description& reply);

  /// Returns `type` with the defaults that its fields had when they were first recorded at `key`,
  /// and records its other fields. Errors: those of a read.
  result<durable::stored_type> with_first_defaults(const std::string& key,
                                                   const detail::type_description& type);

  /// Adds its layout to a local value. Stores a long layout in `set`, and uses its reference.
  described_value describe(const std::string& set, const detail::type_description& type,
                           std::string local);
  /// Resolves a reference in `set`, and calls `type.check_peer`. Stores a long layout, so that its
  /// sender can use the reference from then on. Errors: `malformed`, if the types conflict;
  /// `unreachable`, if the reference can't be resolved.
  result<std::shared_ptr<const durable::peer_type>> check_peer(const std::string& set,
                                                               const durable::stored_type& type,
                                                               const std::string& layout);

private:
  /// A name, and the one or two types to which it applies.
  using cache_key = std::tuple<std::string, const void*, const void*>;
  template <class Value>
  using cache = std::map<cache_key, std::shared_ptr<const Value>>;

  template <class Value, class Make>
  result<std::shared_ptr<const Value>> cached(cache<Value>& values, cache_key key, Make make);
  void expire_stored_records();
  result<void> write_record(const std::string& key, const std::string& record);
  result<std::optional<std::string>> read_record(const std::string& key);
  result<std::string> read_job_record(const std::string& key, std::string_view signature,
                                      const detail::type_description& message,
                                      const detail::type_description& reply);

  std::optional<client> store_;
  std::atomic<bool> uses_references_{false};
  std::mutex mutex_;
  /// The signatures and references whose records the store has. Empty after a failed write.
  cache<std::string> stored_;
  std::uint64_t stored_expiry_ms_ = 0;
  cache<durable::job_types> jobs_;
  cache<durable::peer_type> peers_;
};

} // namespace quorate::api
