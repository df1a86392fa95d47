#include "runtime/client/replies.hpp"

#include <algorithm>
#include <utility>
#include <variant>

namespace quorate::client_side {

const error* find_reply_error(const reply_content& reply) {
  if (const auto* err = std::get_if<error>(&reply))
    return err;
  if (const auto* kv = std::get_if<kv::reply>(&reply))
    return std::get_if<error>(kv);
  if (const auto* store = std::get_if<kv::store_reply>(&reply)) {
    const auto* refused = std::get_if<kv::refusal>(store);
    return refused != nullptr ? &refused->reason : nullptr;
  }
  if (const auto* change = std::get_if<membership::reconfigure_reply>(&reply))
    return change->refusal.code != errc::none ? &change->refusal : nullptr;
  if (const auto* queried = std::get_if<base::boxed<ops::question_reply>>(&reply)) {
    const auto& refusal = std::visit([](const auto& x) -> const error& { return x.refusal; },
                                     **queried);
    return refusal.code != errc::none ? &refusal : nullptr;
  }
  if (const auto* nodes = std::get_if<base::boxed<ops::nodes_reply>>(&reply))
    return (**nodes).refusal.code != errc::none ? &(**nodes).refusal : nullptr;
  if (const auto* moved = std::get_if<ops::transfer_reply>(&reply))
    return moved->refusal.code != errc::none ? &moved->refusal : nullptr;
  return nullptr;
}

errc write_outcome_of(const reply_content& reply) {
  if (const auto* kv = std::get_if<kv::reply>(&reply)) {
    const auto* written = std::get_if<kv::write_result>(kv);
    return written != nullptr ? written->outcome : errc::none;
  }
  const auto* store = std::get_if<kv::store_reply>(&reply);
  if (const auto* called = std::get_if<kv::procedure_reply>(store))
    return called->outcome;
  const auto* changed = std::get_if<kv::change_result>(store);
  return changed != nullptr ? changed->outcome : errc::none;
}

bool is_evicted_read_only_reply(const reply_content& reply) {
  const auto* changed = std::get_if<kv::change_result>(std::get_if<kv::store_reply>(&reply));
  if (changed == nullptr || changed->outcome != errc::response_lost)
    return false;
  const auto writes = [](const kv::txn_step_result& x) {
    const auto* erased = std::get_if<kv::erase_done>(&x);
    return std::holds_alternative<kv::put_done>(x) || (erased != nullptr && erased->count != 0);
  };
  const auto& done = changed->results;
  return std::none_of(done.blocks.begin(), done.blocks.end(), [&](const kv::block_result& x) {
    return std::any_of(x.steps.begin(), x.steps.end(), writes);
  });
}

client_reply to_client_reply(reply_content reply) {
  if (auto* store = std::get_if<kv::store_reply>(&reply)) {
    if (auto* refused = std::get_if<kv::refusal>(store)) {
      refused->reason.at = refused->at_revision;
      return std::move(refused->reason);
    }
    return std::move(*store);
  }
  if (auto* kv = std::get_if<kv::reply>(&reply)) {
    if (auto* written = std::get_if<kv::write_result>(kv))
      return std::move(*written);
    if (auto* found = std::get_if<kv::read_result>(kv))
      return std::move(*found);
    if (auto* err = std::get_if<error>(kv))
      return std::move(*err);
  }
  if (auto* change = std::get_if<membership::reconfigure_reply>(&reply))
    return std::move(*change);
  if (auto* queried = std::get_if<base::boxed<ops::question_reply>>(&reply))
    return std::move(*queried);
  if (auto* nodes = std::get_if<base::boxed<ops::nodes_reply>>(&reply))
    return std::move(*nodes);
  if (auto* moved = std::get_if<ops::transfer_reply>(&reply))
    return std::move(*moved);
  if (auto* err = std::get_if<error>(&reply))
    return std::move(*err);
  return make_error(errc::malformed, "the node sent an unexpected response.");
}

} // namespace quorate::client_side
