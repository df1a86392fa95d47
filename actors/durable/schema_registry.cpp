#include "actors/durable/schema_registry.hpp"

#include "actors/client/lease_signals.hpp"
#include "runtime/durable/keys.hpp"
#include "runtime/queues/keys.hpp"

#include <utility>

namespace quorate::api {

const durable::stored_type& local_type_of(const detail::type_description& type) {
  if (type.parsed.get() == nullptr)
    type.parsed.set(std::make_shared<const durable::stored_type>(type));
  return *static_cast<const durable::stored_type*>(type.parsed.get());
}

void schema_registry::set_feature_level(std::uint16_t level) noexcept {
  constexpr std::uint16_t references_feature_level = 9;
  uses_references_ = level >= references_feature_level;
}

// -- records --------------------------------------------------------------------------------------

/// `make` runs without the lock, and returns a `result<Value>`.
template <class Value, class Make>
result<std::shared_ptr<const Value>> schema_registry::cached(cache<Value>& values, cache_key key,
                                                             Make make) {
  constexpr std::size_t cached_values_max = 1'024;
  {
    const std::lock_guard guard{mutex_};
    if (const auto found = values.find(key); found != values.end())
      return found->second;
  }
  result<Value> made = make();
  if (!made)
    return made.error();
  auto out = std::make_shared<const Value>(std::move(*made));
  const std::lock_guard guard{mutex_};
  if (values.size() >= cached_values_max)
    values.clear();
  values.emplace(std::move(key), out);
  return out;
}

/// An operator may delete a record together with its set, and a full store may recover.
void schema_registry::expire_stored_records() {
  constexpr std::uint64_t stored_age_ms_max = 60'000;
  const auto now_ms = actors::boottime_ms();
  const std::lock_guard guard{mutex_};
  if (now_ms < stored_expiry_ms_)
    return;
  stored_expiry_ms_ = now_ms + stored_age_ms_max;
  stored_.clear();
}

result<void> schema_registry::write_record(const std::string& key, const std::string& record) {
  if (!store_)
    return {};
  const auto written = store_->run(
    txn{{is_unchanged(key, revision{})}, {put_request{key, record}}, {}});
  return written ? result<void>{} : written.error();
}

result<std::optional<std::string>> schema_registry::read_record(const std::string& key) {
  auto found = store_ ? store_->get(key) : std::optional<versioned_value>{};
  if (!found)
    return found.error();
  return *found ? std::optional{std::move((*found)->value)} : std::nullopt;
}

/// Only a later change of a default needs the record, so a refused write is no error.
result<durable::stored_type> schema_registry::with_first_defaults(
  const std::string& key, const detail::type_description& type) {
  const auto& local = local_type_of(type);
  const auto has_default = [](const durable::layout& x) { return !x.default_value.empty(); };
  if (!store_ || !contains(local.local_layout(), has_default))
    return local;
  const auto found = store_->get(key);
  if (!found)
    return found.error().code == errc::permission_denied ? result<durable::stored_type>{local}
                                                         : found.error();
  const auto stored = found->value_or(versioned_value{});
  auto out = durable::with_first_defaults(type, stored.value);
  if (out.record != stored.value)
    static_cast<void>(
      store_->run(txn{{is_unchanged(key, stored.revision)}, {put_request{key, out.record}}, {}}));
  return std::move(out.type);
}

// -- jobs -----------------------------------------------------------------------------------------

result<std::string> schema_registry::add_job(std::string_view queue,
                                             const detail::type_description& message,
                                             const detail::type_description& reply) {
  expire_stored_records();
  std::string signature;
  const auto stored = cached(
    stored_, {std::string{queue}, &message, &reply}, [&]() -> result<std::string> {
      const auto record = durable::job_record_of(local_type_of(message), local_type_of(reply));
      signature = durable::job_signature_of(message, record);
      const auto written = write_record(queues::queue_keys{queue}.types_key(signature), record);
      return written ? result<std::string>{signature} : written.error();
    });
  if (stored)
    return **stored;
  // The commit reports these refusals, because they apply to the job, too.
  for (const auto code : {errc::memory_full, errc::storage_full, errc::permission_denied})
    if (stored.error().code == code)
      return signature;
  return make_error(errc::unreachable,
                    "The job's types can't be recorded: " + to_string(stored.error()));
}

result<std::string> schema_registry::read_job_record(const std::string& key,
                                                     std::string_view signature,
                                                     const detail::type_description& message,
                                                     const detail::type_description& reply) {
  for (const auto* expected : {&reply, &detail::description_of<void>()})
    if (auto local = durable::job_record_of(local_type_of(message), local_type_of(*expected));
        durable::job_signature_of(message, local) == signature)
      return local;
  auto found = read_record(key);
  if (!found)
    return found.error();
  if (!*found || durable::job_signature_of(message, **found) != signature)
    return make_error(errc::key_absent,
                      "The job has other types than this process, and their record " + key
                        + " is missing or damaged.");
  return std::move(**found);
}

result<std::shared_ptr<const durable::job_types>> schema_registry::find_job(
  std::string_view queue, std::string_view job_name, const detail::type_description& message,
  const detail::type_description& reply) {
  const auto signature = durable::job_signature_in(job_name);
  return cached(jobs_, {std::string{signature}.append(queue), &message, &reply},
                [&]() -> result<durable::job_types> {
                  if (signature.empty())
                    return durable::job_types{local_type_of(message), local_type_of(reply), {}};
                  const queues::queue_keys keys{queue};
                  const auto record = read_job_record(keys.types_key(signature), signature, message,
                                                      reply);
                  if (!record)
                    return record.error();
                  const auto defaults_key = keys.types_key(
                    "defaults." + durable::job_signature_of(message, message.tag));
                  const auto sent = with_first_defaults(defaults_key, message);
                  const auto replied = sent ? with_first_defaults(defaults_key + ".reply", reply)
                                            : sent.error();
                  if (!replied)
                    return replied.error();
                  return durable::job_types{*sent, *replied, *record};
                });
}

// -- messages, replies and requests ---------------------------------------------------------------

/// If the record can't be stored, the value carries the whole layout.
described_value schema_registry::describe(const std::string& set,
                                          const detail::type_description& type, std::string local) {
  const auto& own = local_type_of(type);
  const auto& reference = own.compact_layout();
  if (!uses_references_ || !durable::is_layout_reference(reference))
    return {own.layout_text(), std::move(local)};
  auto framed = own.as_framed(local);
  const auto store = [&]() -> result<std::string> {
    const auto written = write_record(durable::set_keys{set}.schema(reference), own.layout_text());
    return written ? reference : std::string{};
  };
  expire_stored_records();
  if (!framed || (*cached(stored_, {set, &type, nullptr}, store))->empty())
    return {own.layout_text(), std::move(local)};
  return {reference, std::move(*framed)};
}

result<std::shared_ptr<const durable::peer_type>> schema_registry::check_peer(
  const std::string& set, const durable::stored_type& type, const std::string& layout) {
  static const durable::peer_type stored_form;
  if (layout.empty())
    return std::shared_ptr<const durable::peer_type>{std::shared_ptr<void>{}, &stored_form};
  const bool is_long = layout.size() > durable::inline_layout_bytes_max;
  const auto name = is_long ? durable::reference_to(layout) : layout;
  return cached(peers_, {name, &type, nullptr}, [&]() -> result<durable::peer_type> {
    if (!is_long && (name == type.compact_layout() || !durable::is_layout_reference(name)))
      return type.check_peer(name);
    const auto key = durable::set_keys{set}.schema(name);
    if (is_long) {
      auto checked = type.check_peer(layout);
      if (checked) // Without the record, the sender goes on to send the whole layout.
        static_cast<void>(write_record(key, layout));
      return checked;
    }
    const auto found = read_record(key);
    if (found && *found && durable::reference_to(**found) == name)
      return type.check_peer(**found);
    return make_error(
      errc::unreachable,
      "The sender has another version of " + durable::describe_tag(type.description().tag)
        + ", whose record " + key
        + (found ? " is missing or damaged." : " can't be read: " + to_string(found.error())));
  });
}

} // namespace quorate::api
