#include "runtime/durable/keys.hpp"

#include "runtime/base/hash.hpp"
#include "runtime/base/shard_of.hpp"
#include "runtime/base/text/hex.hpp"
#include "runtime/kv/internal_keys.hpp"
#include "runtime/kv/key_names.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <algorithm>

namespace quorate::durable {

namespace {

constexpr std::size_t position_digits = 8;
constexpr char parked_mark = '~';
constexpr char withdrawal_mark = 'w';

const char* folder_name(folder kind) noexcept {
  constexpr const char* names[]{"state/", "reminders/", "inbox/", "dead/",
                                "reply/", "layout/",    "open/",  "rows/"};
  return names[static_cast<std::size_t>(kind)];
}

bool has_position(folder kind) {
  return kind == folder::reminders || kind == folder::inbox;
}

} // namespace

set_keys::set_keys(std::string_view set)
  : prefix_(std::string{kv::entity_keys} + kv::escape_name(set) + '/'),
    markers_(std::string{kv::commit_marker_keys} + kv::escape_name(set) + '/') {
  // nop
}

std::string set_keys::prefix(folder kind) const {
  return prefix_ + folder_name(kind);
}

bool set_keys::is_in(folder kind, std::string_view store_key) const noexcept {
  return store_key.starts_with(prefix_)
         && store_key.substr(prefix_.size()).starts_with(folder_name(kind));
}

std::string set_keys::key(folder kind, std::string_view entity) const {
  auto out = prefix(kind);
  if (has_position(kind))
    out += base::fixed_hex(sharding::hash_position_of(entity), position_digits) + '/';
  out += kv::escape_name(entity);
  return out;
}

std::string set_keys::key(folder kind, std::string_view entity, std::string_view id) const {
  return key(kind, entity) + '/' + kv::escape_name(id);
}

std::string set_keys::layout(std::string_view type, std::uint64_t version) const {
  return key(folder::layout, type, std::to_string(version));
}

std::string set_keys::type(std::string_view name, std::uint64_t version) const {
  return types_prefix() + type_path(name, version);
}

std::string set_keys::used_tables(const std::set<std::string>& names) const {
  base::hasher hash;
  for (const auto& name : names)
    hash.add(name);
  return types_prefix() + "%tables/" + base::fixed_hex(hash.value(), 16);
}

std::string set_keys::question_defaults(std::string_view name, std::uint64_t version) const {
  return types_prefix() + "%asked/" + type_path(name, version);
}

std::string set_keys::former_defaults(std::string_view name, std::uint64_t version) const {
  return markers_ + "defaults/" + type_path(name, version);
}

std::string set_keys::schema(std::string_view reference) const {
  return prefix_ + "schema/" + std::string{reference.substr(2, 16)};
}

kv::key_range set_keys::dead_reminders(std::string_view entity) const {
  return {key(folder::dead, entity, {}), key(folder::dead, entity, dead_message_id({}))};
}

kv::key_range set_keys::messages(std::string_view entity) const {
  return {key(folder::inbox, entity, {}), key(folder::inbox, entity, parked_id({}))};
}

kv::key_range set_keys::parked(std::string_view entity) const {
  return kv::prefix_range(key(folder::inbox, entity, parked_id({})));
}

std::string set_keys::erasure_notice(std::string_view entity) const {
  return key(folder::inbox, entity, kv::erasure_notice_id);
}

kv::key_range set_keys::shard_range(folder kind, std::uint32_t shard, std::uint32_t count) const {
  const auto first_key = [&](std::uint64_t number) {
    return prefix(kind) + base::fixed_hex(((number << 32) + count - 1) / count, position_digits);
  };
  return {first_key(shard),
          shard + 1 < count ? first_key(shard + 1) : kv::prefix_range(prefix(kind)).to};
}

std::optional<std::string> set_keys::entity_of(folder kind, std::string_view store_key) const {
  const auto start = prefix(kind).size() + (has_position(kind) ? position_digits + 1 : 0);
  if (store_key.size() <= start)
    return std::nullopt;
  store_key = store_key.substr(0, store_key.find('/', start));
  auto entity = kv::unescape_name(store_key.substr(start));
  return entity && key(kind, *entity) == store_key ? entity : std::nullopt;
}

std::uint32_t shard_of(std::string_view entity, std::uint32_t shard_count) noexcept {
  return sharding::shard_layout{shard_count, shard_hash::mixed}.shard_of(entity);
}

std::string_view id_in(std::string_view store_key) {
  return store_key.substr(store_key.rfind('/') + 1);
}

std::string dead_message_id(std::string_view inbox_id) {
  inbox_id.remove_prefix(std::min(inbox_id.find_first_not_of("-m~"), inbox_id.size()));
  return 'm' + std::string{inbox_id};
}

std::string retried_id(std::string_view dead_letter_id) {
  return '-' + std::string{dead_letter_id};
}

std::string parked_id(std::string_view inbox_id) {
  return parked_mark + std::string{inbox_id};
}

bool is_parked(std::string_view inbox_key) {
  const auto id = id_in(inbox_key);
  return !id.empty() && id.front() == parked_mark;
}

std::string_view unparked_id(std::string_view inbox_key) {
  return id_in(inbox_key).substr(is_parked(inbox_key) ? 1 : 0);
}

std::string withdrawal_id(std::string_view inbox_id) {
  return std::string{inbox_id} + withdrawal_mark;
}

bool is_withdrawal(std::string_view inbox_key) {
  return !inbox_key.empty() && inbox_key.back() == withdrawal_mark && !is_parked(inbox_key);
}

bool is_erasure_notice(std::string_view inbox_key) {
  return id_in(inbox_key) == kv::erasure_notice_id;
}

} // namespace quorate::durable
