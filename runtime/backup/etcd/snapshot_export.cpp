#include "runtime/backup/etcd/snapshot_export.hpp"

#include "runtime/backup/etcd/records.hpp"

namespace quorate::backup::etcd {

namespace {

void put_keys(const kv::image_index& from, const bolt::put& put) {
  position last;
  from.for_each([&](const kv::image_index::change& x) {
    const bool erases = !x.created;
    last = {x.at, x.at == last.at ? last.step + 1 : 0, erases};
    put(bytes_of(last), bytes_of(key_value{x.key, x.created, erases ? revision{} : x.at, x.version,
                                           x.value, x.lease}));
  });
}

/// etcd goes on from its newest record, or from the compaction if that is later.
void put_meta(const kv::image_index& from, log_index applied, const bolt::put& put) {
  put(names::consistent_index, number_bytes(applied.value));
  const bool would_fall = from.current().value > 1 && from.newest_change() < from.current();
  if (const auto compacted = would_fall ? from.current() : from.readable_from())
    for (const auto* name : {names::finished_compaction, names::scheduled_compaction})
      put(name, bytes_of(position{compacted}));
}

void put_leases(const kv::image_index& from, const bolt::put& put) {
  for (const auto& [id, ttl_ms] : from.leases())
    put(number_bytes(id.value), bytes_of(lease{id, (ttl_ms + 999) / 1'000}));
}

/// A revision above the present one: tokens that were signed here end.
void put_auth(const auth::registry& from, const bolt::put& put) {
  put(names::auth_enabled, std::string(1, from.enabled() ? '\1' : '\0'));
  put(names::auth_revision, number_bytes(from.revision() + 1));
}

} // namespace

bolt::buckets buckets_of(const machine::outline& from, log_index applied, std::uint64_t saved_ms) {
  bolt::buckets out;
  for (const auto* name : {"alarm", "cluster", "members", "members_removed"})
    out[name] = [](const bolt::put&) {};
  out[names::keys] = [&from](const auto& put) { put_keys(from.store, put); };
  out[names::leases] = [&from](const auto& put) { put_leases(from.store, put); };
  out[names::meta] = [&from, applied, saved_ms](const auto& put) {
    put_meta(from.store, applied, put);
    if (saved_ms != 0)
      put(names::saved_ms, number_bytes(saved_ms));
  };
  out[names::auth] = [&from](const auto& put) { put_auth(from.rights, put); };
  out[names::users] = [&from](const auto& put) {
    for (const auto& [name, x] : from.rights.users())
      put(name, bytes_of(user{name, x.hash, x.roles}));
  };
  out[names::roles] = [&from](const auto& put) {
    for (const auto& [name, x] : from.rights.roles())
      put(name, bytes_of(role{name, x.permissions}));
  };
  return out;
}

} // namespace quorate::backup::etcd
