#include "platform/rocksdb/store.hpp"

#include "platform/rocksdb/life.hpp"
#include "runtime/base/check.hpp"

#include <utility>

namespace quorate::storage {

rocksdb_store::rocksdb_store(options how) : options_(std::move(how)) {
  // nop
}

rocksdb_store::~rocksdb_store() = default;

namespace {

/// A life that has begun waits for room and files; one that can't begin says so.
error without_life(error why) {
  if (why.code == errc::overloaded)
    return make_error(errc::storage_unreadable, std::move(why.message));
  if (why.code != errc::storage_full)
    return why;
  return make_error(errc::storage_unreadable,
                    why.message + " Free some space: the node then resumes automatically.");
}

} // namespace

result<recovered> rocksdb_store::load() {
  paged_contents nothing;
  return begin_life(nullptr, nothing);
}

result<recovered> rocksdb_store::load_paged(const paging_options& paging, paged_contents& omitted) {
  return begin_life(&paging, omitted);
}

io_result rocksdb_store::execute(const io_request& request) {
  QUORATE_CHECK(life_ != nullptr);
  return life_->execute(request);
}

result<recovered> rocksdb_store::begin_life(const paging_options* paging, paged_contents& omitted) {
  QUORATE_CHECK(life_ == nullptr);
  auto opened = rocksdb_engine::open(options_.engine);
  if (!opened)
    return without_life(opened.error());
  life_ = std::make_unique<life>(std::move(opened).value(), options_);
  auto found = life_->load(paging, omitted);
  if (found)
    return found;
  life_.reset(); // Nobody writes to it.
  return without_life(found.error());
}

result<void> rocksdb_store::write(write_batch batch) {
  QUORATE_CHECK(life_ != nullptr, "sequence", batch.sequence.value);
  return life_->write(batch);
}

result<write_sequence> rocksdb_store::sync() {
  QUORATE_CHECK(life_ != nullptr);
  return life_->sync();
}

result<bool> rocksdb_store::work() {
  QUORATE_CHECK(life_ != nullptr);
  return life_->work();
}

std::optional<disk_room> rocksdb_store::room() {
  return life_ != nullptr ? life_->room() : std::nullopt;
}

error rocksdb_store::waits_for() const {
  return life_ != nullptr ? life_->waits_for() : error{};
}

result<void> rocksdb_store::close() {
  auto ending = std::exchange(life_, nullptr);
  return ending != nullptr ? ending->close() : result<void>{};
}

void rocksdb_store::abandon() {
  life_.reset();
}

} // namespace quorate::storage
