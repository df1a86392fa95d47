// Maintenance.Hash and HashKV, which operators use to compare members. They hash the local
// replica's keys at one revision, so the result does not depend on leadership or the lease table.
#include "service/etcd/rpc/state.hpp"

#include <cstdint>
#include <string_view>
#include <type_traits>
#include <utility>

namespace quorate::etcd {

namespace {

/// 32-bit FNV-1a. Must stay stable across releases.
class key_value_hasher {
public:
  void add(const key_value& entry) noexcept {
    for (const std::uint64_t each :
         {entry.created.value, entry.modified.value, entry.version, entry.lease.value,
          std::uint64_t{entry.key.size()}, std::uint64_t{entry.value.size()}})
      for (unsigned shift = 0; shift < 64; shift += 8)
        add_byte(static_cast<unsigned char>(each >> shift));
    for (const std::string_view text : {entry.key, entry.value})
      for (const auto each : text)
        add_byte(static_cast<unsigned char>(each));
  }

  std::uint32_t value() const noexcept {
    return value_;
  }

private:
  void add_byte(unsigned char x) noexcept {
    value_ = (value_ ^ x) * 16'777'619U;
  }

  std::uint32_t value_ = 2'166'136'261U;
};

/// Hashes all keys at a revision. Blocks, and holds one page of keys in memory.
result<std::uint32_t> hash_of_keys(client& store, revision at) {
  constexpr std::uint64_t page_keys = 256;
  range_options options;
  options.at = at;
  options.limit = page_keys;
  options.level = read_level::local;
  key_value_hasher out;
  for (key_range rest;;) {
    const auto page = store.range(rest, options);
    if (!page)
      return page.error();
    for (const auto& each : page->entries)
      out.add(each);
    if (!page->more)
      return out.value();
    rest.from = page->entries.back().key + '\0';
  }
}

} // namespace

/// Handles Hash and HashKV by hashing all keys at revision `at`. Zero means the current revision.
template <class Response>
void rpc_service::handle_hash(revision at, Response& response, done_callback on_done) {
  state_->context->blocking_tasks.run([self = state_, at, &response, on_done = std::move(on_done)] {
    auto& store = self->context->next_client();
    const auto status = store.status(read_level::local);
    const auto hashed = at || !status ? at : status->current;
    const auto hash = status ? hash_of_keys(store, hashed) : status.error();
    if (!hash)
      return on_done(outcome_of(hash.error()));
    self->context->headers.fill(*response.mutable_header(), status->current);
    response.set_hash(*hash);
    if constexpr (std::is_same_v<Response, pb::HashKVResponse>) {
      response.set_hash_revision(static_cast<std::int64_t>(hashed.value));
      const auto compacted = static_cast<std::int64_t>(status->readable.value);
      response.set_compact_revision(compacted != 0 ? compacted : -1);
    }
    on_done({});
  });
}

void rpc_service::handle(const pb::HashRequest&, pb::HashResponse& response,
                         done_callback on_done) {
  handle_hash({}, response, std::move(on_done));
}

void rpc_service::handle(const pb::HashKVRequest& request, pb::HashKVResponse& response,
                         done_callback on_done) {
  const auto at = request.revision() > 0 ? static_cast<std::uint64_t>(request.revision()) : 0;
  handle_hash(revision{at}, response, std::move(on_done));
}

} // namespace quorate::etcd
