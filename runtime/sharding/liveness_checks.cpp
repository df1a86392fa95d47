#include "runtime/sharding/liveness_checks.hpp"

#include "runtime/kv/key_ranges.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sharding {

void liveness_checks::start(const std::string& process, lease_id lease, std::uint64_t timeout_ms) {
  checks_.try_emplace(lease, check{keys_.liveness_check_key(process), timeout_ms});
}

std::optional<request> liveness_checks::next_request(lease_id own_lease, std::uint64_t now_ms) {
  if (!own_lease)
    checks_.clear();
  if (!backoff_.may_send(now_ms) || in_flight_ || !own_lease)
    return std::nullopt;
  if (checked_lease_ == own_lease) {
    in_flight_ = {std::exchange(checked_lease_, {}), true, now_ms};
    return request{kv::change{txns::single_block_txn(
      {{txns::lease_equals(own_key_, own_lease)}, {txns::erase(own_key_)}, {}})}};
  }
  for (const auto& [lease, running] : checks_)
    if (now_ms >= running.due_ms) {
      in_flight_ = {lease, false, now_ms};
      return make_request(lease, running);
    }
  return std::nullopt;
}

/// The key is attached to the suspect's lease. Hosts that suspect the same peer share the key.
request liveness_checks::make_request(lease_id lease, const check& running) {
  const auto query = txns::keys_only_query(kv::single_key(running.key));
  if (running.next_step == step::write_key)
    return {
      kv::change{txns::single_block_txn({{}, {txns::put(running.key, {}, lease), query}, {}})}};
  if (running.next_step == step::read_key)
    return {kv::store_request{kv::range_request{query}}};
  return {kv::change{kv::lease_revocation{lease}}};
}

void liveness_checks::on_reply(store_response reply, std::uint64_t now_ms) {
  const auto sent = *std::exchange(in_flight_, std::nullopt);
  if (sent.is_answer) {
    if (to_change_result(std::move(reply)))
      return backoff_.record_success();
    checked_lease_ = checked_lease_ ? checked_lease_ : sent.lease;
    return backoff_.record_failure(now_ms);
  }
  const auto running = checks_.find(sent.lease);
  if (running == checks_.end())
    return;
  // After an error the evidence is old. A host that is still suspected gets a new check.
  if (!advance(running->second, std::move(reply), sent.sent_ms, now_ms))
    checks_.erase(running);
}

bool liveness_checks::advance(check& running, store_response reply, std::uint64_t sent_ms,
                              std::uint64_t now_ms) {
  if (running.next_step == step::write_key) {
    const auto written = to_change_result(std::move(reply));
    const auto* key = written && !written->results.blocks.empty()
                        ? first_record_of(written->results.blocks.front().steps.back())
                        : nullptr;
    if (key == nullptr)
      return false;
    running.created = key->create_revision;
    running.next_step = step::read_key;
    running.due_ms = now_ms + running.timeout_ms;
    return true;
  }
  const auto* read = reply_in<kv::range_reply>(reply);
  if (read == nullptr || read->range.records.empty()
      || read->range.records.front().create_revision != running.created)
    return false;
  // A slow store, as during an election, may have delayed the suspect's answer too.
  if (now_ms - sent_ms > running.timeout_ms / 2 && !std::exchange(running.is_extended, true))
    running.due_ms = now_ms + running.timeout_ms;
  else
    running.next_step = step::revoke_lease;
  return true;
}

std::uint64_t liveness_checks::due_ms() const {
  if (in_flight_)
    return never;
  if (backoff_.not_before_ms() != 0)
    return backoff_.not_before_ms();
  auto out = never;
  for (const auto& [lease, running] : checks_)
    out = std::min(out, running.due_ms);
  return out;
}

} // namespace quorate::sharding
