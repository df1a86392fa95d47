// Fuzz target for importing etcd snapshots whose checksum is valid.
#include "runtime/base/codec.hpp"
#include "tests/backup/etcd_files.hpp"
#include "tests/fuzz/targets.hpp"

namespace quorate::fuzz {

/// An accepted snapshot must yield a loadable store, whose keys survive export and re-import.
void run_etcd(std::string_view bytes) {
  const auto found = backup::import_etcd_file(bytes);
  if (!found)
    return;
  const auto& store = found->state.store();
  const auto loaded = base::decode<kv::store>(base::encode(store));
  QUORATE_CHECK(loaded && loaded->state_hash() == store.state_hash());
  const auto back = backup::import_etcd_file(backup::export_to_etcd(found->state, 128));
  QUORATE_CHECK(back, "error", to_string(back.error()));
  QUORATE_CHECK(base::encode(back->state.store().range({}).value())
                == base::encode(store.range({}).value()));
  QUORATE_CHECK(back->state.auth_registry().enabled() == found->state.auth_registry().enabled());
}

} // namespace quorate::fuzz
