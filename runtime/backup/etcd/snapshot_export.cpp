#include "runtime/backup/etcd/snapshot_export.hpp"

#include "runtime/backup/etcd/records.hpp"

namespace quorate::backup::etcd {

namespace {

void write_key_bucket(const kv::image_index& from, const bolt::record_sink& record_sink) {
  revision_key last;
  from.for_each([&](const kv::image_index::change& change) {
    const bool erases = !change.create_revision;
    last = {change.rev, change.rev == last.main_revision ? last.sub_revision + 1 : 0, erases};
    record_sink(
      encode_record(last),
      encode_record(key_value{change.key, change.create_revision, erases ? revision{} : change.rev,
                              change.version, change.value, change.lease}));
  });
}

/// Writes the `meta` bucket. etcd derives its current revision from its newest record or its
/// compaction revision, whichever is higher.
void write_meta_bucket(const kv::image_index& from, log_index applied,
                       const bolt::record_sink& put) {
  put(names::consistent_index, encode_big_endian(applied.value));
  const bool revision_would_regress = from.current_revision().value > 1
                                      && from.newest_change_revision() < from.current_revision();
  if (const auto compacted = revision_would_regress ? from.current_revision()
                                                    : from.oldest_readable_revision())
    for (const auto* name : {names::finished_compaction, names::scheduled_compaction})
      put(name, encode_record(revision_key{compacted}));
}

void write_lease_bucket(const kv::image_index& from, const bolt::record_sink& put) {
  for (const auto& [id, ttl_ms] : from.leases())
    put(encode_big_endian(id.value), encode_record(lease{id, (ttl_ms + 999) / 1'000}));
}

/// Writes the `auth` bucket with an incremented auth revision, so that etcd rejects tokens signed
/// by this cluster.
void write_auth_bucket(const auth::registry& from, const bolt::record_sink& put) {
  put(names::auth_enabled, std::string(1, from.enabled() ? '\1' : '\0'));
  put(names::auth_revision, encode_big_endian(from.revision() + 1));
}

} // namespace

bolt::bucket_generators buckets_of(const machine::snapshot_view& from, log_index applied,
                                   std::uint64_t saved_ms, fingerprint source) {
  bolt::bucket_generators out;
  for (const auto* name : {"alarm", "cluster", "members", "members_removed"})
    out[name] = [](const bolt::record_sink&) {};
  out[names::keys] = [&from](const auto& put) { write_key_bucket(from.store, put); };
  out[names::leases] = [&from](const auto& put) { write_lease_bucket(from.store, put); };
  out[names::meta] = [&from, applied, saved_ms, source](const auto& put) {
    write_meta_bucket(from.store, applied, put);
    if (saved_ms != 0)
      put(names::saved_at_ms_key, encode_big_endian(saved_ms));
    if (source)
      put(names::source_key, encode_big_endian(source.high) + encode_big_endian(source.low)
                               + encode_big_endian(applied.value));
  };
  out[names::auth] = [&from](const auto& put) { write_auth_bucket(from.auth_registry, put); };
  out[names::users] = [&from](const auto& put) {
    for (const auto& [name, x] : from.auth_registry.users())
      put(name, encode_record(user{name, x.password_hash, x.roles}));
  };
  out[names::roles] = [&from](const auto& put) {
    for (const auto& [name, x] : from.auth_registry.roles())
      put(name, encode_record(role{name, x.permissions}));
  };
  return out;
}

} // namespace quorate::backup::etcd
