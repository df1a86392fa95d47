// What is decoded from a disk.
#include "quorate/storage_image.hpp"
#include "messages/membership.hpp"
#include "platform/rocksdb/durable_mark.hpp"
#include "runtime/base/check.hpp"
#include "runtime/base/codec.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/machine/machine.hpp"
#include "runtime/storage/records.hpp"
#include "runtime/storage/recovery.hpp"
#include "tests/fuzz/found_table.hpp"
#include "tests/fuzz/targets.hpp"

#include <string>
#include <utility>
#include <vector>

namespace quorate::fuzz {

namespace {

using storage::encode_with_checksum;
using storage::verify_and_decode;

/// What is read from a record is written as the same record, but for its format.
template <class Read, class Write>
void read_record(std::string_view key, std::string_view content, Read read, Write write) {
  const auto raw = read(key, content);
  const bool of_this_build = !content.empty() && content.front() == char{storage::record_format};
  QUORATE_CHECK(!raw || !of_this_build || write(key, *raw) == content);
  // Behind the checksum: as if the disk had been written by a mistaken build.
  std::string whole(1, static_cast<char>(storage::record_format));
  whole += content;
  const auto record = storage::with_checksum(key, std::move(whole));
  const auto mistaken = read(key, record);
  QUORATE_CHECK(!mistaken || write(key, *mistaken) == record);
}

template <class T>
void read_record(std::string_view key, std::string_view content) {
  read_record(key, content, verify_and_decode<T>, encode_with_checksum<T>);
}

void read_run(std::string_view content) {
  const auto write = [](std::string_view, const std::vector<raft::entry>& run) {
    return storage::encode_entry_run(run, 0).record;
  };
  read_record(storage::entry_key(log_index{1}), content, storage::decode_entry_run, write);
}

storage::raw_disk_state found_in(found_table x) {
  storage::raw_disk_state out;
  out.has_data = x.anything;
  out.identity = x.identity;
  out.log_floor = x.lowest;
  out.is_log_floor_intact = (x.flags & 1) == 0;
  out.raft_hard_state = x.state;
  out.has_hard_state = x.state || (x.flags & 2) != 0;
  out.is_metadata_current = (x.flags & 4) == 0;
  if (x.image_end != 0) {
    auto image = std::make_shared<raft::snapshot>();
    image->last = {log_index{x.image_end}, term{1}};
    out.snapshot = std::move(image);
  }
  for (auto& each : x.log)
    out.log.push_back({std::move(each), true});
  for (const auto at : x.torn)
    if (at < out.log.size())
      out.log[at].intact = false;
  out.last_durable_index = log_index{x.durable_mark};
  out.last_readable_write_number = x.last_write;
  out.last_acked_write_number = x.acknowledged_write;
  return out;
}

} // namespace

// -- sealed records -------------------------------------------------------------------------------

/// The first byte says which kind of record.
void run_records(std::string_view bytes) {
  if (bytes.empty())
    return;
  const auto content = bytes.substr(1);
  static_cast<void>(storage::parse_entry_key(bytes));
  static_cast<void>(storage::snapshot_file_number(bytes));
  switch (bytes.front()) {
  case 'i':
    return read_record<storage::marker>(storage::identity_key, content);
  case 's':
    return read_record<storage::hard_state>(storage::hard_state_key, content);
  case 'f':
    return read_record<storage::floor>(storage::log_floor_key, content);
  case 'b':
    return read_record<std::uint64_t>(storage::log_start_key, content);
  case 'm':
    return read_record<storage::snapshot_record>(storage::snapshot_key, content);
  case 'n':
    return read_record<storage::last_write_record>(storage::last_write_key, content);
  default:
    return read_run(content);
  }
}

// -- the durable mark -----------------------------------------------------------------------------

void run_mark(std::string_view bytes) {
  const auto mark = storage::decode_mark(bytes);
  if (mark)
    QUORATE_CHECK(storage::encode(*mark) == bytes.substr(0, storage::encode(*mark).size()));
}

// -- snapshots ------------------------------------------------------------------------------------

void run_image(std::string_view bytes) {
  const auto loaded = machine::machine::load(bytes, {log_index{100}, term{3}});
  if (!loaded)
    return;
  QUORATE_CHECK(loaded->encode_snapshot() == bytes);
  const auto again = machine::machine::load(loaded->encode_snapshot(), {log_index{100}, term{3}});
  QUORATE_CHECK(again && again->state_hash() == loaded->state_hash());
}

// -- what stands in the log -----------------------------------------------------------------------

void run_payload(std::string_view bytes) {
  const shared_bytes payload{std::string{bytes}};
  principal who;
  if (const auto command = kv::read_command(payload, who)) {
    const shared_bytes plain{base::encode(*command)};
    QUORATE_CHECK(plain == payload || kv::prepend_principal(who, plain) == payload);
  }
  if (const auto change = base::decode<membership::delta>(bytes))
    QUORATE_CHECK(base::encode(*change) == bytes);
}

// -- recovery -------------------------------------------------------------------------------------

/// Whatever is believed is a log that can be gone on with.
void run_recovery(std::string_view bytes) {
  auto x = base::decode<found_table>(bytes);
  if (!x)
    return;
  const auto out = storage::recover(found_in(std::move(x).value()));
  if (out.damage.code != errc::none) {
    QUORATE_CHECK(out.entries.empty() && out.image == nullptr);
    return;
  }
  QUORATE_CHECK(out.entries.empty() || out.identity);
  auto next = out.image ? out.image->last.index : log_index{};
  if (!out.entries.empty())
    QUORATE_CHECK(out.entries.front().index.value <= next.value + 1);
  for (std::size_t i = 1; i < out.entries.size(); ++i)
    QUORATE_CHECK(out.entries[i].index.value == out.entries[i - 1].index.value + 1
                  && out.entries[i].entry_term >= out.entries[i - 1].entry_term);
}

} // namespace quorate::fuzz
