#include "tests/sim/clients/change_client.hpp"

#include "runtime/base/codec.hpp"
#include "runtime/kv/commands.hpp"
#include "tests/sim/checks/violation.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::sim {

namespace {

constexpr std::uint64_t change_attempts_max = 12;

} // namespace

const error* find_error_in_reply(const driver::reply_body& reply) {
  if (const auto* plain = std::get_if<kv::reply>(&reply))
    return std::get_if<error>(plain);
  const auto* refusal = std::get_if<kv::refusal>(&std::get<kv::store_reply>(reply));
  return refusal != nullptr ? &refusal->reason : nullptr;
}

void change_client::send_change(kv::change content, result_handler then) {
  pending_change_ = std::move(content);
  on_result_ = std::move(then);
  if (session_)
    begin_change();
  else
    open_session();
}

void change_client::open_session() {
  attempt(
    kv::request{kv::open_session_request{}}, workload_.patience,
    [this](const driver::reply_body& reply) {
      if (const auto* refusal = find_error_in_reply(reply)) {
        follow(*refusal);
        return finish(nullptr);
      }
      session_ = std::get<kv::session_opened>(std::get<kv::reply>(reply)).session;
      sequence_ = 0;
      begin_change();
    },
    [this] {
      ask_another();
      finish(nullptr);
    });
}

void change_client::begin_change() {
  ++sequence_;
  attempts_ = 0;
  maybe_applied_ = false;
  acked_revision_at_start_ = workload_.newest_acknowledged;
  attempt_change();
}

void change_client::attempt_change() {
  ++attempts_;
  attempt(
    kv::store_request{kv::make_change_request({session_, sequence_, sequence_, pending_change_})},
    workload_.patience, [this](const driver::reply_body& reply) { on_reply(reply); },
    [this] {
      maybe_applied_ = true;
      ask_another();
      if (attempts_ >= change_attempts_max || draw_.chance(10))
        return give_up();
      attempt_change();
    });
}

void change_client::on_reply(const driver::reply_body& reply) {
  const auto* refusal = find_error_in_reply(reply);
  if (refusal == nullptr)
    return check_result(std::get<kv::change_result>(std::get<kv::store_reply>(reply)));
  maybe_applied_ |= !is_definite(refusal->code);
  follow(*refusal);
  if (attempts_ >= change_attempts_max || draw_.chance(5))
    return give_up();
  after(ms(60), [this] { attempt_change(); });
}

void change_client::check_result(const kv::change_result& result) {
  if (result.outcome == errc::session_expired && world_.log().expired() != 0) {
    session_ = {};
    return finish(nullptr);
  }
  const auto* committed = world_.log().find_change(session_, sequence_);
  require(committed != nullptr, "an acknowledged change is committed", "session", session_.value,
          "sequence", sequence_, "outcome", to_string(result.outcome));
  require(base::encode(committed->result) == base::encode(result), "an answer is what the log says",
          "session", session_.value, "sequence", sequence_);
  ++workload_.acknowledged;
  if (result.outcome == errc::none) {
    require(result.at_revision > acked_revision_at_start_
              || (!committed->wrote && result.at_revision >= acked_revision_at_start_),
            "a change comes after all that was acknowledged before it began", "at",
            result.at_revision.value, "acknowledged", acked_revision_at_start_.value);
    workload_.newest_acknowledged = std::max(workload_.newest_acknowledged, result.at_revision);
  }
  finish(&result);
}

void change_client::give_up() {
  if (!maybe_applied_)
    world_.log().forbid(session_, sequence_); // Every attempt failed for certain.
  if (draw_.chance(50))
    session_ = {};
  finish(nullptr);
}

void change_client::finish(const kv::change_result* result) {
  const auto then = std::exchange(on_result_, nullptr);
  then(result);
}

} // namespace quorate::sim
