#include "api/durable/recorded_defaults.hpp"

#include "api/real_clock.hpp"
#include "runtime/base/tables/error_table.hpp"
#include "runtime/durable/keys.hpp"

#include <utility>

namespace quorate::api {

namespace {

/// A missing or invalid record has no defaults.
durable::field_defaults defaults_in(const std::optional<versioned_value>& stored) {
  durable::field_defaults out;
  return stored && fields::read(stored->value, out) ? out : durable::field_defaults{};
}

result<void> merge_into_record(client store, const std::string& key,
                               const durable::field_defaults& local) {
  const auto on_timeout = make_error(errc::overloaded,
                                     "Other hosts keep changing the set's recorded defaults.");
  int attempt = 0;
  return client_side::retry_conflicts(real_clock(), on_timeout, [&]() -> result<bool> {
    const auto stored = store.get(key);
    if (!stored)
      return stored.error();
    const auto recorded = defaults_in(*stored);
    // A host that has lost a race only adds fields, so hosts that start together soon agree.
    const auto merged = attempt++ == 0 ? durable::merge_defaults(local, recorded)
                                       : durable::merge_defaults(recorded, local);
    std::string value;
    if (merged == recorded || !fields::write(merged, value, fields::durable_bytes_max))
      return true;
    const auto modified = *stored ? (*stored)->revision : revision{};
    const auto written = store.run(
      txn{{is_unchanged(key, modified)}, {put_request{key, value}}, {}});
    return written ? result<bool>{written->succeeded} : written.error();
  });
}

} // namespace

result<void> recorded_defaults::record(const client& store, const std::string& set,
                                       const std::vector<durable::stored_type>& states) {
  store_ = store;
  set_ = set;
  for (const auto& type : states) {
    const auto local = type.defaults();
    auto merged = local.empty() ? result<void>{} : merge_into_record(store, key_of(type), local);
    // A host must be able to start in a full store. Without the record, older releases refuse more.
    if (!merged && !base::has_trait(merged.error().code, base::out_of_space))
      return merged;
  }
  return {};
}

result<std::string> recorded_defaults::write_state(const durable::stored_type& type,
                                                   std::string local,
                                                   std::string_view previous) const {
  if (previous.empty() || !store_)
    return type.write(std::move(local), previous);
  const auto& tag = type.description().tag;
  const auto known = cached(tag);
  auto written = type.write(local, previous, *known);
  if (written || written.error().code != errc::malformed)
    return written;
  const auto stored = client{*store_}.get(key_of(type));
  if (!stored)
    return make_error(errc::malformed, written.error().message
                                         + " The defaults of those fields can't be read: "
                                         + to_string(stored.error()));
  const auto current = std::make_shared<const durable::field_defaults>(defaults_in(*stored));
  if (*current == *known)
    return written;
  {
    const std::lock_guard guard{mutex_};
    cache_by_tag_[tag] = current;
  }
  return type.write(std::move(local), previous, *current);
}

std::string recorded_defaults::key_of(const durable::stored_type& type) const {
  const auto tag = durable::split_tag(type.description().tag);
  return durable::set_keys{set_}.defaults(tag.type, tag.version);
}

std::shared_ptr<const durable::field_defaults> recorded_defaults::cached(
  const std::string& tag) const {
  const std::lock_guard guard{mutex_};
  auto& out = cache_by_tag_[tag];
  if (out == nullptr)
    out = std::make_shared<const durable::field_defaults>();
  return out;
}

} // namespace quorate::api
