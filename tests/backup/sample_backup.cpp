#include "tests/backup/sample_backup.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/kv/commands.hpp"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>

namespace quorate::backup {

namespace {

constexpr std::uint64_t log_time_ms = 1'000'000;

std::string make_empty_snapshot() {
  kv::store store;
  store.enable_history();
  std::string out;
  base::encoder f{out};
  f.value(std::uint16_t{1});
  f.value(log_time_ms);
  f.value(store);
  f.value(kv::sessions{});
  f.value(membership::situations::written_cluster{}
            .members({1, 2, 3})
            .parked({4})
            .feature_level(3)
            .table());
  return out;
}

kv::txn make_put_txn(const std::string& key, const std::string& value, lease_id lease = {}) {
  kv::put_step step;
  step.key = key;
  step.value = value;
  step.lease = lease;
  kv::txn out;
  out.blocks.emplace_back().then.emplace_back(std::move(step));
  return out;
}

kv::txn make_erase_txn(const std::string& key) {
  kv::erase_step step;
  step.keys = {key, key + '\0'};
  kv::txn out;
  out.blocks.emplace_back().then.emplace_back(std::move(step));
  return out;
}

} // namespace

sample_backup::sample_backup()
  : state_machine(machine::machine::load(make_empty_snapshot(), {log_index{50}, term{5}}).value()) {
  raft::entry entry;
  entry.index = log_index{51};
  entry.entry_term = term{6};
  entry.kind = raft::entry_kind::command;
  entry.payload = kv::make_open_session_entry();
  session_ = std::get<kv::session_opened>(state_machine.apply(entry)).session;
  apply_change(make_put_txn("a", "1"));
  apply_change(kv::lease_grant{lease_id{7}, 5'000});
  apply_change(make_put_txn("held", "by lease 7", lease_id{7}));
  apply_change(make_put_txn("gone", "soon"));
  apply_change(make_put_txn("a", "2"));
  apply_change(make_erase_txn("gone"));
  apply_change(make_put_txn("b", std::string(300, 'b')));
}

void sample_backup::apply_change(kv::change request) {
  raft::entry entry;
  entry.index = log_index{state_machine.applied().index.value + 1};
  entry.entry_term = term{6};
  entry.kind = raft::entry_kind::command;
  entry.payload = kv::make_change_request(
                    {session_, ++last_write_sequence_, last_write_sequence_, std::move(request)})
                    .command;
  entry.log_time_ms = log_time_ms + entry.index.value;
  state_machine.apply(entry);
}

file_header sample_backup::header() const {
  file_header out;
  out.created_ms = backup_created_ms;
  out.image_bytes = snapshot_bytes().size();
  out.source_metadata = state_machine.snapshot_metadata();
  return out;
}

std::string sample_backup::encode_backup_file(std::size_t part_bytes) const {
  const auto all = snapshot_bytes();
  part_writer writer;
  auto out = writer.encode_header(header());
  for (std::string_view left{all}; !left.empty();
       left.remove_prefix(std::min(part_bytes, left.size())))
    out += writer.encode_part(left.substr(0, part_bytes));
  return out + writer.encode_end_marker();
}

} // namespace quorate::backup
