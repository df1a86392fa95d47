// What a file may have that is taken for a snapshot of etcd, behind a checksum that fits.
#include "runtime/base/codec.hpp"
#include "tests/backup/etcd_files.hpp"
#include "tests/fuzz/targets.hpp"

namespace quorate::fuzz {

/// What is taken is a state that a node loads, and comes back from etcd with the same keys.
void run_etcd(std::string_view bytes) {
  const auto found = backup::imported_from(bytes);
  if (!found)
    return;
  const auto& store = found->state.store();
  const auto loaded = base::decode<kv::store>(base::encode(store));
  QUORATE_CHECK(loaded && loaded->state_hash() == store.state_hash());
  const auto back = backup::imported_from(backup::export_to_etcd(found->state, 128));
  QUORATE_CHECK(back, "error", to_string(back.error()));
  QUORATE_CHECK(base::encode(back->state.store().range({}).value())
                == base::encode(store.range({}).value()));
  QUORATE_CHECK(back->state.auth_registry().enabled() == found->state.auth_registry().enabled());
}

} // namespace quorate::fuzz
