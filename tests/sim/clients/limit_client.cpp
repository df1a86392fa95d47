#include "tests/sim/clients/limit_client.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/base/limits.hpp"
#include "runtime/kv/commands.hpp"
#include "runtime/kv/key_ranges.hpp"
#include "tests/sim/checks/violation.hpp"
#include "tests/sim/clients/change_client.hpp"

#include <algorithm>
#include <string>
#include <utility>

namespace quorate::sim {

namespace {

kv::put_step make_put_of_size(std::string key, std::size_t value_bytes) {
  return {std::move(key), std::string(value_bytes, 'x'), {}, false, false, false};
}

/// Builds a transaction with `steps` in its else branch, so they are encoded and validated but
/// never executed.
kv::change_request make_txn_with_else_steps(kv::session_id session, std::uint64_t sequence,
                                            std::vector<kv::txn_step> steps) {
  kv::txn transaction;
  transaction.blocks.push_back({{}, {}, std::move(steps)});
  return kv::make_change_request({session, sequence, 1, std::move(transaction)});
}

} // namespace

void require_entries_fit_in_frame(const std::vector<raft::entry>& entries) {
  for (const auto& entry : entries) {
    if (entry.payload.size() <= limits::append_bytes_max)
      continue;
    raft::envelope envelope;
    envelope.cluster = {UINT64_MAX, UINT64_MAX};
    envelope.from = envelope.to = {node_id{UINT32_MAX}, {UINT64_MAX, UINT64_MAX}};
    envelope.from_boot = {UINT64_MAX, UINT64_MAX};
    const log_index last_index{UINT64_MAX};
    envelope.content = raft::append{
      {last_index, term{UINT64_MAX}}, {entry}, last_index, UINT64_MAX};
    const std::string address(limits::name_bytes_max, 'a');
    const auto bytes = base::encode(node_mail{address, address, std::move(envelope)}).size();
    require(bytes <= limits::frame_payload_bytes_max, "every appended entry can be replicated",
            "index", entry.index.value, "bytes", bytes);
  }
}

kv::change_request make_txn_request_of_size(kv::session_id session, std::uint64_t sequence,
                                            std::size_t bytes) {
  constexpr std::size_t value_bytes = limits::value_bytes_max / 2;
  std::vector<kv::txn_step> steps;
  // Fill the request with equal values, then resize the last value to reach `bytes` exactly. The
  // resizing does not change the size of its length prefix.
  for (auto left = bytes; left > value_bytes / 2; left -= std::min(left, value_bytes))
    steps.emplace_back(make_put_of_size("large/" + std::to_string(steps.size()), value_bytes));
  const auto draft_bytes = make_txn_with_else_steps(session, sequence, steps).command.size();
  steps.back() = make_put_of_size("large/" + std::to_string(steps.size() - 1),
                                  value_bytes + bytes - draft_bytes);
  return make_txn_with_else_steps(session, sequence, std::move(steps));
}

void limit_client::begin() {
  constexpr std::uint64_t requests_max = 4;
  if (stopped_ || sequence_ == requests_max)
    return;
  after(seconds(2), [this] { begin(); });
  const auto leader = world_.leader();
  if (leader && session_)
    return send_request_near_limit(*leader);
  if (leader)
    world_.ask(*leader, kv::request{kv::open_session_request{}},
               [this](const driver::reply_body& reply) {
                 if (find_error_in_reply(reply) == nullptr)
                   session_ = std::get<kv::session_opened>(std::get<kv::reply>(reply)).session;
               });
}

void limit_client::send_request_near_limit(std::size_t leader) {
  const std::size_t beyond = draw_.below(2);
  auto expected = beyond != 0 ? errc::value_too_large : errc::none;
  kv::change_request request;
  ++sequence_;
  switch (draw_.below(5)) {
  case 0:
    request = make_txn_with_else_steps(
      session_, sequence_, {make_put_of_size(std::string(limits::key_bytes_max + beyond, 'k'), 1)});
    expected = beyond != 0 ? errc::key_too_large : errc::none;
    break;
  case 1:
    request = make_txn_with_else_steps(
      session_, sequence_, {make_put_of_size("large", limits::value_bytes_max + beyond)});
    break;
  case 2: // This size fits into a client's frame, but not into the frame of a Raft append.
    request = make_txn_request_of_size(session_, sequence_,
                                       limits::frame_payload_bytes_max - draw_.between(16, 64));
    expected = errc::value_too_large;
    break;
  default:
    request = make_txn_request_of_size(session_, sequence_, limits::request_bytes_max + beyond);
  }
  world_.situations().hit(situation::request_at_its_limit);
  world_.ask(
    leader, kv::store_request{std::move(request)}, [expected](const driver::reply_body& reply) {
      const auto* refusal = find_error_in_reply(reply);
      const auto code = refusal != nullptr ? refusal->code : errc::none;
      const bool is_about_size = code == errc::key_too_large || code == errc::value_too_large;
      require(code == expected || (!is_about_size && code != errc::none),
              "a request is refused for its size only beyond the limit", to_string(code));
    });
}

} // namespace quorate::sim
