#include "tests/sim/clients/changer.hpp"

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

const error* refusal_in(const driver::reply_body& said) {
  if (const auto* plain = std::get_if<kv::reply>(&said))
    return std::get_if<error>(plain);
  const auto* refusal = std::get_if<kv::refusal>(&std::get<kv::store_reply>(said));
  return refusal != nullptr ? &refusal->reason : nullptr;
}

void changer::change(kv::change what, result_handler then) {
  content_ = std::move(what);
  then_ = std::move(then);
  if (session_)
    begin_change();
  else
    open();
}

void changer::open() {
  attempt(
    kv::request{kv::open_session_request{}}, shared_.patience,
    [this](const driver::reply_body& said) {
      if (const auto* refusal = refusal_in(said)) {
        follow(*refusal);
        return finish(nullptr);
      }
      session_ = std::get<kv::session_opened>(std::get<kv::reply>(said)).session;
      sequence_ = 0;
      begin_change();
    },
    [this] {
      ask_another();
      finish(nullptr);
    });
}

void changer::begin_change() {
  ++sequence_;
  attempts_ = 0;
  maybe_done_ = false;
  at_least_ = shared_.newest_acknowledged;
  attempt_change();
}

void changer::attempt_change() {
  ++attempts_;
  attempt(
    kv::store_request{kv::make_change_request({session_, sequence_, sequence_, content_})},
    shared_.patience, [this](const driver::reply_body& said) { answered(said); },
    [this] {
      maybe_done_ = true;
      ask_another();
      if (attempts_ >= change_attempts_max || draw_.chance(10))
        return give_up();
      attempt_change();
    });
}

void changer::answered(const driver::reply_body& said) {
  const auto* refusal = refusal_in(said);
  if (refusal == nullptr)
    return done(std::get<kv::change_result>(std::get<kv::store_reply>(said)));
  maybe_done_ |= !is_definite(refusal->code);
  if (refusal->code == errc::feature_level_too_low) {
    world_.situations().hit(situation::change_below_its_level);
    return give_up();
  }
  follow(*refusal);
  if (attempts_ >= change_attempts_max || draw_.chance(5))
    return give_up();
  after(ms(60), [this] { attempt_change(); });
}

void changer::done(const kv::change_result& result) {
  if (result.outcome == errc::session_expired && world_.log().expired() != 0) {
    session_ = {};
    return finish(nullptr);
  }
  const auto* committed = world_.log().find_change(session_, sequence_);
  require(committed != nullptr, "an acknowledged change is committed", "session", session_.value,
          "sequence", sequence_, "outcome", to_string(result.outcome));
  require(base::encode(committed->result) == base::encode(result), "an answer is what the log says",
          "session", session_.value, "sequence", sequence_);
  ++shared_.acknowledged;
  if (result.outcome == errc::none) {
    require(result.at_revision > at_least_
              || (!committed->wrote && result.at_revision >= at_least_),
            "a change comes after all that was acknowledged before it began", "at",
            result.at_revision.value, "acknowledged", at_least_.value);
    shared_.newest_acknowledged = std::max(shared_.newest_acknowledged, result.at_revision);
  }
  finish(&result);
}

void changer::give_up() {
  if (!maybe_done_)
    world_.log().forbid(session_, sequence_); // Every attempt failed for certain.
  if (draw_.chance(50))
    session_ = {};
  finish(nullptr);
}

void changer::finish(const kv::change_result* result) {
  const auto then = std::exchange(then_, nullptr);
  then(result);
}

} // namespace quorate::sim
