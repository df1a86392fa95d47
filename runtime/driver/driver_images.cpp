// Snapshot downloads, for backups.
#include "runtime/driver/driver.hpp"

#include <utility>

namespace quorate::driver {

/// A new download starts with a linearizable read, so the snapshot includes every acknowledged
/// write on any replica.
void driver::copy_image(request_token token, const kv::image_request& content) {
  if (content.offset != 0 || replica_->download.has(content.id))
    return respond(token, part_of_image(content));
  const auto read = replica_->reads.next_token();
  if (replica_->core.read_index(read))
    replica_->reads.add(read, store_read{token, content});
  else
    respond(token, kv::reply{not_leader()});
}

kv::store_reply driver::part_of_image(const kv::image_request& content) {
  auto part = replica_->download.part(content, now_ms_);
  if (!part)
    return kv::refusal{part.error(), part.error().at};
  part->node = options_.address;
  return std::move(*part);
}

} // namespace quorate::driver
