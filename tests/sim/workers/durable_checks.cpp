#include "tests/sim/workers/durable_checks.hpp"

#include "runtime/client/durable/records.hpp"
#include "tests/sim/checks/violation.hpp"

#include <sstream>

namespace quorate::sim {

std::string durable_checks::reply_key(std::size_t request) const {
  return keys_.key(durable::folder::reply, commands[request].entity, std::to_string(request));
}

void durable_checks::check_log() {
  using durable::folder;
  const auto& store = log_.store();
  for (; checked_events_ < store.events().size(); ++checked_events_) {
    const auto& event = store.events()[checked_events_];
    if (event.erased || event.key.rfind(keys_.prefix(), 0) != 0)
      continue;
    const auto record = store.find(event.key, event.rev).value();
    const auto value = record.value.view();
    if (const auto entity = keys_.entity_of(folder::state, event.key)) {
      on_state(*entity, value, event.rev);
    } else if (keys_.entity_of(folder::inbox, event.key)) {
      require(inbox_keys_.insert(event.key).second || record.version > 1,
              "a handled message never returns to its inbox", event.key);
    } else if (keys_.entity_of(folder::reply, event.key)) {
      stored_replies_.emplace(event.key, value);
    } else if (keys_.entity_of(folder::dead, event.key)) {
      const auto letter = durable::read_record<durable::delivery>(value).value();
      const auto index = sharding::parse_decimal(letter.message.view()).value();
      require(!std::exchange(commands.at(index).applied_at, event.rev),
              "a delivery is handled or dead-lettered, once", index);
      pending_.erase(index);
    }
  }
}

void durable_checks::on_state(const std::string& entity, std::string_view journal,
                              revision written) {
  auto& known = journals_[entity];
  require(journal.substr(0, known.size()) == known, "an entity loses no committed change", entity);
  std::istringstream added{std::string{journal.substr(known.size())}};
  for (std::size_t index = 0; added >> index;)
    on_call(calls.at(index), written);
  known = journal;
}

void durable_checks::on_call(const durable_call& call, revision written) {
  using action = durable_command::action;
  const auto& store = log_.store();
  auto& command = commands[call.command];
  const auto owner = store.find(shard_keys_.ownership_key(shard_of(command.entity)), written);
  require(owner && owner->create_revision == call.token, "only an entity's owner writes its state",
          command.entity, "token", call.token.value);
  require(!command.is_denied && command.kind != action::fail, "a failed request changes nothing",
          call.command);
  const auto previous = std::exchange(command.applied_at, written);
  if (command.is_idempotent) { // The request may run again after its stored reply has expired.
    const auto reply = store.find(reply_key(call.command), written);
    require(reply && reply->create_revision == written && previous != written,
            "an idempotent request takes effect once", call.command);
  } else {
    require(!previous, "a request or delivery takes effect once", call.command);
  }
  if (command.kind == action::send || command.kind == action::remind) {
    if (!commands[call.created].applied_at) // Else the same commit has dead-lettered it.
      pending_.insert(call.created);
  } else if (command.kind == action::cancel) {
    for (auto next = pending_.begin(); next != pending_.end();)
      next = commands[*next].kind == action::fire && commands[*next].entity == command.entity
               ? pending_.erase(next)
               : std::next(next);
  } else if (command.kind == action::receive || command.kind == action::fire) {
    require(pending_.erase(call.command) == 1, "only a committed and uncancelled delivery arrives",
            call.command);
  }
  if (command.kind == action::receive)
    require(std::exchange(last_received_[{command.sender, command.entity}], call.command)
              < call.command,
            "messages between two entities keep their order", call.command);
}

void durable_checks::on_reply(std::size_t request, const result<shared_bytes>& reply) {
  check_log();
  auto& command = commands[request];
  if (!reply) {
    command.is_denied = !command.is_idempotent && reply.error().code != errc::outcome_unknown;
    require(!command.is_denied || !command.applied_at, "a failed request changes nothing", request);
    return;
  }
  const auto record = durable::read_record<durable::reply_record>(reply->view()).value();
  require(journals_[command.entity].rfind(record.content.view(), 0) == 0,
          "a reply reveals only committed state", request);
  require(!command.is_idempotent
            || stored_replies_.count({reply_key(request), std::string{reply->view()}}) != 0,
          "an idempotent request gets its stored reply", request);
}

} // namespace quorate::sim
