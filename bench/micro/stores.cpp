#include "bench/micro/stores.hpp"

#include "runtime/kv/commands.hpp"
#include "bench/micro/micro.hpp"

#include <utility>

namespace quorate::micro {

namespace {

constexpr kv::session_id writer_session{1};
constexpr std::uint64_t log_time_ms = 1;

} // namespace

std::string key_of(std::uint64_t number) {
  return "key-" + std::to_string(number % store_key_count);
}

std::uint64_t scattered_key_number(std::uint64_t sequence) {
  return sequence * 61'803;
}

shared_bytes encode_put_command(std::uint64_t sequence) {
  kv::session_write write;
  write.session = writer_session;
  write.sequence = sequence;
  write.ack_below = sequence;
  write.content = kv::put{key_of(scattered_key_number(sequence)), payload_of(), {}};
  return kv::make_write_request(std::move(write)).command;
}

populated_store::populated_store(bool with_history) {
  if (with_history) {
    constexpr std::uint64_t history_bytes = std::uint64_t{64} << 20; // The store's default.
    store_.enable_history();
    store_.execute(kv::history_limit{history_bytes});
  }
  sessions_.open(writer_session, log_time_ms);
  while (store_.size() < store_key_count)
    put_next_key();
}

kv::write_result populated_store::put_next_key() {
  const kv::write_request request{encode_put_command(++sequence_)};
  return sessions_.execute(std::move(kv::read_write_request(request)).value(), log_time_ms, store_);
}

kv::change_result populated_store::execute_txn(kv::txn transaction) {
  ++sequence_;
  const auto request = kv::make_change_request(
    {writer_session, sequence_, sequence_, std::move(transaction)});
  return sessions_.execute(std::move(kv::read_change_request(request)).value(), log_time_ms,
                           store_);
}

void populated_store::fill_history() {
  while (!store_.compaction_target(store_.history_limit_bytes()))
    put_next_key();
}

kv::write_result populated_store::put_and_compact() {
  constexpr std::uint64_t writes_between = 1'000;
  if (sequence_ % writes_between == 0)
    store_.execute(kv::housekeeping{store_.compaction_target(store_.history_limit_bytes()), {}});
  return put_next_key();
}

} // namespace quorate::micro
