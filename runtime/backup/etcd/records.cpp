#include "runtime/backup/etcd/records.hpp"

#include "runtime/backup/etcd/protobuf.hpp"
#include "runtime/base/big_endian.hpp"
#include "runtime/kv/key_ranges.hpp"

#include <utility>

namespace quorate::backup::etcd {

namespace {

constexpr std::size_t uint64_bytes = 8;
constexpr std::size_t revision_key_size = 2 * uint64_bytes + 1;
/// In etcd's key ranges, a single zero byte means "unbounded" as the end key, and "the lowest key"
/// as the start key.
constexpr std::string_view zero_byte{"\0", 1};

/// etcd encodes read as 0, write as 1, and read-write as 2.
std::string encode_permission(const auth::key_grant& grant) {
  std::string out;
  protobuf::append_varint_field(out, 1, static_cast<std::uint64_t>(grant.allowed_access) - 1);
  protobuf::append_bytes_field(out, 2, grant.keys.from.empty() ? zero_byte : grant.keys.from);
  if (grant.keys.from.empty() || !kv::is_single_key(grant.keys))
    protobuf::append_bytes_field(out, 3, grant.keys.to.empty() ? zero_byte : grant.keys.to);
  return out;
}

std::optional<auth::key_grant> read_permission(std::string_view bytes) {
  std::uint64_t kind = 0;
  std::string key;
  std::string end;
  const bool parsed = protobuf::read_fields(bytes, [&](auto field, auto number, auto text) {
    if (field == 1)
      kind = number;
    else if (field == 2 || field == 3)
      (field == 2 ? key : end) = text;
  });
  if (!parsed || kind > 2)
    return std::nullopt;
  return auth::key_grant{static_cast<auth::mode>(kind + 1),
                         end.empty() ? kv::single_key(key)
                                     : kv::key_range{key, end == zero_byte ? "" : end}};
}

template <class Record>
std::optional<Record> optional_if_parsed(bool parsed, Record& x) {
  return parsed ? std::optional{std::move(x)} : std::nullopt;
}

} // namespace

// -- record keys ----------------------------------------------------------------------------------

std::string encode_big_endian(std::uint64_t x) {
  std::string out;
  base::append_big_endian(out, x, uint64_bytes);
  return out;
}

std::optional<std::uint64_t> decode_big_endian(std::string_view bytes) {
  auto out = base::read_big_endian(bytes);
  return optional_if_parsed(bytes.size() == uint64_bytes, out);
}

std::string encode_record(const revision_key& x) {
  return encode_big_endian(x.main_revision.value) + '_' + encode_big_endian(x.sub_revision)
         + (x.is_tombstone ? "t" : "");
}

std::optional<revision_key> read_revision_key(std::string_view bytes) {
  const bool erases = bytes.size() == revision_key_size + 1 && bytes.back() == 't';
  if ((bytes.size() != revision_key_size && !erases) || bytes[uint64_bytes] != '_')
    return std::nullopt;
  return revision_key{revision{*decode_big_endian(bytes.substr(0, uint64_bytes))},
                      *decode_big_endian(bytes.substr(uint64_bytes + 1, uint64_bytes)), erases};
}

// -- keys and leases ------------------------------------------------------------------------------

std::string encode_record(const key_value& record) {
  constexpr std::size_t numbers_bytes_max = 64;
  std::string out;
  out.reserve(record.key.size() + record.value.size() + numbers_bytes_max);
  protobuf::append_bytes_field(out, 1, record.key);
  protobuf::append_varint_field(out, 2, record.create_revision.value);
  protobuf::append_varint_field(out, 3, record.mod_revision.value);
  protobuf::append_varint_field(out, 4, record.version);
  protobuf::append_bytes_field(out, 5, record.value);
  protobuf::append_varint_field(out, 6, record.lease.value);
  return out;
}

std::optional<key_value> read_key_value(std::string_view bytes) {
  key_value out;
  const bool parsed = protobuf::read_fields(bytes, [&out](auto field, auto number, auto text) {
    if (field == 1 || field == 5)
      (field == 1 ? out.key : out.value) = text;
    else if (field == 2 || field == 3)
      (field == 2 ? out.create_revision : out.mod_revision) = revision{number};
    else if (field == 4)
      out.version = number;
    else if (field == 6)
      out.lease = lease_id{number};
  });
  return optional_if_parsed(parsed, out);
}

std::string encode_record(const lease& x) {
  std::string out;
  protobuf::append_varint_field(out, 1, x.id.value);
  protobuf::append_varint_field(out, 2, x.ttl_s);
  return out;
}

std::optional<lease> read_lease(std::string_view bytes) {
  lease out;
  const bool parsed = protobuf::read_fields(bytes, [&out](auto field, auto number, auto) {
    if (field == 1 || field == 2)
      (field == 1 ? out.id.value : out.ttl_s) = number;
  });
  return optional_if_parsed(parsed, out);
}

// -- users and roles ------------------------------------------------------------------------------

std::string encode_record(const user& record) {
  std::string out;
  protobuf::append_bytes_field(out, 1, record.name);
  protobuf::append_bytes_field(out, 2, record.password_hash);
  for (const auto& each : record.roles)
    protobuf::append_bytes_field(out, 3, each);
  std::string options;
  protobuf::append_varint_field(options, 1, record.password_hash.empty() ? 1 : 0);
  protobuf::append_message_field(out, 4, options);
  return out;
}

/// Decodes a user record. If the user has no password, drops the hash that etcd 3.4 stores anyway.
std::optional<user> read_user(std::string_view bytes) {
  user out;
  std::string_view options;
  bool has_no_password = false;
  const auto take = [&](auto field, auto, auto text) {
    if (field == 1 || field == 2)
      (field == 1 ? out.name : out.password_hash) = text;
    else if (field == 3)
      out.roles.emplace_back(text);
    else if (field == 4)
      options = text;
  };
  const auto take_option = [&](auto field, auto number, auto) {
    has_no_password = field == 1 ? number != 0 : has_no_password;
  };
  const bool parsed = protobuf::read_fields(bytes, take)
                      && protobuf::read_fields(options, take_option);
  if (has_no_password)
    out.password_hash.clear();
  return optional_if_parsed(parsed, out);
}

std::string encode_record(const role& x) {
  std::string out;
  protobuf::append_bytes_field(out, 1, x.name);
  for (const auto& each : x.permissions)
    protobuf::append_message_field(out, 2, encode_permission(each));
  return out;
}

std::optional<role> read_role(std::string_view bytes) {
  role out;
  bool all_parsed = true;
  const bool parsed = protobuf::read_fields(bytes, [&](auto field, auto, auto text) {
    if (field == 1)
      out.name = text;
    if (field != 2)
      return;
    auto permission = read_permission(text);
    all_parsed = all_parsed && permission;
    if (permission)
      out.permissions.push_back(std::move(*permission));
  });
  return optional_if_parsed(parsed && all_parsed, out);
}

} // namespace quorate::backup::etcd
