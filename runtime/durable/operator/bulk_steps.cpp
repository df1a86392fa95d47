#include "runtime/durable/operator/bulk_steps.hpp"

#include "runtime/durable/database/set_access.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"
#include "runtime/sharding/keys.hpp"

#include <utility>

namespace quorate::durable {

bool is_transient_in_bulk(errc code) {
  return sharding::is_transient(code) || base::has_trait(code, base::out_of_space)
         || code == errc::compacted;
}

bulk_steps::bulk_steps(const std::string& set, const bulk_endpoints& io,
                       std::uint64_t retry_timeout_ms)
  : set_(set),
    keys_(set),
    io_(io),
    retry_timeout_ms_(retry_timeout_ms) {
  // nop
}

result<attachment> bulk_steps::read_attachment() const {
  const auto found = io_.read({txns::key_value_query(kv::single_key(keys_.control()))});
  if (!found)
    return found.error();
  if (found->range.records.empty())
    return attachment{};
  const auto control = read_record<control_record>(found->range.records.front().value.view());
  if (control && control->database.needs_conversion())
    return make_error(errc::precondition_failed, unconverted_error(set_).message);
  return control ? result<attachment>{control->database} : control.error();
}

result<void> bulk_steps::check_attachment(const attachment& before) const {
  const auto after = retry([this] { return read_attachment(); });
  if (!after)
    return after.error();
  if (after->phase != before.phase || after->generation != before.generation)
    return make_error(errc::precondition_failed,
                      "The set's database was attached or detached meanwhile, so states may have "
                      "been missed. Repeat the operation.");
  return {};
}

result<void> bulk_steps::require_key(const std::string& prefix, error otherwise) const {
  const auto found = io_.read({txns::first_key_query(kv::prefix_range(prefix))});
  if (!found)
    return found.error();
  return found->range.records.empty() ? std::move(otherwise) : result<void>{};
}

result<void> bulk_steps::require_set() const {
  const auto absent = make_error(errc::key_absent, "That set doesn't exist.");
  auto found = require_key(keys_.prefix(), absent);
  return found || found.error().code != absent.code ? found
                                                    : require_key(keys_.markers_prefix(), absent);
}

result<void> bulk_steps::require_host() const {
  // A host that has just joined owns no shard yet.
  constexpr std::uint64_t owner_timeout_ms = 5'000;
  return retry(
    [this] {
      return require_key(sharding::shard_keys{set_}.ownership_prefix(),
                         make_error(errc::unreachable, "No process hosts the set. Start a host."));
    },
    owner_timeout_ms);
}

result<void> bulk_steps::check_memory(std::uint32_t percent_max) const {
  const auto status = io_.status();
  if (!status)
    return status.error();
  if (status->memory_percent < percent_max)
    return {};
  return make_error(errc::memory_full,
                    "The store uses " + std::to_string(status->memory_percent)
                      + " % of its memory limit, and the operation continues only below "
                      + std::to_string(percent_max) + " %. Free memory, or raise the limit.");
}

} // namespace quorate::durable
