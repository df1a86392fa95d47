// Checks for a new leader while a node is slow to reply to a request.
#include "runtime/client/caller.hpp"
#include "runtime/client/replies.hpp"
#include "runtime/kv/internal_keys.hpp"

#include <algorithm>
#include <utility>

namespace quorate::client_side {

namespace {

/// The interval between leader probes is the duration of the stall divided by this number. A new
/// leader is thus found soon after its election, while a leader that is merely slow causes few
/// probes.
constexpr std::uint64_t probe_interval_divisor = 8;

} // namespace

void caller::mark_stalled(call_id id, pending_call& pending, std::uint64_t now_ms) {
  pending.attempt_deadline_ms = 0;
  stalled_calls_.insert(id);
  update_timer(id, pending);
  probe_if_stalled(now_ms);
}

void caller::probe_if_stalled(std::uint64_t now_ms) {
  if (stalled_calls_.empty() || leader_probe_.due_ms != 0)
    return;
  leader_probe_.started_ms = now_ms - std::min(now_ms, options_.attempt_timeout_ms);
  probe_leader(now_ms);
}

/// Looks for a new leader by sending a linearizable read to a node other than the stalled one. A
/// leader serves the read. A follower replies with the leader's address, unless it hasn't heard
/// from that leader for an election timeout.
void caller::probe_leader(std::uint64_t now_ms) {
  clear_attempt(leader_probe_call_id, leader_probe_);
  leader_probe_.retry_at_ms = 0;
  if (!stalled_calls_.empty() && !calls_.empty()) {
    leader_probe_.retry_at_ms = next_probe_ms(now_ms);
    const auto suspect = find_pending_call(*stalled_calls_.begin()).target;
    for (std::size_t i = 0; i < options_.nodes.size() && leader_probe_.attempt_id == 0; ++i)
      if (const auto& to = options_.nodes[next_node_index_++ % options_.nodes.size()];
          to != suspect && routes_.should_try_directly(to, now_ms))
        send_leader_probe(to, now_ms);
  }
  update_timer(leader_probe_call_id, leader_probe_);
}

void caller::send_leader_probe(const std::string& address, std::uint64_t now_ms) {
  leader_probe_.target = address;
  leader_probe_.attempt_id = next_attempt_id_++;
  leader_probe_.attempt_deadline_ms = now_ms + options_.attempt_timeout_ms;
  calls_by_attempt_.emplace(leader_probe_.attempt_id, leader_probe_call_id);
  outgoing_request out;
  out.address = address;
  out.attempt_id = leader_probe_.attempt_id;
  out.content = kv::request{kv::read_request{kv::leader_probe_key, kv::consistency::linearizable}};
  out.deadline_ms = leader_probe_.attempt_deadline_ms;
  effects_.requests.push_back(std::move(out));
}

std::uint64_t caller::next_probe_ms(std::uint64_t now_ms) const {
  return now_ms
         + std::max(options_.backoff_ms_max,
                    (now_ms - leader_probe_.started_ms) / probe_interval_divisor);
}

void caller::on_leader_probe_reply(const reply_content& reply, std::uint64_t now_ms) {
  clear_attempt(leader_probe_call_id, leader_probe_);
  const auto* err = find_reply_error(reply);
  const auto leads = err == nullptr ? leader_probe_.target : err->leader_address;
  if (!leads.empty())
    redirect_to_leader(leads, now_ms);
  leader_probe_.retry_at_ms = next_probe_ms(now_ms);
  update_timer(leader_probe_call_id, leader_probe_);
}

/// Resends to `leader` the requests that are stalled at other nodes. Requests at the leader itself
/// keep waiting, because it is merely slow.
void caller::redirect_to_leader(const std::string& leader, std::uint64_t now_ms) {
  std::set<std::string> deposed;
  for (const auto id : stalled_calls_)
    if (const auto& asked = find_pending_call(id).target; asked != leader)
      deposed.insert(asked);
  if (deposed.empty())
    return;
  if (leader != leader_address_)
    leader_before_probe_ = std::exchange(leader_address_, leader);
  for (auto& [id, pending] : calls_)
    if (pending.attempt_id != 0 && deposed.count(pending.target) != 0)
      schedule_retry(id, pending, now_ms);
  if (session_request_.attempt_id != 0 && deposed.count(session_request_.target) != 0)
    schedule_retry(open_session_call_id, session_request_, now_ms);
}

} // namespace quorate::client_side
