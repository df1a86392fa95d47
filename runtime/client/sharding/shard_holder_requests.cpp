// The requests that a `shard_holder` sends to the store, and their responses.
#include "runtime/base/mutants.hpp"
#include "runtime/client/sharding/shard_holder.hpp"
#include "runtime/kv/txn_builder.hpp"

#include <algorithm>
#include <utility>

namespace quorate::sharding {

namespace {

/// Shards that one transaction takes or gives back: each has up to six comparisons and steps.
constexpr std::size_t exchanged_at_once_max = 100;
/// Until it is tried again to take a shard that another process still holds.
constexpr std::uint64_t occupied_pause_ms = 50;

const kv::record* found_by(const kv::step_done& x) {
  const auto* range = std::get_if<kv::range_result>(&x);
  return range != nullptr && !range->records.empty() ? &range->records.front() : nullptr;
}

} // namespace

// -- requests -------------------------------------------------------------------------------------

std::optional<request> shard_holder::next_request(std::uint64_t now_ms) {
  look_at_clock(now_ms);
  const bool may_ask = pace_.allows(now_ms) && under_way_ == step::none;
  if (!may_ask || !lease_ || refusal_.code != errc::none)
    return std::nullopt;
  if (!joined_ && drains_)
    return may_be_member_ ? std::optional{ask(step::leave, writes().leave())} : std::nullopt;
  if (!joined_ && name_ != name_state::own) {
    const bool waits = name_ == name_state::taken && !is_heir_;
    return waits ? std::optional{ask(step::wait, writes().wait_for_name())} : std::nullopt;
  }
  if (!joined_)
    return ask(step::join, writes().join(how_.layout(), {how_.weight, how_.address, how_.value}));
  if (drains_ && !others_know_ && to_release_.empty())
    return says_ms_ == 0 || has_nothing()
             ? std::optional{ask(step::drain, txns::in_one_block(writes().drain(
                                                joined_, {0, how_.address, how_.value})))}
             : std::nullopt;
  if (!drains_ && std::exchange(needs_verification_, false))
    return ask(step::verify, writes().verify());
  // The quota precedes the release of failed shards, or the coordinator would send more of them.
  report_quota();
  const bool exchanges = !to_claim_.empty() || !to_release_.empty();
  if (!drains_ && reports_.needs_write() && !(exchanges && last_report_failed_))
    return ask(step::report, reports_.next_write(lease_));
  if (exchanges)
    return ask(step::exchange, exchange());
  if (drains_ && !stays_ && has_nothing())
    return ask(step::leave, writes().leave());
  return std::nullopt;
}

request shard_holder::ask(step what, kv::txn content) {
  under_way_ = what;
  asked_by_ = lease_;
  return {kv::change{std::move(content)}, never};
}

std::uint64_t shard_holder::due_ms() const {
  auto out = std::min(callbacks_.empty() ? never : callbacks_.begin()->first,
                      rests_.empty() ? never : rests_.begin()->first);
  if (under_way_ == step::none && pace_.not_before_ms() != 0)
    out = std::min(out, pace_.not_before_ms());
  if (says_ms_ != 0)
    out = std::min(out, says_ms_);
  return std::min(out, breaker_.due_ms());
}

member_writes shard_holder::writes() const {
  return {keys_, process_, lease_};
}

/// Gives back first: that is what others wait for.
kv::txn shard_holder::exchange() {
  const auto take = [](const std::set<std::uint32_t>& from, std::size_t at_most) {
    const auto count = std::min(from.size(), at_most);
    return std::vector<std::uint32_t>{from.begin(),
                                      std::next(from.begin(), static_cast<std::ptrdiff_t>(count))};
  };
  released_ = take(to_release_, exchanged_at_once_max);
  claimed_ = take(to_claim_, exchanged_at_once_max - released_.size());
  txns::txn_builder out;
  for (const auto number : released_) {
    auto& x = shards_.at(number);
    x.returns = true;
    out.add(writes().release(number, x.token));
  }
  for (const auto number : claimed_)
    out.add(writes().claim(number));
  says_so_ = drains_ && !others_know_;
  if (says_so_)
    out.add(writes().drain(joined_, {0, how_.address, how_.value}));
  return std::move(out).take();
}

// -- answers --------------------------------------------------------------------------------------

void shard_holder::answered(answer what, std::uint64_t now_ms) {
  const auto asked = std::exchange(under_way_, step::none);
  const auto done = change_in(std::move(what));
  if (done)
    pace_.succeeded();
  else
    pace_.failed(now_ms, done.error());
  const bool is_current = asked_by_ == lease_;
  if (asked == step::join && (done || is_transient(done.error().code)))
    may_be_member_ = true;
  if (asked == step::report)
    reports_.written(done && is_current);
  last_report_failed_ = asked == step::report && !done;
  if (asked == step::verify && !done)
    needs_verification_ = true;
  if (asked == step::exchange && is_current && !done)
    for (const auto number : claimed_)
      shards_.at(number).is_unclear = true;
  if (asked == step::exchange && is_current && done)
    on_exchanged(*done, now_ms);
  if (!done || !is_current)
    return review_all(now_ms);
  if (asked == step::wait)
    on_waiting(*done);
  if (asked == step::verify)
    on_verified(*done);
  if (asked == step::join)
    on_joined(*done);
  if (asked == step::drain || (asked == step::exchange && says_so_))
    others_know_ = true;
  if (asked == step::leave) {
    joined_ = {};
    may_be_member_ = false;
  }
  if (asked == step::join)
    review_all(now_ms);
}

/// The process's previous incarnation doesn't count: the only member may change the layout.
void shard_holder::on_waiting(const kv::change_result& done) {
  is_heir_ = true;
  const auto& steps = done.done.blocks.at(0).steps;
  const auto* layout = found_by(steps.at(0));
  if (layout == nullptr || layout->value.view() == to_text(how_.layout()))
    return;
  for (const auto& member : std::get<kv::range_result>(steps.at(1)).records)
    if (member.key != keys_.member(process_))
      refuse_layout(layout->value.view());
}

void shard_holder::on_verified(const kv::change_result& done) {
  reports_.rewrite_all();
  const auto& block = done.done.blocks.at(0);
  const auto* member = block.succeeded ? found_by(block.steps.at(0)) : nullptr;
  has_diverged_ = member == nullptr || member->created != joined_;
  if (has_diverged_)
    return;
  std::map<std::string, revision> stored;
  for (const auto& held : std::get<kv::range_result>(block.steps.at(1)).records)
    if (held.lease == lease_)
      stored.emplace(held.key, held.created);
  for (const auto& [number, each] : shards_) {
    const auto found = stored.extract(keys_.held(number));
    const bool is_in_doubt = each.is_unclear || each.returns;
    if (!is_in_doubt && each.token != (found ? found.mapped() : revision{}))
      has_diverged_ = true;
  }
  has_diverged_ = has_diverged_ || !stored.empty();
}

void shard_holder::on_joined(const kv::change_result& done) {
  const auto& last = done.done.blocks.back();
  const auto* found = last.steps.empty() ? nullptr : found_by(last.steps.back());
  if (last.succeeded && found != nullptr) {
    joined_ = found->created;
    return;
  }
  may_be_member_ = false;
  refuse_layout(found != nullptr ? found->value.view() : "?");
}

void shard_holder::refuse_layout(std::string_view recorded) {
  const auto layout = read_layout(recorded);
  const auto difference =
    !layout || layout->count == how_.count
      ? "' use another shards_options::hash than this process. All processes need the same hash"
      : "' share " + std::to_string(layout->count) + " shards, but this process requests "
          + std::to_string(how_.count) + ". All processes need the same count";
  refusal_ = make_error(errc::invalid_argument, "The processes of '" + how_.name + difference
                                                  + "; to change it, stop all of them first.");
}

void shard_holder::on_exchanged(const kv::change_result& done, std::uint64_t now_ms) {
  const auto& blocks = done.done.blocks;
  std::size_t place = 0;
  const auto next_block = [&]() -> const kv::block_done& {
    return blocks.at(std::get<kv::block_step>(blocks.front().steps.at(place++)).block);
  };
  for (const auto number : released_) {
    static_cast<void>(next_block()); // Whether it was still held or not, it isn't now.
    auto& x = shards_.at(number);
    x.token = {};
    x.is_unclear = x.returns = false;
    x.learn(false, done.at);
    free_since_ = done.at;
    review(number, x, now_ms);
  }
  for (const auto number : claimed_) {
    auto& x = shards_.at(number);
    on_claimed(x, next_block(), done.at, now_ms);
    review(number, x, now_ms);
  }
}

void shard_holder::on_claimed(shard& x, const kv::block_done& done, revision at,
                              std::uint64_t now_ms) {
  x.is_unclear = false;
  x.learn(done.succeeded || found_by(done.steps.at(1)) != nullptr, at);
  if (done.succeeded) {
    x.token = at;
    return;
  }
  const auto* held = found_by(done.steps.at(0));
  if (held != nullptr && (held->lease == lease_ || mutated(mutant::held_shard_adopted))) {
    x.token = held->created; // By a request whose answer was lost.
    return;
  }
  if (x.assigned)
    pace_.pause(now_ms, occupied_pause_ms);
}

} // namespace quorate::sharding
