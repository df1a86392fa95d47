#include "runtime/client/sharding/calls/shard_calls.hpp"

#include <iterator>

namespace quorate::calls {

namespace {

/// In place of an address; no address has that form.
constexpr const char* here = "here";

template <class T>
void append(std::vector<T>& to, std::vector<T>&& from) {
  if (to.empty())
    to = std::move(from);
  else
    to.insert(to.end(), std::make_move_iterator(from.begin()), std::make_move_iterator(from.end()));
}

} // namespace

void shard_calls::on_holder(std::uint32_t number, std::optional<holder> has, std::uint64_t now_ms) {
  if (has && has->process == process_ && !has->address.empty())
    has->address = here;
  made_.on_holder(number, std::move(has), now_ms);
}

shard_calls::effects shard_calls::take_effects(std::uint64_t now_ms) {
  effects out;
  while (pass_on(out, now_ms)) {
    // nop
  }
  return out;
}

/// Whether anything went from this process to itself: more may follow from that.
bool shard_calls::pass_on(effects& to, std::uint64_t now_ms) {
  bool any = false;
  auto made = made_.take_effects();
  for (auto& each : made.connect) {
    if (each.address != here) {
      to.connect.push_back(std::move(each));
      continue;
    }
    any = true;
    made_.on_open(here, now_ms);
  }
  for (auto& each : made.sent) {
    if (each.address != here) {
      to.sent.push_back(std::move(each));
      continue;
    }
    any = true;
    handled_.received({}, each.what.id, std::move(each.what.content), now_ms);
  }
  append(to.ended, std::move(made.ended));
  append(to.reachable, std::move(made.reachable));
  auto handled = handled_.take_effects();
  append(to.drained, std::move(handled.drained));
  for (auto& each : handled.answers) {
    if (each.to) {
      to.answers.push_back(std::move(each));
      continue;
    }
    any = true;
    made_.on_reply(each.what.id, std::move(each.what.content), now_ms);
  }
  for (auto& each : handled.refusals) {
    if (each.to) {
      to.refusals.push_back(std::move(each));
      continue;
    }
    any = true;
    made_.on_refused(each.what.id, std::move(each.what.why), now_ms);
  }
  return any;
}

} // namespace quorate::calls
