#include "runtime/queues/keys.hpp"

#include "runtime/base/limits.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>
#include <utility>

namespace quorate::queues {

namespace {

static_assert(shards_per_queue <= 100, "shard_folder writes two digits");

std::string shard_folder(std::uint32_t shard) {
  return {'0', '0', static_cast<char>('0' + shard / 10), static_cast<char>('0' + shard % 10), '/'};
}

std::string shard_folder_of(std::string_view name) {
  return shard_folder(sharding::shard_of(name, shards_per_queue));
}

std::string build_queue_key(const std::string& prefix, std::string_view shard,
                            std::string_view folder, std::string_view name) {
  std::string out;
  out.reserve(prefix.size() + shard.size() + folder.size() + name.size() + 1);
  out.append(prefix).append(shard).append(folder);
  if (kv::is_plain_name(name))
    out += name;
  else
    out += kv::escape_name(name);
  return out;
}

bool remove_prefix(std::string_view& text, std::string_view prefix) {
  if (text.substr(0, prefix.size()) != prefix)
    return false;
  text.remove_prefix(prefix.size());
  return true;
}

/// Determines a key's kind from `folders`, the path segments between the queue name and the job
/// name.
std::optional<key_kind> key_kind_from_path(std::string_view folders, std::string_view name,
                                           bool is_under_claims) {
  if (remove_prefix(folders, shard_folder_of(name))) {
    if (is_under_claims)
      return folders.empty() ? std::optional{key_kind::claim} : std::nullopt;
    if (folders == "waiting/")
      return key_kind::waiting;
    return folders == "timer/" ? std::optional{key_kind::schedule} : std::nullopt;
  }
  if (is_under_claims)
    return std::nullopt;
  if (folders == "done/")
    return key_kind::done;
  if (folders == "failed/")
    return key_kind::failed;
  return folders == "details/" ? std::optional{key_kind::details} : std::nullopt;
}

std::optional<key_kind> kind_of_setting(std::string_view name) {
  if (name == "paused")
    return key_kind::paused;
  if (name == "concurrency")
    return key_kind::concurrency_limit;
  return name == "retention" ? std::optional{key_kind::result_retention} : std::nullopt;
}

/// Returns the prefix of the set of durable entities to which `key` belongs.
std::string_view set_prefix_of(std::string_view key) {
  return key.substr(0, key.find('/', kv::entity_keys.size()) + 1);
}

} // namespace

queue_keys::queue_keys(std::string_view queue)
  : jobs_prefix_(std::string{kv::job_key_prefix} + kv::escape_name(queue) + '/'),
    claims_prefix_(std::string{kv::job_claim_key_prefix} + kv::escape_name(queue) + '/') {
  // nop
}

std::string queue_keys::waiting_key(std::string_view name) const {
  return build_queue_key(jobs_prefix_, shard_folder_of(name), "waiting/", name);
}

std::string queue_keys::schedule_key(std::string_view name) const {
  return build_queue_key(jobs_prefix_, shard_folder_of(name), "timer/", name);
}

std::string queue_keys::claim_key(std::string_view name) const {
  return build_queue_key(claims_prefix_, shard_folder_of(name), {}, name);
}

std::string queue_keys::done_key(std::string_view name) const {
  return build_queue_key(jobs_prefix_, {}, "done/", name);
}

std::string queue_keys::failed_key(std::string_view name) const {
  return build_queue_key(jobs_prefix_, {}, "failed/", name);
}

std::string queue_keys::details_key(std::string_view name) const {
  return build_queue_key(jobs_prefix_, {}, "details/", name);
}

std::string queue_keys::absent_key(std::string_view name) const {
  return build_queue_key(jobs_prefix_, {}, "absent/", name);
}

std::string queue_keys::paused_key() const {
  return claims_prefix_ + "paused";
}

std::string queue_keys::concurrency_limit_key() const {
  return claims_prefix_ + "concurrency";
}

std::string queue_keys::result_retention_key() const {
  return claims_prefix_ + "retention";
}

std::string queue_keys::types_key(std::string_view signature) const {
  return build_queue_key(claims_prefix_, {}, "types/", signature);
}

/// The range from '0' to ':' covers exactly the folders that start with a digit, which are the
/// shard folders.
kv::key_range queue_keys::jobs_and_schedules_range() const {
  return {jobs_prefix_ + '0', jobs_prefix_ + ':'};
}

kv::key_range queue_keys::schedules_range(std::uint32_t shard) const {
  return kv::prefix_range(jobs_prefix_ + shard_folder(shard) + "timer/");
}

kv::key_range queue_keys::claims_range() const {
  return {claims_prefix_ + '0', claims_prefix_ + ':'};
}

kv::key_range queue_keys::done_jobs_range() const {
  return kv::prefix_range(jobs_prefix_ + "done/");
}

kv::key_range queue_keys::failed_jobs_range() const {
  return kv::prefix_range(jobs_prefix_ + "failed/");
}

std::array<kv::key_range, 2> queue_keys::all_key_ranges() const {
  return {kv::prefix_range(jobs_prefix_), kv::prefix_range(claims_prefix_)};
}

std::optional<parsed_key> parse_key(std::string_view key) {
  const bool is_under_claims = remove_prefix(key, kv::job_claim_key_prefix);
  if (!is_under_claims && !remove_prefix(key, kv::job_key_prefix))
    return std::nullopt;
  const auto first_slash = key.find('/');
  if (first_slash == std::string_view::npos)
    return std::nullopt;
  const auto last_slash = key.rfind('/');
  auto queue = kv::unescape_name(key.substr(0, first_slash));
  auto name = kv::unescape_name(key.substr(last_slash + 1));
  if (!queue || !name || queue->size() > limits::name_bytes_max
      || name->size() > limits::job_name_bytes_max)
    return std::nullopt;
  const auto folders = key.substr(first_slash + 1, last_slash - first_slash);
  const bool is_setting = is_under_claims && folders.empty();
  const auto kind = is_setting ? kind_of_setting(*name)
                               : key_kind_from_path(folders, *name, is_under_claims);
  if (!kind)
    return std::nullopt;
  return parsed_key{*kind, std::move(*queue), is_setting ? "" : std::move(*name)};
}

std::string asked_key(std::string_view set_prefix, std::string_view queue, std::string_view name) {
  return std::string{set_prefix} + "asked/" + kv::escape_name(queue) + '/' + kv::escape_name(name);
}

std::string asked_key_beside(std::string_view key, std::string_view queue, std::string_view name) {
  return asked_key(set_prefix_of(key), queue, name);
}

std::optional<parsed_key> parse_asked_key(std::string_view key) {
  auto rest = key;
  if (!remove_prefix(rest, kv::entity_keys))
    return std::nullopt;
  rest.remove_prefix(std::min(rest.find('/'), rest.size()));
  if (!remove_prefix(rest, "/asked/") || rest.find('/') == std::string_view::npos)
    return std::nullopt;
  auto queue = kv::unescape_name(rest.substr(0, rest.find('/')));
  auto name = kv::unescape_name(rest.substr(rest.find('/') + 1));
  if (!queue || !name || queue->size() > limits::name_bytes_max
      || name->size() > limits::name_bytes_max)
    return std::nullopt;
  return parsed_key{key_kind::asked, std::move(*queue), std::move(*name), std::string{key}};
}

std::string inboxes_beside(std::string_view key) {
  return std::string{set_prefix_of(key)} + "inbox/";
}

std::string legacy_shard_set_name(std::string_view queue) {
  return "queue/" + std::string{queue};
}

} // namespace quorate::queues
