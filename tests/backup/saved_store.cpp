#include "tests/backup/saved_store.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/kv/commands.hpp"

#include <algorithm>
#include <string_view>
#include <utility>
#include <variant>

namespace quorate::backup {

namespace {

constexpr std::uint64_t log_time_ms = 1'000'000;

std::string empty_image() {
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

kv::txn put(const std::string& key, const std::string& value, lease_id lease = {}) {
  kv::put_step step;
  step.key = key;
  step.value = value;
  step.lease = lease;
  kv::txn out;
  out.blocks.emplace_back().then.emplace_back(std::move(step));
  return out;
}

kv::txn erase(const std::string& key) {
  kv::erase_step step;
  step.keys = {key, key + '\0'};
  kv::txn out;
  out.blocks.emplace_back().then.emplace_back(std::move(step));
  return out;
}

} // namespace

saved_store::saved_store()
  : state(machine::machine::load(empty_image(), {log_index{50}, term{5}}).value()) {
  raft::entry entry;
  entry.index = log_index{51};
  entry.entry_term = term{6};
  entry.kind = raft::entry_kind::command;
  entry.payload = kv::make_open_session_entry();
  session_ = std::get<kv::session_opened>(state.apply(entry)).session;
  apply_change(put("a", "1"));
  apply_change(kv::lease_grant{lease_id{7}, 5'000});
  apply_change(put("held", "by lease 7", lease_id{7}));
  apply_change(put("gone", "soon"));
  apply_change(put("a", "2"));
  apply_change(erase("gone"));
  apply_change(put("b", std::string(300, 'b')));
}

void saved_store::apply_change(kv::change request) {
  raft::entry entry;
  entry.index = log_index{state.applied().index.value + 1};
  entry.entry_term = term{6};
  entry.kind = raft::entry_kind::command;
  entry.payload = kv::make_change_request({session_, ++sequence_, sequence_, std::move(request)})
                    .command;
  entry.log_time_ms = log_time_ms + entry.index.value;
  state.apply(entry);
}

file_header saved_store::header() const {
  file_header out;
  out.created_ms = saved_ms;
  out.image_bytes = image().size();
  out.source_metadata = state.snapshot_metadata();
  return out;
}

std::string saved_store::file(std::size_t part_bytes) const {
  const auto all = image();
  part_writer writer;
  auto out = writer.encode_header(header());
  for (std::string_view left{all}; !left.empty();
       left.remove_prefix(std::min(part_bytes, left.size())))
    out += writer.encode_part(left.substr(0, part_bytes));
  return out + writer.encode_end_marker();
}

} // namespace quorate::backup
